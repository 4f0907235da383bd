package node

import (
	"encoding/binary"
	"fmt"
	"math"
	"slices"

	"go.etcd.io/raft/v3/raftpb"

	"sqsd/node/codec"
)

// The layout of the two stores. All numbers in keys are big-endian, so that key order is number order.
//
//	log store    'i'                             the node's identity
//	             'l' shard(4) 'e' index(8)       a raft entry
//	             'l' shard(4) 'h'                hard state
//	             'l' shard(4) 'm'                log meta: generation, where the log begins, first voters
//	state store  's' shard(4) generation(8) 'a'  applied index and term
//	             's' shard(4) generation(8) 'm'  membership, if it has ever changed
//	             's' shard(4) generation(8) 'q'… the queue machine's keys
//
// A generation is one version of a shard's state. A received snapshot is written into the next generation. That becomes the
// state by one synced write of the log meta record, which names it.
const (
	logSpace   = 'l'
	stateSpace = 's'

	entryKind   = 'e'
	hardKind    = 'h'
	metaKind    = 'm'
	appliedKind = 'a'
	membersKind = 'm'
	queueKind   = 'q'
)

var identityKey = []byte{'i'}

func logPrefix(g ShardID) []byte {
	return binary.BigEndian.AppendUint32([]byte{logSpace}, uint32(g))
}

func hardKey(g ShardID) []byte { return append(logPrefix(g), hardKind) }
func metaKey(g ShardID) []byte { return append(logPrefix(g), metaKind) }

func entryKey(g ShardID, index uint64) []byte {
	return binary.BigEndian.AppendUint64(append(logPrefix(g), entryKind), index)
}

func statePrefix(g ShardID, generation uint64) []byte {
	return binary.BigEndian.AppendUint64(binary.BigEndian.AppendUint32([]byte{stateSpace}, uint32(g)), generation)
}

// StateRange is where a state store has a shard: what its replica has there, and what it is getting.
func StateRange(g ShardID) (lo, hi []byte) { return statePrefix(g, 0), statePrefix(g+1, 0) }

func appliedKey(g ShardID, generation uint64) []byte {
	return append(statePrefix(g, generation), appliedKind)
}

func membersKey(g ShardID, generation uint64) []byte {
	return append(statePrefix(g, generation), membersKind)
}

// logMeta says where a shard's log begins, and to which generation of the state its entries are applied.
type logMeta struct {
	generation uint64
	index      uint64 // of the last entry before the log's first
	term       uint64 // of that entry
	// voters are the shard's voters as long as its membership has never changed. There are none while the node waits to join.
	voters []uint64
	// member is this replica's own id, if that is not the first of its node.
	member MemberID
}

// Code implements codec.Record.
func (m *logMeta) Code(c *codec.Coder) {
	layout := firstFormat
	if !m.member.isFirst() {
		layout = secondFormat
	}
	c.FormatUpTo((*byte)(&layout), byte(secondFormat))
	uints(c, &m.generation, &m.index, &m.term)
	codec.List(c, &m.voters, 1, unbounded, (*codec.Coder).Uint)
	if layout == secondFormat {
		codeID(c, &m.member)
	}
}

// hardState is the record of raft's hard state.
type hardState struct{ term, vote, commit uint64 }

// Code implements codec.Record.
func (h *hardState) Code(c *codec.Coder) {
	c.Format(byte(firstFormat))
	uints(c, &h.term, &h.vote, &h.commit)
}

func encodeHardState(h *raftpb.HardState) []byte {
	return codec.Append(nil, &hardState{h.GetTerm(), h.GetVote(), h.GetCommit()})
}

func decodeHardState(b []byte, newest Format) (*raftpb.HardState, error) {
	var h hardState
	err := readRecord("hard state", b, &h, newest)
	return &raftpb.HardState{Term: &h.term, Vote: &h.vote, Commit: &h.commit}, err
}

// logEntry is the beginning of the record of a raft entry. The entry's data follows; its index is in the key.
type logEntry struct {
	kind byte // a raftpb.EntryType
	term uint64
}

// Code implements codec.Record.
func (e *logEntry) Code(c *codec.Coder) {
	c.Format(byte(firstFormat))
	c.Byte(&e.kind)
	c.Uint(&e.term)
}

// logEntryHead is what stands before the data in the record of an entry.
func logEntryHead(e *raftpb.Entry) []byte {
	return codec.Append(make([]byte, 0, 16), &logEntry{byte(e.GetType()), e.GetTerm()})
}

func decodeLogEntry(index uint64, b []byte, newest Format) (*raftpb.Entry, error) {
	var head logEntry
	data, err := readHead(b, &head, newest)
	if err != nil {
		return nil, fmt.Errorf("log entry %d: %w", index, err)
	}
	e := &raftpb.Entry{Index: &index, Term: &head.term, Type: raftpb.EntryType(head.kind).Enum()}
	if len(data) > 0 {
		e.Data = slices.Clone(data)
	}
	return e, nil
}

// applied is the last entry that a generation of the state contains. Its record begins with the shard's format.
type applied struct {
	index, term uint64
	format      Format
}

// Code implements codec.Record.
func (a *applied) Code(c *codec.Coder) {
	a.format.code(c)
	uints(c, &a.index, &a.term)
}

// unbounded is for lists that only the size of their record limits.
const unbounded = math.MaxInt

// uints are numbers in their shortest form.
func uints(c *codec.Coder, numbers ...*uint64) {
	for _, n := range numbers {
		c.Uint(n)
	}
}

func codeID[T NodeID | MemberID](c *codec.Coder, id *T) {
	raw := uint64(*id)
	c.Uint(&raw)
	*id = T(raw)
}

// code is for records that may have any known format.
func (f *Format) code(c *codec.Coder) {
	if c.Byte((*byte)(f)); *f < firstFormat || *f > NextFormat {
		c.Fail(fmt.Errorf("format version %d is not known", *f))
	}
}

// readRecord reads a record that data holds and nothing else. A newer format than newest is ErrNewerFormat.
func readRecord(what string, data []byte, r codec.Record, newest Format) error {
	err := checkFormat(data, newest)
	if err == nil {
		err = codec.Read(data, r)
	}
	if err != nil {
		return fmt.Errorf("%s: %w", what, err)
	}
	return nil
}

// readHead reads a record at the beginning of data and returns what follows it.
func readHead(data []byte, r codec.Record, newest Format) (rest []byte, err error) {
	if err := checkFormat(data, newest); err != nil {
		return nil, err
	}
	return codec.ReadHead(data, r)
}

// checkFormat checks the first byte of a record, entry or frame.
func checkFormat(data []byte, newest Format) error {
	if len(data) > 0 && Format(data[0]) > newest {
		return newerFormat(Format(data[0]), newest)
	}
	return nil
}
