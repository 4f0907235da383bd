package store

import (
	"errors"
	"fmt"

	"go.etcd.io/raft/v3/raftpb"

	"sqsd/node/codec"
	"sqsd/node/disk"
	"sqsd/node/queue"
	"sqsd/node/topology"
	"sqsd/wire"
)

// EntryHeader is the start of a log entry's data. Count commands follow, each prefixed with its length. An entry in a newer format than its
// shard's has no commands: it upgrades the shard.
type EntryHeader struct {
	Format   codec.Format // format in which the entry is encoded
	Proposer topology.NodeID
	Boot     uint64 // nonce of the proposer's process
	// Seq is the sequence number of the first command; the rest follow consecutively. The numbers of a skipped entry are reused.
	Seq   uint64
	Stamp queue.Stamp
	Count int
	// After is the time of the previous entry, if that was still in flight when this one was proposed; otherwise 0. It needs format 4.
	After wire.Time
}

// Code implements codec.Record.
func (h *EntryHeader) Code(c *codec.Coder) {
	h.Format.Code(c)
	codec.ID(c, &h.Proposer)
	c.Word(&h.Boot)
	c.Uint(&h.Seq)

	stamp := ""
	if !c.Reading() {
		stamp = string(codec.Append(nil, &h.Stamp))
	}
	c.String(&stamp)
	if c.Reading() {
		if err := new(codec.Coder).Read(stamp, &h.Stamp); err != nil {
			c.Fail(err)
		}
	}

	count := uint32(h.Count)
	c.Uint32(&count)
	if c.Reading() {
		h.Count = int(count)
	}

	if h.Format < codec.FormatNamespace {
		return
	}

	setsNamespace := !h.Stamp.Namespace.IsZero()
	c.Bool(&setsNamespace)
	if setsNamespace {
		h.Stamp.Namespace.Code(c)
		if h.Stamp.Namespace.IsZero() {
			c.Fail(errors.New("the entry sets an empty namespace"))
		}
	}

	c.Time(&h.After)
	if h.Format < codec.FormatExpiryDeferral {
		return
	}

	setsDeferral := h.Stamp.ExpiryDeferral != nil
	c.Bool(&setsDeferral)
	if setsDeferral {
		if c.Reading() {
			h.Stamp.ExpiryDeferral = &queue.ExpiryDeferral{}
		}
		h.Stamp.ExpiryDeferral.Code(c)
	}

	if h.Format >= codec.FormatTaskBackoff {
		c.Time(&h.Stamp.NextTaskStep)
	}
}

// ReadEntry decodes an entry's header and splits off its commands, which alias data.
func ReadEntry(data []byte, newest codec.Format) (h EntryHeader, commands [][]byte, err error) {
	rest, err := readHead(data, &h, newest)
	if err != nil {
		return h, nil, err
	}

	if h.Count > len(rest) {
		return h, nil, codec.ErrShort
	}

	commands = make([][]byte, h.Count)
	for i := range commands {
		if commands[i], rest, err = codec.CutBytes(rest); err != nil {
			return h, nil, fmt.Errorf("command %d: %w", i, err)
		}
	}

	if len(rest) > 0 {
		return h, nil, codec.ErrTrailer
	}
	return h, commands, nil
}

// EntryFormat returns an entry's format, or 0 for raft's own entries.
func EntryFormat(e *raftpb.Entry) codec.Format {
	if e.GetType() != raftpb.EntryNormal || len(e.GetData()) == 0 {
		return 0
	}
	return codec.Format(e.GetData()[0])
}

// DecodeCommands decodes the commands that ReadEntry has returned.
func DecodeCommands(raw [][]byte) (commands []wire.Request, err error) {
	commands = make([]wire.Request, len(raw))
	for i, data := range raw {
		if commands[i], err = queue.DecodeCommand(data); err != nil {
			return nil, fmt.Errorf("%w: command %d: %w", disk.ErrCorrupt, i, err)
		}
	}
	return commands, nil
}

// MayStopClock reports whether due work can cause the entry to be skipped. Any other entry is skipped only behind such a one.
func (h *EntryHeader) MayStopClock() bool { return h.Format < codec.FormatDueSteps }

// Run is [DecodeCommands] followed by [EntryHeader.RunDecoded].
func (h *EntryHeader) Run(m *queue.Machine, commands [][]byte, apply func(i int, cmd wire.Request)) (ran bool, err error) {
	decoded, err := DecodeCommands(commands)
	if err != nil {
		return false, err
	}
	return h.RunDecoded(m, decoded, apply)
}

// RunDecoded advances a machine to the entry's time, then passes each command to apply.
//
// Before format 7, the machine's clock stops short of the entry's time if too much work is due. Commands must not run earlier than their
// stamp, or a timeout that starts now would end too soon. In that case all commands are skipped and ran is false. The entries that were
// pipelined behind a skipped entry are skipped too, so that their commands do not overtake it.
func (h *EntryHeader) RunDecoded(m *queue.Machine, commands []wire.Request, apply func(i int, cmd wire.Request)) (ran bool, err error) {
	stamp := h.Stamp
	stamp.Format = byte(h.Format)
	if m.Now() < h.After {
		stamp.Time = m.Now() // hold the clock back, so that the next pipelined entry is skipped too
	}

	m.Begin(stamp)
	if m.Err() != nil || m.Now() < h.Stamp.Time {
		return false, m.Err()
	}

	for i, cmd := range commands {
		apply(i, cmd)
		if m.Err() != nil {
			return false, m.Err()
		}
	}
	return true, nil
}

// EntrySize estimates how many bytes an entry occupies in the log.
func EntrySize(e *raftpb.Entry) int { return len(e.GetData()) + 32 }
