package engine

import (
	"encoding/binary"
	"fmt"
	"io"
	"time"

	"github.com/cespare/xxhash/v2"
)

// Trace is the running hash of everything that happened, in order, and optionally its text.
//
// The input of the hash must be the same in every process: no addresses, no map order, nothing that the implementation of a store decides.
type Trace struct {
	clock  *Scheduler
	digest *xxhash.Digest
	word   [32]byte
	text   io.Writer // nil if only the hash is wanted

	// Clock gives the lines their time. It is that of the scheduler, unless a scenario with its own time has replaced it.
	Clock func() time.Duration
	// OnLine, if not nil, sees each line of text.
	OnLine func(node uint64, text string)
}

// Kind is the type of a hashed event. Its values are part of the hash.
type Kind uint64

// The kinds of hashed events.
const (
	KindStart Kind = iota + 1
	KindCrash
	KindPause
	KindResume
	KindSend
	KindDeliver
	KindDrop
	KindWrite
	KindSync
	KindSynced
	KindWake
	KindCall
	KindResponse
	KindApply
	KindRestore
	KindFault
	KindPhase
	KindLog
	KindHandshake
	KindBackup
	KindHealth
)

// Hash records an event of a node with a digest of what it carried.
func (t *Trace) Hash(k Kind, node uint64, payload uint64) {
	binary.LittleEndian.PutUint64(t.word[0:], uint64(t.clock.now))
	binary.LittleEndian.PutUint64(t.word[8:], uint64(k))
	binary.LittleEndian.PutUint64(t.word[16:], node)
	binary.LittleEndian.PutUint64(t.word[24:], payload)
	t.digest.Write(t.word[:])
}

// Writing reports whether the trace has text, so that callers can skip expensive formatting.
func (t *Trace) Writing() bool { return t.text != nil }

// Printf writes a line of text. Node 0 is the world.
func (t *Trace) Printf(node uint64, format string, args ...any) {
	if t.text == nil {
		return
	}

	who := "world"
	if node != 0 {
		who = fmt.Sprintf("n%d", node)
	}

	text := fmt.Sprintf(format, args...)
	if t.OnLine != nil {
		t.OnLine(node, text)
	}
	fmt.Fprintf(t.text, "%12.6f %-5s %s\n", t.Clock().Seconds(), who, text)
}

// Sum returns the hash so far.
func (t *Trace) Sum() uint64 { return t.digest.Sum64() }
