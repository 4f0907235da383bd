package queue

import (
	"errors"
	"testing"

	"sqsd/node/disk"
	"sqsd/wire"
)

func TestMachineStopsOnInvalidTransfer(t *testing.T) {
	move := Transfer{Target: "none", Reason: DeadLetter}
	cases := map[string]wire.Request{
		"accept after a gap":         &AcceptCommand{From: 1, First: 2, Transfers: []Transfer{move}},
		"settle out of order":        &SettleCommand{To: 1, First: 1, Outcomes: []Outcome{Accepted}},
		"settle beyond the outbox":   &SettleCommand{To: 1, First: 0, Outcomes: []Outcome{Accepted, Accepted}},
		"settle for the wrong shard": &SettleCommand{To: 7, First: 0, Outcomes: []Outcome{Accepted}},
	}
	for name, cmd := range cases {
		m, _ := filled(t) // m has one transfer to shard 1 and one from it
		result := applyRound(m, 3000, cmd)
		if result.Err == nil || !errors.Is(m.Err(), ErrInvariant) {
			t.Errorf("%s: got %+v and Err() = %v, want an invariant violation", name, result, m.Err())
		}
	}
}

func TestMachineStopsOnUnreadableOutbox(t *testing.T) {
	_, store := filled(t)
	broken := &brokenStore{memoryStore: store}
	m, err := Open(broken, Config{ShardOf: elsewhere})
	if err != nil {
		t.Fatal(err)
	}
	if cmd := m.NextTransfers(1, 1); cmd == nil || len(cmd.Transfers) != 1 {
		t.Errorf("got %+v, want one transfer", cmd)
	}
	if cmd := m.NextTransfers(2, 1); cmd != nil {
		t.Errorf("got %+v from an empty outbox, want nil", cmd)
	}
	broken.broken = true
	if cmd := m.NextTransfers(1, 1); cmd != nil || !errors.Is(m.Err(), disk.ErrIO) {
		t.Errorf("got %+v and Err() = %v, want nil and ErrIO", cmd, m.Err())
	}
}
