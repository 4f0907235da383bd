package sim

import (
	"slices"
	"testing"
	"time"

	"sqsd/node"
)

func TestPartitionsAreDirectedAndDropFramesInFlight(t *testing.T) {
	w := newWorld(quietPlan(3, 3), Options{})
	got := collect(w)
	w.network.send(1, 2, 0, []byte("on its way"))
	w.network.partition(func(from, to int) bool { return from == 0 && to == 1 })
	w.network.send(1, 2, 0, []byte("sent while blocked"))
	w.network.send(2, 1, 0, []byte("other direction"))
	w.network.send(1, 3, 0, []byte("other link"))
	w.Until(w.Now()+time.Second, nil)
	w.network.heal(func(int) bool { return true })
	w.network.send(1, 2, 0, []byte("healed"))
	w.Until(w.Now()+time.Second, nil)
	var frames []string
	for _, a := range *got {
		frames = append(frames, a.frame)
	}
	slices.Sort(frames)
	if want := []string{"healed", "other direction", "other link"}; !slices.Equal(frames, want) {
		t.Errorf("arrived %q, want %q", frames, want)
	}
}

func TestANodeReachesItselfInAnyPartition(t *testing.T) {
	plan := quietPlan(3, 3)
	plan.link.Loss = 1000
	w := newWorld(plan, Options{})
	got := collect(w)
	w.network.partition(func(int, int) bool { return true })
	w.network.send(2, 2, 0, []byte("loopback"))
	w.Until(w.Now()+time.Millisecond, nil)
	if len(*got) != 1 || (*got)[0].to != node.NodeID(2) {
		t.Errorf("arrived %v", *got)
	}
}

func TestAClogHoldsFramesBackUntilItOpens(t *testing.T) {
	w := newWorld(quietPlan(3, 2), Options{})
	got := collect(w)
	w.network.clog(0, 1, 500*time.Millisecond)
	w.network.send(1, 2, 0, []byte("a"))
	w.Until(time.Second, nil)
	if len(*got) != 1 || (*got)[0].at < 500*time.Millisecond {
		t.Errorf("arrived %v, want one frame no earlier than 500ms", *got)
	}
}
