package replica

import (
	"go.etcd.io/raft/v3/raftpb"
	"google.golang.org/protobuf/encoding/protowire"
	"google.golang.org/protobuf/proto"

	"sqsd/node/codec"
)

// Field numbers in raft.proto.
const (
	raftTypeField    protowire.Number = 1 // Message.type
	raftEntriesField protowire.Number = 7 // Message.entries
	raftDataField    protowire.Number = 4 // Entry.Data
)

// incarnations holds the incarnations of a raft message's sender and receiver, as known to the sender.
type incarnations struct{ from, to uint64 }

// Code implements codec.Record.
func (l *incarnations) Code(c *codec.Coder) { c.Uints(&l.from, &l.to) }

// cutIncarnations decodes the incarnations at the start of body. It runs for every raft message, so unlike [codec.ReadHead] it does not
// allocate.
func cutIncarnations(body []byte) (l incarnations, rest []byte, err error) {
	if l.from, rest, err = codec.CutUint(body); err == nil {
		l.to, rest, err = codec.CutUint(rest)
	}
	return l, rest, err
}

// RaftPayload returns the encoded raft message in a frame, or nil if there is none. The simulator's network checks use it.
func RaftPayload(frame []byte) []byte {
	head, body, err := openFrame(frame, codec.NextFormat)
	if err != nil || head.kind != frameRaft {
		return nil
	}
	_, payload, _ := cutIncarnations(body)
	return payload
}

func appendProto(dst []byte, m proto.Message) ([]byte, error) {
	return proto.MarshalOptions{}.MarshalAppend(dst, m)
}

// minSharedData is the size from which sharing an entry's data is cheaper than copying it.
const minSharedData = 2 << 10

// encodeRaft appends m to dst, except for the data of a large last entry, which it returns as the tail. Protobuf accepts fields in any
// order, so head and tail together are an encoding of m.
func encodeRaft(dst []byte, m *raftpb.Message) (head, tail []byte, err error) {
	entries := m.Entries
	last := len(m.Entries) - 1
	if last < 0 || len(entries[last].Data) < minSharedData {
		head, err = appendProto(dst, m)
		return head, nil, err
	}

	m.Entries = entries[:last]
	head, err = appendProto(dst, m)
	m.Entries = entries
	if err != nil {
		return nil, nil, err
	}

	e := entries[last]
	head = appendLength(head, raftEntriesField, proto.Size(e)-len(e.ProtoReflect().GetUnknown()))
	head, err = appendProto(head, &raftpb.Entry{Type: e.Type, Term: e.Term, Index: e.Index})
	return appendLength(head, raftDataField, len(e.Data)), e.Data, err
}

// appendLength appends the start of a length-delimited field.
func appendLength(dst []byte, field protowire.Number, length int) []byte {
	return protowire.AppendVarint(protowire.AppendTag(dst, field, protowire.BytesType), uint64(length))
}

// decodeRaft reads the body of frameRaft. The data of the entries aliases body, which must never change again.
func decodeRaft(body []byte) (l incarnations, m *raftpb.Message, err error) {
	l, rest, err := cutIncarnations(body)
	if err != nil {
		return l, nil, err
	}

	m = &raftpb.Message{}
	return l, m, unmarshalExcept(rest, m, raftEntriesField, func(encoded []byte) error {
		e := &raftpb.Entry{}
		m.Entries = append(m.Entries, e)
		return unmarshalExcept(encoded, e, raftDataField, func(data []byte) error {
			e.Data = data
			return nil
		})
	})
}

// unmarshalExcept decodes b into m, but passes the values of one length-delimited field to take, because protobuf would copy them.
func unmarshalExcept(b []byte, m proto.Message, field protowire.Number, take func([]byte) error) error {
	others := make([]byte, 0, 64)
	for len(b) > 0 {
		number, kind, size := protowire.ConsumeField(b)
		switch {
		case size < 0:
			return protowire.ParseError(size)
		case number != field || kind != protowire.BytesType:
			others = append(others, b[:size]...)
		default:
			_, _, tag := protowire.ConsumeTag(b)
			value, _ := protowire.ConsumeBytes(b[tag:size:size])
			if err := take(value); err != nil {
				return err
			}
		}
		b = b[size:]
	}

	return proto.UnmarshalOptions{Merge: true}.Unmarshal(others, m)
}
