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
	s.open(singleNodeConfig(), d, 1_000_000)
	do(t, s.r, &wire.CreateQueueRequest{QueueName: "q"})
	s.r.Save()
	return d
}

func TestReadSavedStateWithoutLog(t *testing.T) {
	m, _, err := Read(singleNodeConfig(), newStore(), saved(t).State)
	if _, found := m.Lookup("q"); !found || !errors.Is(err, disk.ErrCorrupt) {
		t.Errorf("queue found: %t, error %v; want the queue and an error about the missing log", found, err)
	}
}

func TestCheckStateAheadOfLog(t *testing.T) {
	d := saved(t)
	if affected, err := CheckState(singleNodeConfig(), d.Log, d.State); len(affected) > 0 || err != nil {
		t.Errorf("intact stores: %v, %v", affected, err)
	}
	shorter := disk.Disk{Log: newStore(), State: newStore()}
	(&server{t: t}).open(singleNodeConfig(), shorter, 1_000_000)
	if err := CheckLog(singleNodeConfig(), shorter.Log); err != nil {
		t.Errorf("intact log: %v", err)
	}
	if _, err := CheckState(singleNodeConfig(), shorter.Log, d.State); !errors.Is(err, disk.ErrCorrupt) {
		t.Errorf("got %v, want %v", err, disk.ErrCorrupt)
	}
}
