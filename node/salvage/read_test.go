package salvage

import (
	"errors"
	"testing"

	"sqsd/node/disk"
	"sqsd/wire"
)

// saved returns the stores of a stopped server that has one queue, q.
func saved(t *testing.T) disk.Disk {
	s, d := &server{t: t}, disk.Disk{Log: newStore(), State: newStore()}
	s.open(lone(), d, 1_000_000)
	do(t, s.r, &wire.CreateQueueRequest{QueueName: "q"})
	s.r.Save()
	return d
}

func TestAfterSaveTheStateIsWholeWithoutTheLog(t *testing.T) {
	m, _, err := Read(lone(), newStore(), saved(t).State)
	if _, found := m.Lookup("q"); !found || !errors.Is(err, disk.ErrCorrupt) {
		t.Errorf("queue found: %t, error %v; want the queue and an error about the missing log", found, err)
	}
}

func TestCheckFindsAStateThatIsAheadOfItsLog(t *testing.T) {
	d := saved(t)
	if hit, err := CheckState(lone(), d.Log, d.State); len(hit) > 0 || err != nil {
		t.Errorf("intact stores: %v, %v", hit, err)
	}
	shorter := disk.Disk{Log: newStore(), State: newStore()}
	(&server{t: t}).open(lone(), shorter, 1_000_000)
	if err := CheckLog(lone(), shorter.Log); err != nil {
		t.Errorf("intact log: %v", err)
	}
	if _, err := CheckState(lone(), shorter.Log, d.State); !errors.Is(err, disk.ErrCorrupt) {
		t.Errorf("got %v, want %v", err, disk.ErrCorrupt)
	}
}
