package store

import (
	"encoding/binary"
	"errors"
	"fmt"
	"slices"

	"go.etcd.io/raft/v3/raftpb"

	"sqsd/node/codec"
	"sqsd/node/disk"
	"sqsd/node/queue"
	"sqsd/node/topology"
)

// These bytes structure the key space; see the package comment.
const (
	logSpace   = 'l'
	stateSpace = 's'

	entryKind   = 'e'
	hardKind    = 'h'
	metaKind    = 'm'
	appliedKind = 'a'
	membersKind = 'm'
	termKind    = 't'
	queueKind   = 'q'
)

// IdentityKey is the key of the node's identity record in the log store.
const IdentityKey = "i"

// MetadataKey is the key of the copy of sqsd.json in the log store. Releases up to 0.4.0 keep it, but neither read nor update it.
const MetadataKey = "d"

func logPrefix(g topology.ShardID) []byte {
	return binary.BigEndian.AppendUint32([]byte{logSpace}, uint32(g))
}

func hardKey(g topology.ShardID) []byte { return append(logPrefix(g), hardKind) }
func metaKey(g topology.ShardID) []byte { return append(logPrefix(g), metaKind) }

func entryKey(g topology.ShardID, index uint64) []byte {
	return binary.BigEndian.AppendUint64(append(logPrefix(g), entryKind), index)
}

// GenerationPrefix returns the prefix of all keys in one generation of a shard's state.
func GenerationPrefix(g topology.ShardID, generation uint64) []byte {
	return binary.BigEndian.AppendUint64(binary.BigEndian.AppendUint32([]byte{stateSpace}, uint32(g)), generation)
}

// StateRange returns the key range of all generations of a shard in the state store.
func StateRange(g topology.ShardID) (lo, hi []byte) {
	return GenerationPrefix(g, 0), GenerationPrefix(g+1, 0)
}

// IsMessageKey reports whether a key, relative to its [GenerationPrefix], holds a message.
func IsMessageKey(key []byte) bool { return key[0] == queueKind && queue.IsMessage(key[1:]) }

// IsChecksumKey is like [IsMessageKey], for [queue.IsChecksumKey].
func IsChecksumKey(key []byte) bool { return key[0] == queueKind && queue.IsChecksumKey(key[1:]) }

func appliedKey(g topology.ShardID, generation uint64) []byte {
	return append(GenerationPrefix(g, generation), appliedKind)
}

func membersKey(g topology.ShardID, generation uint64) []byte {
	return append(GenerationPrefix(g, generation), membersKind)
}

// LogMeta records where a shard's log begins and which generation of the state its entries apply to.
type LogMeta struct {
	Generation uint64
	Index      uint64 // index of the entry that precedes the log's first entry
	Term       uint64 // term of the entry at Index
	// Voters are the shard's voters if its membership has never changed. A joining node has none.
	Voters []uint64
	// Member is this replica's raft ID, or 0 if the node has never rejoined the shard.
	Member topology.MemberID
}

// Code implements codec.Record.
func (m *LogMeta) Code(c *codec.Coder) {
	rejoined := c.Extension(codec.FormatRejoin, !m.Member.IsFirst())
	c.Uints(&m.Generation, &m.Index, &m.Term)
	codec.List(c, &m.Voters, 1, codec.Unbounded, (*codec.Coder).Uint)
	if rejoined {
		codec.ID(c, &m.Member)
	}
}

// FirstApplied returns the applied record of the empty state from which a new shard's log starts.
func (m LogMeta) FirstApplied() Applied {
	if len(m.Voters) == 0 {
		return Applied{Format: codec.Format1}
	}
	return Applied{Index: 1, Term: 1, Format: codec.Format1}
}

// hardState is the record of raft's hard state.
type hardState struct{ term, vote, commit uint64 }

// Code implements codec.Record.
func (h *hardState) Code(c *codec.Coder) {
	c.Format(byte(codec.Format1))
	c.Uints(&h.term, &h.vote, &h.commit)
}

func encodeHardState(h *raftpb.HardState) []byte {
	return codec.Append(nil, &hardState{h.GetTerm(), h.GetVote(), h.GetCommit()})
}

func decodeHardState(b []byte, newest codec.Format) (*raftpb.HardState, error) {
	var h hardState
	err := codec.ReadVersioned("hard state", b, &h, newest)
	return &raftpb.HardState{Term: &h.term, Vote: &h.vote, Commit: &h.commit}, err
}

// logEntry is the header of a stored raft entry. The entry's data follows it, and the index is part of the key. The header and the
// first byte of the data must fit in disk.PreviewBytes.
type logEntry struct {
	kind byte // a raftpb.EntryType
	term uint64
}

// Code implements codec.Record.
func (e *logEntry) Code(c *codec.Coder) {
	c.Format(byte(codec.Format1))
	c.Byte(&e.kind)
	c.Uint(&e.term)
}

// logEntryHead encodes the logEntry header for e.
func logEntryHead(e *raftpb.Entry) []byte {
	return codec.Append(make([]byte, 0, 16), &logEntry{byte(e.GetType()), e.GetTerm()})
}

func decodeLogEntry(index uint64, b []byte, newest codec.Format) (*raftpb.Entry, error) {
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

// Applied identifies the last entry applied to a generation of the state. Its record begins with the shard's format.
type Applied struct {
	Index, Term uint64
	Format      codec.Format
}

// Code implements codec.Record.
func (a *Applied) Code(c *codec.Coder) {
	a.Format.Code(c)
	c.Uints(&a.Index, &a.Term)
}

// readHead reads a record at the beginning of data and returns what follows it.
func readHead(data []byte, r codec.Record, newest codec.Format) (rest []byte, err error) {
	if err := codec.CheckFormat(data, newest); err != nil {
		return nil, err
	}
	return codec.ReadHead(data, r)
}

// Corrupt wraps a decoding error in disk.ErrCorrupt, unless the data merely has a newer format.
func Corrupt(err error) error {
	if errors.Is(err, codec.ErrNewerFormat) {
		return err
	}
	return fmt.Errorf("%w: %w", disk.ErrCorrupt, err)
}
