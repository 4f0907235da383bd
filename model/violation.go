package model

import (
	"fmt"
	"strings"
)

// Violation is a broken promise. [Violation.Error] is its text for people.
type Violation struct {
	Promise Promise
	Check   Checker
	// Queue and Message say where; Message is a message id, empty if the queue as a whole is concerned.
	Queue, Message string
	// Location is the shard, and where in its log it shows, as far as known.
	Location *Location
	// Operations are the IDs of the client operations that show it, where known.
	Operations []int
	// Attribute is the name of an attribute that is wrong.
	Attribute string
	// Want is the code of the right answer, or [Success], if another one was given; Why is the reason, if there is one to tell.
	Want string
	Why  Phrase
	// Panic is the line of code that panicked.
	Panic string
	// Text says what was seen and what would have been right.
	Text Phrase
}

// Success is what a violation wants that was shown by a refusal.
const Success = "success"

// Checker is who found a violation.
type Checker string

// The checkers.
const (
	ByReplay  Checker = "replay"  // of the log against the specification
	ByAnswers Checker = "answers" // what clients saw, without the log
	BySearch  Checker = "search"  // porcupine
	ByWatch   Checker = "watch"   // the simulator, while the run happened
	ByResult  Checker = "result"  // the simulator, when the run had ended
)

// Location is a place in the log of a shard.
type Location struct {
	Shard uint32
	Index uint64 // of the entry; 0 if the shard as a whole is concerned
	Sub   uint32 // of the command in the entry
	Read  bool   // behind the entry's last command
}

// Shard is the place of something that concerns a shard as a whole.
func Shard[T ~int | ~uint32 | ~uint64](id T) Location { return Location{Shard: uint32(id)} }

// Location is the position without its time and proposer.
func (w Position) Location() Location {
	return Location{Shard: w.Shard, Index: w.Index, Sub: w.Sub, Read: w.Read}
}

// String names the place.
func (p Location) String() string {
	switch {
	case p.Index == 0:
		return fmt.Sprintf("shard %d", p.Shard)
	case p.Read:
		return fmt.Sprintf("a read behind index %d of shard %d", p.Index, p.Shard)
	}
	return fmt.Sprintf("index %d.%d of shard %d", p.Index, p.Sub, p.Shard)
}

// OperationID is the ID of a client's operation.
type OperationID int

// NewViolation makes a violation. Its text has a verb of fmt for each value. Location and operations are taken from the values.
func NewViolation(by Checker, p Promise, queue, message, words string, values ...any) *Violation {
	v := &Violation{Check: by, Promise: p, Queue: queue, Message: message, Text: NewPhrase(words, values...)}
	for _, value := range values {
		switch x := value.(type) {
		case Location:
			if v.Location == nil || v.Location.Index == 0 {
				v.Location = &x
			}
		case OperationID:
			v.By(int(x))
		}
	}
	return v
}

// By names the operations that show the violation.
func (v *Violation) By(operations ...int) *Violation {
	v.Operations = append(v.Operations, operations...)
	return v
}

// At says where in the log it shows.
func (v *Violation) At(w *Position) *Violation {
	place := w.Location()
	v.Location = &place
	return v
}

// Of names the attribute that is wrong.
func (v *Violation) Of(attribute string) *Violation {
	v.Attribute = attribute
	return v
}

// Error is the violation as text.
func (v *Violation) Error() string { return v.Show(unchanged) }

// Show is the text with some values written in another way, see [Phrase.Show].
func (v *Violation) Show(as func(value any) (text string, ok bool)) string {
	var b strings.Builder
	fmt.Fprintf(&b, "%s broken", v.Promise)
	if v.Queue != "" {
		fmt.Fprintf(&b, ", queue %s", v.Queue)
	}
	if v.Message != "" {
		fmt.Fprintf(&b, ", message %s", v.Message)
	}
	text := v.Text.Show(as)
	fmt.Fprintf(&b, ": %s", text)
	if v.Location != nil && !strings.Contains(text, v.Location.String()) {
		fmt.Fprintf(&b, " (%v)", v.Location)
	}
	if n := len(v.Operations); n > 1 || n == 1 && !strings.Contains(text, fmt.Sprintf("operation %d", v.Operations[0])) {
		fmt.Fprintf(&b, " (operations %v)", v.Operations)
	}
	return b.String()
}

// Kind is the same for violations that differ only in the values of their texts.
func (v *Violation) Kind() string {
	if v.Panic != "" {
		return fmt.Sprintf("%s panic at %s", v.Promise, v.Panic)
	}
	return fmt.Sprintf("%s %s", v.Promise, v.Text.Fixed())
}
