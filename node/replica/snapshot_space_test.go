package replica

import (
	"testing"
	"time"

	"sqsd/node/replica/budget"
)

func TestSnapshotStartsOverAsSoonAsAFullDiskHasSpace(t *testing.T) {
	a := newAbsence(t)
	a.endWithSnapshot()
	r := a.replicas[2]
	r.SetSpace(SpaceFull)
	if a.run(2 * time.Second); r.snapshots.dropped.index == 0 {
		t.Fatal("the full disk has not interrupted a snapshot")
	}
	r.SetSpace(SpaceOK)
	if a.run(2 * time.Second); r.snapshots.incoming == nil || r.Status().Crowded {
		t.Error("the replica receives no snapshot")
	}
}

// receiverWithSpace returns a follower with 100 free bytes.
func receiverWithSpace(w *world) *Replica {
	r := w.replicas[2]
	r.cfg.DiskSpace = func() (free, reserve uint64) { return 100, 0 }
	return r
}

func TestSnapshotWaitsForTheSpaceThatItLacks(t *testing.T) {
	for name, c := range map[string]struct {
		offered, want uint64
		dropped       droppedSnapshot
		needed        bool
	}{
		"fits":                           {offered: 100},
		"too large":                      {offered: 130, want: 30},
		"interrupted by another program": {offered: 90, dropped: droppedSnapshot{99, 90, 80}},
		"underestimated":                 {offered: 90, dropped: droppedSnapshot{99, 90, 110}, want: 10},
		"has shrunk":                     {offered: 50, dropped: droppedSnapshot{99, 90, 110}},
		"leader sends no estimate":       {dropped: droppedSnapshot{99, 0, 110}, want: 10},
		"overtaken by the log":           {dropped: droppedSnapshot{1, 0, 110}},
		"needed and untried":             {offered: 130, needed: true},
		"needed and tried":               {offered: 130, dropped: droppedSnapshot{99, 130, 110}, needed: true, want: 10},
	} {
		r := receiverWithSpace(newWorld(t, 3))
		r.lead.asFollower.offer, r.snapshots.dropped = snapshotOffer{99, c.offered, !c.needed}, c.dropped
		if s := r.Status(); s.MissingSpace != c.want || s.Crowded != (c.want > 0) {
			t.Errorf("%s: %d bytes are missing (crowded: %t), want %d", name, s.MissingSpace, s.Crowded, c.want)
		}
	}
}

func TestSnapshotsThatDoNotFitTogetherTakeTurns(t *testing.T) {
	first, second, shared := receiverWithSpace(newWorld(t, 3)), receiverWithSpace(newWorld(t, 3)), &budget.Budget{}
	for _, r := range []*Replica{first, second} {
		r.cfg.Budget, r.lead.asFollower.offer, r.snapshots.incoming = shared, snapshotOffer{99, 70, true}, &incomingSnapshot{}
		r.reserveSnapshotSpace()
	}
	if first.lacksSnapshotSpace() || !second.lacksSnapshotSpace() {
		t.Fatal("only the second snapshot should wait")
	}
	if second.lead.asFollower.offer.canWait = false; second.lacksSnapshotSpace() {
		t.Error("the second snapshot waits although its quorum needs it")
	}
	first.snapshots.incoming, second.lead.asFollower.offer.canWait = nil, true
	if first.reserveSnapshotSpace(); second.lacksSnapshotSpace() {
		t.Error("the second snapshot still waits after the first has ended")
	}
}

func TestFirstChunkOfASnapshotThatDoesNotFitIsNotStored(t *testing.T) {
	a := newAbsence(t)
	a.leader().cfg.StateSize = func(_, _ []byte) uint64 { return 40_000 }
	r := receiverWithSpace(a.world)
	a.endWithSnapshot()
	if missing := r.Status().MissingSpace; r.snapshots.lastGeneration > 0 || missing == 0 {
		t.Errorf("the replica has written generation %d, and lacks %d bytes", r.snapshots.lastGeneration, missing)
	}
}
