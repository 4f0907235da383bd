package replica

import (
	"bytes"
	"slices"
	"testing"

	"go.etcd.io/raft/v3/raftpb"
	"google.golang.org/protobuf/proto"

	"sqsd/node/codec"
	"sqsd/node/disk"
	"sqsd/node/disk/pebbledisk"
	"sqsd/node/replica/internal/snapshot"
	"sqsd/node/store"
	"sqsd/node/topology"
	"sqsd/wire"
)

// raftFrame encodes a raft message between two nodes that are both in their first incarnation.
func raftFrame(t *testing.T, m *raftpb.Message) []byte {
	t.Helper()
	b, err := appendProto(newFrame(frameRaft, &incarnations{1, 1}), m)
	if err != nil {
		t.Fatal(err)
	}
	return b
}

func chunkHead(index, term, number uint64) snapshot.Head {
	return snapshot.Head{ID: snapshot.ID{Index: index, Term: term}, Number: number}
}

// snapshotFrame returns a single-chunk snapshot at index 10, from the leader of the given term to node 4.
func snapshotFrame(t *testing.T, from, term uint64) []byte {
	t.Helper()
	members := topology.Members{Voters: []topology.NodeID{1}, Learners: []topology.NodeID{4}}
	message, err := proto.Marshal(&raftpb.Message{
		Type: raftpb.MsgSnap.Enum(), From: &from, To: new(uint64(4)), Term: &term,
		Snapshot: &raftpb.Snapshot{Metadata: &raftpb.SnapshotMetadata{
			Index: new(uint64(10)), Term: new(uint64(2)), ConfState: members.ConfState()}},
	})
	if err != nil {
		t.Fatal(err)
	}
	state := store.Applied{Index: 10, Term: 2, Format: codec.Format1}
	var data []byte
	for _, b := range [][]byte{message, {'a'}, codec.Append(nil, &state), {'m'}, codec.Append(nil, &members)} {
		data = codec.AppendBytes(data, b)
	}
	return newFrameWith(frameChunk, &snapshot.Chunk{Head: chunkHead(10, 2, 0), Last: true}, data)
}

// openJoining opens a replica on node 4 that is waiting to join its shard.
func openJoining(t *testing.T) *Replica {
	t.Helper()
	c := singleNodeConfig()
	c.Node, c.Peers, c.Join = 4, nil, true
	return openNode(t, c, openTestStore(t, pebbledisk.Log), openTestStore(t, pebbledisk.State))
}

// process delivers a frame from node 1 and advances the replica until it is idle.
func (r *Replica) process(frame []byte) {
	r.Deliver(1, frame)
	r.Advance()
	r.Advance() // process the completed syncs
}

// followTerm5 makes the replica accept node 1's first incarnation, and follow it in term 5.
func followTerm5(t *testing.T, r *Replica) {
	t.Helper()
	r.process(newFrame(framePing, &clockFrame{incarnation: 1}))
	r.process(raftFrame(t, &raftpb.Message{
		Type: raftpb.MsgHeartbeat.Enum(), From: new(uint64(1)), To: new(uint64(4)), Term: new(uint64(5))}))
}

// A snapshot may complete after its sender's term has ended. The next leader must be able to send the same snapshot.
func TestSnapshotResentAfterStaleTerm(t *testing.T) {
	r := openJoining(t)
	followTerm5(t, r)
	r.Deliver(2, snapshotFrame(t, 2, 3))
	r.Advance()
	r.Advance()
	if got := r.Status(); got.Term != 5 || got.Applied != 0 {
		t.Fatalf("status after a stale snapshot = %+v, want term 5 and nothing applied", got)
	}
	r.process(snapshotFrame(t, 1, 5))
	if got := r.Status(); got.Applied != 10 || !slices.Contains(got.Members.Learners, 4) {
		t.Errorf("status after the leader's snapshot = %+v, want a learner at index 10", got)
	}
}

func TestSnapshotFromAnEarlierTermOfTheLeaderIsInstalled(t *testing.T) {
	r := openJoining(t)
	followTerm5(t, r)
	r.process(snapshotFrame(t, 1, 3))
	if got := r.Status(); got.Applied != 10 {
		t.Errorf("status = %+v, want index 10 applied", got)
	}
}

// Its sender may have been re-elected, and would not send it again.
func TestSnapshotOfAnEarlierTermIsNotAcknowledged(t *testing.T) {
	r := openJoining(t)
	followTerm5(t, r)
	var sent [][]byte
	r.env.Network = frameRecorder{stubEnv{t}, &sent}
	r.Deliver(2, snapshotFrame(t, 2, 3))
	r.Advance()
	r.Advance()

	ack := newFrame(frameChunkAck, new(chunkHead(10, 2, 0)))
	if slices.ContainsFunc(sent, func(frame []byte) bool { return bytes.Equal(frame, ack) }) {
		t.Error("the snapshot was acknowledged")
	}
}

func TestSnapshotRejectionDeletesKeys(t *testing.T) {
	r := openJoining(t)
	keys := func() (n int) {
		_, others := r.state.Bounds()
		if err := r.env.Disk.State.Scan(others, store.GenerationPrefix(1, 0), func(_, _ []byte) bool { n++; return true }); err != nil {
			t.Fatal(err)
		}
		return n
	}
	followTerm5(t, r)
	r.Deliver(2, snapshotFrame(t, 2, 3))
	r.takeEvents()
	if keys() == 0 {
		t.Fatal("the snapshot's keys were not written")
	}
	r.Advance()
	if got := r.Status(); got.Applied != 0 || keys() > 0 {
		t.Errorf("%d keys remain after a stale snapshot, want none and nothing applied: %+v", keys(), got)
	}
}

// The acknowledgement of the last chunk may be lost, and in an idle shard no newer snapshot follows.
func TestSnapshotDuplicateIsAcknowledged(t *testing.T) {
	r := openJoining(t)
	var sent [][]byte
	r.env.Network = frameRecorder{stubEnv{t}, &sent}
	ack := newFrame(frameChunkAck, new(chunkHead(10, 2, 0)))
	for time := range 2 {
		sent = nil
		r.process(snapshotFrame(t, 1, 5))
		if !slices.ContainsFunc(sent, func(frame []byte) bool { return bytes.Equal(frame, ack) }) {
			t.Errorf("attempt %d: the last chunk was not acknowledged; applied index %d", time+1, r.Status().Applied)
		}
	}
}

// heldSyncs is a store that collects its sync callbacks for the test to run.
type heldSyncs struct {
	testStore
	done *[]func()
}

func (h heldSyncs) Sync(b *disk.Batch, done func(error)) {
	h.testStore.Sync(b, func(err error) { *h.done = append(*h.done, func() { done(err) }) })
}

// The next leader may send a snapshot while the same one from its predecessor is being synced.
func TestSnapshotNotReplacedDuringSync(t *testing.T) {
	c := singleNodeConfig()
	c.Node, c.Peers, c.Join = 4, nil, true
	var syncs []func()
	r := openNode(t, c, openTestStore(t, pebbledisk.Log), heldSyncs{openTestStore(t, pebbledisk.State), &syncs})
	r.Deliver(1, snapshotFrame(t, 1, 5))
	r.Advance()
	r.Deliver(2, snapshotFrame(t, 2, 6))
	r.Advance()
	syncs[0]()
	r.Advance()
	r.Advance() // the log has been synced
	if got := r.Status(); got.Applied != 10 {
		t.Errorf("status after snapshots from two leaders = %+v, want index 10 applied", got)
	}
}

func TestSnapshotWaitsForTheDisk(t *testing.T) {
	c := singleNodeConfig()
	c.Node, c.Peers, c.Join, c.CheckpointBytes = 4, nil, true, 1
	var syncs []func()
	var sent [][]byte
	r := openNode(t, c, openTestStore(t, pebbledisk.Log), heldSyncs{openTestStore(t, pebbledisk.State), &syncs})
	r.env.Network = frameRecorder{stubEnv{t}, &sent}
	pairs := codec.AppendBytes(codec.AppendBytes(nil, []byte("key")), []byte("value"))
	for number := range uint64(3) {
		r.process(newFrameWith(frameChunk, &snapshot.Chunk{Head: chunkHead(10, 2, number)}, pairs))
	}
	isAck := func(frame []byte) bool { return bytes.Equal(frame, newFrame(frameChunkAck, new(chunkHead(10, 2, 2)))) }
	before := slices.ContainsFunc(sent, isAck)
	syncs[0]()
	if r.Advance(); before || !slices.ContainsFunc(sent, isAck) {
		t.Errorf("the third chunk must be acknowledged after the first flush; acknowledged before: %t", before)
	}
}

// A failed leader leaves a partial snapshot behind. The next leader's snapshot must replace it, even if its index is lower.
func TestSnapshotFromLeaderReplacesPartial(t *testing.T) {
	r := openJoining(t)
	deliver := func(from topology.NodeID, frames ...[]byte) {
		for _, frame := range frames {
			r.Deliver(from, frame)
		}
		r.Advance()
		r.Advance() // process the completed syncs
	}
	deliver(1, newFrame(frameChunk, &snapshot.Chunk{Head: chunkHead(12, 2, 0)}))
	deliver(2, snapshotFrame(t, 2, 6))
	if got := r.Status(); got.Applied != 0 {
		t.Errorf("an older snapshot from a non-leader was installed: %+v", got)
	}
	deliver(2, newFrame(framePing, &clockFrame{incarnation: 1}), raftFrame(t, &raftpb.Message{
		Type: raftpb.MsgHeartbeat.Enum(), From: new(uint64(2)), To: new(uint64(4)), Term: new(uint64(6))}))
	deliver(2, snapshotFrame(t, 2, 6))
	if got := r.Status(); got.Applied != 10 {
		t.Errorf("status after the leader's snapshot = %+v, want index 10 applied", got)
	}
	deliver(1, newFrame(frameChunk, &snapshot.Chunk{Head: chunkHead(12, 2, 1)}))
}

func TestSnapshotFromRestartedSenderReplacesPartial(t *testing.T) {
	r := openJoining(t)
	r.process(newFrame(framePing, &clockFrame{incarnation: 1}))
	r.process(newFrame(frameChunk, &snapshot.Chunk{Head: chunkHead(12, 2, 0)}))
	older := newFrame(frameChunk, &snapshot.Chunk{Head: chunkHead(10, 2, 0)})

	if r.process(older); r.snapshots.incoming.Index != 12 {
		t.Errorf("a late chunk has replaced the snapshot with that of entry %d", r.snapshots.incoming.Index)
	}
	r.process(newFrame(framePing, &clockFrame{incarnation: 2}))
	if r.process(older); r.snapshots.incoming.Index != 10 {
		t.Errorf("after the sender's restart, the replica still waits for the snapshot of entry %d", r.snapshots.incoming.Index)
	}
}

// A peer may resume a snapshot that this node began to send before its upgrade; see snapshot.Config.
func TestSnapshotChunkSizeMatchesReleases(t *testing.T) {
	if got := DefaultConfig().SnapshotChunkBytes; got != 256<<10 {
		t.Errorf("chunks have %d bytes, want 256 KiB: another size needs a chunk header that identifies the attempt", got)
	}
}

// A leader may fail during a snapshot, and its successor may still have the entries that the follower needs.
func TestSnapshotDroppedWhenLogOvertakes(t *testing.T) {
	w := newWorld(t, 3)
	follower := w.replicas[2]
	pairs := codec.AppendBytes(codec.AppendBytes(nil, []byte("key")), []byte("value"))
	follower.Deliver(1, newFrameWith(frameChunk, &snapshot.Chunk{Head: chunkHead(follower.applied.Index+1, 2, 0)}, pairs))
	w.settle()
	keys := func() (n int) {
		_, others := follower.state.Bounds()
		if err := follower.env.Disk.State.Scan(others, store.GenerationPrefix(1, 0), func(_, _ []byte) bool { n++; return true }); err != nil {
			t.Fatal(err)
		}
		return n
	}
	if keys() == 0 {
		t.Fatal("the chunk's keys were not written")
	}
	w.do(w.leader(), &wire.CreateQueueRequest{QueueName: "q"})
	w.run(2 * follower.cfg.Tick)
	if n := keys(); n > 0 {
		t.Errorf("%d keys of the partial snapshot remain, want 0", n)
	}
}
