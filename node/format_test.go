package node

import (
	"bytes"
	"encoding/hex"
	"errors"
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"go.etcd.io/raft/v3/raftpb"
	"google.golang.org/protobuf/proto"

	"sqsd/node/codec"
	"sqsd/node/queue"
	"sqsd/wire"
)

var rewrite = flag.Bool("rewrite", false, "write the golden files anew")

var position = Position{Shard: 3, Index: 70, Sub: 2, Time: 1_700_000_000_123, Proposer: 1, Boot: 99, Seq: 12}

func identity() *Identity {
	return &Identity{
		admitted: true, incarnations: []Incarnation{{DataID{1, 2}, 7, 1 << 62}, {DataID{1, 2}, 300, 5}}, self: Incarnation{DataID{1, 2}, 300, 5},
		peers: map[NodeID]*knownPeer{
			3: {incarnation: Incarnation{DataID{3}, 7, 99}, knows: 7, admits: true}, 2: {incarnation: Incarnation{DataID{2}, 300, 1 << 63}},
		},
		addresses: AddressBook{{2, "b:1", 300}, {5, "c.example.org:9325", 7}},
		refused:   refusal{ErrRolledBack, "old"},
	}
}

// formats are one example of every durable record and frame of this package.
func formats() map[string][]byte {
	term, vote, commit, index := uint64(7), uint64(2), uint64(300), uint64(41)
	kind := raftpb.EntryNormal
	stamp := queue.Stamp{Time: 1_700_000_000_000, Limits: queue.DefaultLimits()}
	limited := stamp
	limited.Limits.PurgeWindow = 0
	return map[string][]byte{
		"key/entry":         entryKey(5, 0x0102),
		"key/hard-state":    hardKey(5),
		"key/meta":          metaKey(5),
		"key/applied":       appliedKey(5, 2),
		"key/members":       membersKey(5, 2),
		"record/meta":       codec.Append(nil, &logMeta{generation: 2, index: 40, term: 6, voters: []uint64{1, 2, 3}}),
		"record/hard-state": encodeHardState(&raftpb.HardState{Term: &term, Vote: &vote, Commit: &commit}),
		"record/entry":      encodeLogEntry(&raftpb.Entry{Index: &index, Term: &term, Type: &kind, Data: []byte("data")}),
		"record/applied":    codec.Append(nil, &applied{index: 41, term: 7, format: firstFormat}),
		"record/members": codec.Append(nil, &Members{
			Voters: []NodeID{1, 2}, Learners: []NodeID{5}, Removed: []MemberID{3, 4}, Claims: []Claim{{5, "e:1"}}}),
		"record/members-returned": codec.Append(nil, &Members{Voters: []NodeID{1, 2, 3}, Removed: []MemberID{4, second(3)}}),
		"record/meta-returned":    codec.Append(nil, &logMeta{generation: 2, index: 40, term: 6, member: second(3)}),
		"record/change-entry":     encodeLogEntry(changeEntry(raftpb.ConfChangeAddLearnerNode, 5)),
		"entry/header":            header(stamp),
		"entry/header-limits":     header(limited),
		"frame/forward":           newFrameWith(frameForward, &forwardFrame{term: 7, boot: 99, id: 5, low: 4, age: 30}, []byte("raw")),
		"frame/forward-judged": newFrameWith(frameForward, &forwardFrame{term: 7, boot: 99, id: 5, low: 4, age: 30, by: &guest},
			[]byte("raw")),
		"frame/reply": newFrame(frameReply, &replyFrame{boot: 99, id: 5, result: Result{
			Err: wire.Errorf(wire.ServiceUnavailable, "no"), At: position}}),
		"frame/reject":        newFrame(frameReject, &rejectFrame{boot: 99, id: 5, emptyAt: position}),
		"frame/cancel":        newFrame(frameCancel, &cancelFrame{boot: 99, id: 5}),
		"frame/ask":           newFrameWith(frameCrossCall, &crossCallFrame{boot: 99, id: 5, shard: 3}, []byte("raw")),
		"record/identity":     codec.Append(nil, identityRecord{identity()}),
		"key/identity":        identityKey,
		"frame/lapse":         newFrame(frameRolledBack, &rolledBackFrame{incarnation: 4, term: 7, last: 41}),
		"frame/removed":       startFrame(frameRemoved, 0),
		"frame/removed-again": startFrameOf(second(3), frameRemoved, 0),
		"frame/ping":          ping(3),
		"frame/ping-returned": ping(second(3)),
		"frame/chunk-ack":     newFrame(frameChunkAck, &chunkHead{index: 41, term: 7, number: 3}),
	}
}

// second is the id of a node that has come back to a shard.
func second(node NodeID) MemberID { return Members{Removed: []MemberID{MemberID(node)}}.ID(node) }

func ping(sender MemberID) []byte {
	return codec.Append(startFrameOf(sender, framePing, 0), &clockFrame{sent: 5, incarnation: 4, startState: startState{7, 2, 6, 41}})
}

// changeEntry is an entry that changes the membership.
func changeEntry(kind raftpb.ConfChangeType, id uint64) *raftpb.Entry {
	data, err := proto.Marshal(&raftpb.ConfChangeV2{
		Changes: []*raftpb.ConfChangeSingle{{Type: kind.Enum(), NodeId: &id}}, Context: []byte("context"),
	})
	if err != nil {
		panic(err)
	}
	return &raftpb.Entry{Term: new(uint64(7)), Type: raftpb.EntryConfChangeV2.Enum(), Data: data}
}

func header(stamp queue.Stamp) []byte {
	return codec.Append(nil, &entryHeader{format: firstFormat, proposer: 1, boot: 99, seq: 12, stamp: stamp, count: 2})
}

// TestFormatsStay holds every format against its golden file: data written by an older version must stay readable.
func TestFormatsStay(t *testing.T) {
	for name, got := range formats() {
		path := filepath.Join("testdata", "golden", strings.ReplaceAll(name, "/", "-")+".hex")
		if *rewrite {
			if err := os.WriteFile(path, []byte(hex.EncodeToString(got)+"\n"), 0o644); err != nil {
				t.Fatal(err)
			}
		}
		want, err := os.ReadFile(path)
		if err != nil {
			t.Fatal(err)
		}
		if hex.EncodeToString(got) != strings.TrimSpace(string(want)) {
			t.Errorf("%s: the format changed: %x, was %s", name, got, want)
		}
	}
}

// decoders read what formats wrote and write it again, as a node that knows formats up to newest.
var decoders = map[string]func(b []byte, newest Format) ([]byte, error){
	"record/meta":             recordDecoder(func() codec.Record { return &logMeta{} }),
	"record/identity":         recordDecoder(func() codec.Record { return identityRecord{&Identity{peers: map[NodeID]*knownPeer{}}} }),
	"record/members":          recordDecoder(func() codec.Record { return &Members{} }),
	"record/members-returned": recordDecoder(func() codec.Record { return &Members{} }),
	"record/meta-returned":    recordDecoder(func() codec.Record { return &logMeta{} }),
	"record/applied":          recordDecoder(func() codec.Record { return &applied{} }),
	"record/hard-state": func(b []byte, newest Format) ([]byte, error) {
		h, err := decodeHardState(b, newest)
		return encodeHardState(h), err
	},
	"record/entry": func(b []byte, newest Format) ([]byte, error) {
		e, err := decodeLogEntry(41, b, newest)
		if err != nil {
			return nil, err
		}
		return encodeLogEntry(e), nil
	},
	"entry/header":         decodeHeader,
	"entry/header-limits":  decodeHeader,
	"frame/forward":        headDecoder(func() codec.Record { return &forwardFrame{} }),
	"frame/forward-judged": headDecoder(func() codec.Record { return &forwardFrame{} }),
	"frame/ask":            headDecoder(func() codec.Record { return &crossCallFrame{} }),
	"frame/reply":          frameDecoder(func() codec.Record { return &replyFrame{} }),
	"frame/reject":         frameDecoder(func() codec.Record { return &rejectFrame{} }),
	"frame/cancel":         frameDecoder(func() codec.Record { return &cancelFrame{} }),
	"frame/lapse":          frameDecoder(func() codec.Record { return &rolledBackFrame{} }),
	"frame/chunk-ack":      frameDecoder(func() codec.Record { return &chunkHead{} }),
	"frame/ping":           frameDecoder(func() codec.Record { return &clockFrame{} }),
	"frame/ping-returned":  frameDecoder(func() codec.Record { return &clockFrame{} }),
	"frame/removed-again":  frameDecoder(func() codec.Record { return noBody{} }),
}

// noBody is a body without fields.
type noBody struct{}

func (noBody) Code(*codec.Coder) {}

func recordDecoder(empty func() codec.Record) func([]byte, Format) ([]byte, error) {
	return func(b []byte, newest Format) ([]byte, error) {
		r := empty()
		if err := readRecord("record", b, r, newest); err != nil {
			return nil, err
		}
		return codec.Append(nil, r), nil
	}
}

func decodeHeader(b []byte, newest Format) ([]byte, error) {
	commands := []byte{0, 0} // the two of the example, empty
	h, _, err := readEntry(append(bytes.Clone(b), commands...), newest)
	return codec.Append(nil, &h), err
}

func frameDecoder(empty func() codec.Record) func([]byte, Format) ([]byte, error) {
	return func(b []byte, newest Format) ([]byte, error) {
		head, body, err := openFrame(b, newest)
		if err != nil {
			return nil, err
		}
		r := empty()
		if err := codec.Read(body, r); err != nil {
			return nil, err
		}
		return codec.Append(startFrameOf(head.member, head.kind, 0), r), nil
	}
}

func headDecoder(empty func() codec.Record) func([]byte, Format) ([]byte, error) {
	return func(b []byte, newest Format) ([]byte, error) {
		head, body, err := openFrame(b, newest)
		if err != nil {
			return nil, err
		}
		r := empty()
		data, err := codec.ReadHead(body, r)
		if err != nil {
			return nil, err
		}
		return newFrameWith(head.kind, r, data), nil
	}
}

// TestFormatsRoundTrip decodes and encodes every example again.
func TestFormatsRoundTrip(t *testing.T) {
	all := formats()
	for name, decode := range decoders {
		got, err := decode(all[name], NewestFormat)
		if err != nil || !bytes.Equal(got, all[name]) {
			t.Errorf("%s: %x became %x, %v", name, all[name], got, err)
		}
	}
}

// TestNewerFormatIsRefused changes the version byte of every format, for nodes that know one or all formats.
func TestNewerFormatIsRefused(t *testing.T) {
	all := formats()
	for name, decode := range decoders {
		for newest := firstFormat; newest <= NextFormat; newest++ {
			b := bytes.Clone(all[name])
			b[0] = byte(newest) + 1
			_, err := decode(b, newest)
			says := fmt.Sprintf("format %d, and this binary knows formats up to %d", newest+1, newest)
			if !errors.Is(err, ErrNewerFormat) || !strings.Contains(err.Error(), says) {
				t.Errorf("%s of version %d: error %v, want that it is newer than %d", name, b[0], err, newest)
			}
			b[0] = 0
			if _, err := decode(b, newest); err == nil || errors.Is(err, ErrNewerFormat) {
				t.Errorf("%s of version 0: error %v", name, err)
			}
		}
	}
}

// FuzzFormats feeds arbitrary bytes to every decoder: an error or a value, never a panic.
func FuzzFormats(f *testing.F) {
	for _, b := range formats() {
		f.Add(b)
	}
	f.Fuzz(func(t *testing.T, b []byte) {
		for name, decode := range decoders {
			again, err := decode(b, NewestFormat)
			if err != nil {
				continue
			}
			if _, err := decode(again, NewestFormat); err != nil {
				t.Errorf("%s: %x was accepted, but not once encoded again: %v", name, b, err)
			}
		}
		chunk := chunkFrame{data: b}
		if _, batch, err := chunk.read([]byte("s")); err == nil && batch.Size() > 4*len(b)+64 {
			t.Errorf("a chunk of %d bytes became a batch of %s", len(b), fmt.Sprint(batch.Size()))
		}
	})
}

func encodeLogEntry(e *raftpb.Entry) []byte { return append(logEntryHead(e), e.GetData()...) }
