package model

import (
	"errors"
	"fmt"
	"strings"

	"sqsd/model/lists"
	"sqsd/wire"
)

// Violation reports that a guarantee does not hold. [Violation.Error] formats it for the user.
type Violation struct {
	Guarantee Guarantee `json:"Promise"`
	Check     Checker
	// Scenario names the simulator's scenario if that has its own replicas. The other fields then refer to its history, not the run's.
	Scenario string `json:",omitempty"`
	// Queue is a queue's name or a topic's key. Message is a message ID, or empty if the violation concerns the whole queue.
	Queue, Message string
	// Location is the shard and the log position, as far as they are known.
	Location *Location
	// Operations are the IDs of the client operations that exhibit the violation, if known.
	Operations []int
	// Attribute is the name of an attribute that is wrong.
	Attribute string
	// Want is the expected error code, or [Success], if the server's response differed. Why is the optional reason.
	Want string
	Why  Phrase
	// Mismatch has the actual and the expected value, if the check compares state.
	Mismatch *Mismatch `json:",omitempty"`
	// Panic is the line of code that panicked.
	Panic string
	// Tolerable is set by a check of availability or timing that lets the run's other checks continue. All other violations are strict.
	Tolerable bool `json:",omitempty"`
	// Text describes the observed and the expected behavior.
	Text Phrase
}

// Success is the value of [Violation.Want] when a request was rejected that should have succeeded.
const Success = "success"

// Checker names the check that found a violation.
type Checker string

// The checkers. The values appear in the output of sqssim.
const (
	ByReplay     Checker = "replay"     // package spec
	ByInvariants Checker = "invariants" // package invariants
	BySearch     Checker = "search"     // package linearize
	ByMonitor    Checker = "monitor"    // the simulator, during the run
	ByFinalCheck Checker = "final"      // the simulator, after the run
)

// Location is a position in a shard's log, or a whole shard.
type Location struct {
	Shard uint32
	Index uint64 // index of the log entry; 0 for the whole shard
	Sub   uint32 // index of the command in the entry
	Read  bool   // a read, which follows the entry's last command
}

// Shard returns the location of a whole shard.
func Shard[T ~int | ~uint32 | ~uint64](id T) Location { return Location{Shard: uint32(id)} }

// Location returns the position without its time and proposal.
func (w Position) Location() Location {
	return Location{Shard: w.Shard, Index: w.Index, Sub: w.Sub, Read: w.Read}
}

// String describes the location.
func (p Location) String() string {
	switch {
	case p.Index == 0:
		return fmt.Sprintf("shard %d", p.Shard)
	case p.Read:
		return fmt.Sprintf("a read after index %d of shard %d", p.Index, p.Shard)
	}
	return fmt.Sprintf("index %d.%d of shard %d", p.Index, p.Sub, p.Shard)
}

// OperationID identifies a value in a violation's text as the ID of an operation.
type OperationID int

// NewViolation returns a violation whose text is a format string with one verb per value. Values of type [Location] and [OperationID]
// also set the fields Location and Operations.
func NewViolation(by Checker, p Guarantee, queue, message, words string, values ...any) *Violation {
	v := &Violation{Check: by, Guarantee: p, Queue: queue, Message: message, Text: NewPhrase(words, values...)}
	for _, value := range values {
		switch x := value.(type) {
		case Location:
			if v.Location == nil || v.Location.Index == 0 {
				v.Location = &x
			}
		case OperationID:
			v.By(int(x))
		case error:
			errors.As(x, &v.Mismatch)
		}
	}
	return v
}

// By adds the operations that exhibit the violation, and returns v, which may be nil.
func (v *Violation) By(operations ...int) *Violation {
	if v != nil {
		v.Operations = lists.AppendNew(v.Operations, operations...)
	}
	return v
}

// At sets the log position of the violation, and returns v, which may be nil.
func (v *Violation) At(w *Position) *Violation {
	if v != nil {
		v.Location = new(w.Location())
	}
	return v
}

// Of sets the name of the attribute that is wrong, and returns v.
func (v *Violation) Of(attribute string) *Violation {
	v.Attribute = attribute
	return v
}

// Error formats the violation, for example "G3 violated, queue q, message m: ...".
func (v *Violation) Error() string { return v.Show(unchanged) }

// Show is Error with custom formatting for some values; see [Phrase.Show].
func (v *Violation) Show(as func(value any) (text string, ok bool)) string {
	var b strings.Builder
	fmt.Fprintf(&b, "%s violated", v.Guarantee)

	if v.Scenario != "" {
		fmt.Fprintf(&b, " in scenario %s", v.Scenario)
	}
	if v.Queue != "" {
		fmt.Fprintf(&b, ", %v", wire.ResourceOf(v.Queue))
	}
	if v.Message != "" {
		fmt.Fprintf(&b, ", message %s", v.Message)
	}

	text := v.Text.Show(as)
	fmt.Fprintf(&b, ": %s", text)
	if v.Location != nil && !strings.Contains(text, v.Location.String()) {
		fmt.Fprintf(&b, " (%v)", v.Location)
	}
	if n := len(v.Operations); n > 1 || (n == 1 && !strings.Contains(text, fmt.Sprintf("operation %d", v.Operations[0]))) {
		fmt.Fprintf(&b, " (operations %v)", v.Operations)
	}
	return b.String()
}

// Kind returns the text without its values, so that a sweep can group violations with the same cause.
func (v *Violation) Kind() string {
	if v.Panic != "" {
		return fmt.Sprintf("%s panic at %s", v.Guarantee, v.Panic)
	}
	return fmt.Sprintf("%s %s", v.Guarantee, v.Text.Fixed())
}
