package offline

import (
	"testing"

	"sqsd/node/queue"
	"sqsd/wire"
)

func TestRepairMayEndOnlyOverdueTimeouts(t *testing.T) {
	held := wire.PeekedMessage{State: wire.InFlight, Until: 100, Message: wire.Message{ReceiptHandle: "h"}}
	visible, withHandle := wire.PeekedMessage{State: wire.Visible}, wire.PeekedMessage{State: wire.Visible, Message: held.Message}
	for _, c := range []struct {
		name, queue   string
		now           wire.Time
		before, after wire.PeekedMessage
		ok            bool
	}{
		{"unchanged", "q", 100, held, held, true},
		{"ended", "q", 100, held, withHandle, true},
		{"ended in a FIFO queue", "q.fifo", 100, held, visible, true},
		{"ended early", "q", 99, held, withHandle, false},
		{"handle lost", "q", 100, held, visible, false},
		{"hidden again", "q", 100, withHandle, held, false},
	} {
		q := queue.BackupQueue{Name: c.queue}
		content := func(m wire.PeekedMessage) shardContent {
			return shardContent{queues: []queue.BackupQueue{q}, messages: map[string][]wire.PeekedMessage{q.Name: {m}}, now: c.now}
		}
		repair := checkpointRepair{want: content(c.before), got: content(c.after)}
		if err := repair.checkQueue(q); (err == nil) != c.ok {
			t.Errorf("%s: checkQueue = %v", c.name, err)
		}
	}
}

func TestRepairMayStartBackoffOnlyInQueueThatIsBehind(t *testing.T) {
	held := wire.PeekedMessage{State: wire.InFlight, Until: 100}
	inBackoff := func(until wire.Time) wire.PeekedMessage {
		return wire.PeekedMessage{State: wire.InFlight, Until: until, InBackoff: true}
	}
	for _, c := range []struct {
		name          string
		isBehind      bool
		before, after wire.PeekedMessage
		ok            bool
	}{
		{"behind", true, held, inBackoff(100), true},
		{"on time", false, held, inBackoff(100), false},
		{"shortened", true, held, inBackoff(99), false},
		{"held again", true, inBackoff(100), held, false},
	} {
		q := queue.BackupQueue{Name: "q"}
		content := func(m wire.PeekedMessage) shardContent {
			isBehind := map[string]bool{"q": c.isBehind, "other": true}
			return shardContent{queues: []queue.BackupQueue{q}, messages: map[string][]wire.PeekedMessage{"q": {m}}, isBehind: isBehind}
		}
		repair := checkpointRepair{want: content(c.before), got: content(c.after)}
		if err := repair.checkQueue(q); (err == nil) != c.ok {
			t.Errorf("%s: checkQueue = %v", c.name, err)
		}
	}
}
