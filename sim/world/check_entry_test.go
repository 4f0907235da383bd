package world

import (
	"fmt"
	"testing"
	"time"

	"sqsd/node/codec"
	"sqsd/node/disk"
	"sqsd/node/queue"
	"sqsd/node/replica"
	shardstore "sqsd/node/store"
	"sqsd/sim/internal/engine"
	"sqsd/wire"
)

func TestWorkPerEntryIsBounded(t *testing.T) {
	const due = 4
	plain := &wire.SetQueueAttributesRequest{}
	remember := &queue.RememberCommand{}
	for range 10 {
		if err := remember.Add(&queue.BackupSend{MessageID: "00000000-0000-4000-8000-000000000000"}); err != nil {
			t.Fatal(err)
		}
	}
	for _, c := range []struct {
		name          string
		command       wire.Request
		reads, writes int
		fine          bool
	}{
		{"little", plain, 10, 10, true},
		{"a scan that writes", plain, 10, 500, false},
		{"a scan that reads", plain, 500, 10, false},
		{"an import looks up its deduplication IDs", remember, 100, 1, true},
		{"an import scans", remember, 500, 1, false},
		{"a move task looks for messages", &wire.StartMessageMoveTaskRequest{}, 500, 10, true},
	} {
		plan := quietPlan(1, 1)
		plan.cluster.limits.DueBatch = due
		_, p := bootless(plan)
		o := replicaObserver{p}
		s := p.stateStore(0)
		write := func(generation uint64, n int) {
			var b disk.Batch
			for i := range n {
				b.Set(append(shardstore.GenerationPrefix(0, generation), key(i)...), nil)
			}
			_ = s.Apply(&b)
		}
		broken := engine.Catch(func() {
			o.Committed(0, 5, 1)
			for i := range c.reads {
				_, _ = s.Get(append(shardstore.GenerationPrefix(0, 0), key(i)...))
			}
			o.Applied(replica.Position{Index: 5, Time: Epoch}, codec.NewestFormat, c.command, queue.Result{Response: wire.Empty{}})
			write(1, 500) // a snapshot chunk does not count toward an entry's work
			write(0, c.writes)
		})
		if (broken == nil) != c.fine {
			t.Errorf("%s: %v", c.name, broken)
		}
	}
}

// A changed delay applies to all recently sent messages of a FIFO queue.
func TestChangedDelayTakesEffectInSteps(t *testing.T) {
	const name = "a.fifo"
	s := newTestCluster(t, 1, 1, 1<<20, 4, name)
	ref := wire.QueueRef{QueueURL: name, Name: name}
	s.call(t, &wire.CreateQueueRequest{QueueName: name, Attributes: wire.Pairs{{Name: wire.AttrFIFOQueue, Value: "true"}}})
	for i := range 30 {
		send := &wire.SendMessageBatchRequest{QueueRef: ref}
		for j := range wire.MaxBatchEntries {
			var e wire.SendMessageBatchEntry
			e.ID, e.MessageBody = fmt.Sprint(j), "m"
			e.MessageGroupID, e.MessageDeduplicationID = fmt.Sprint(j), fmt.Sprintf("%d-%d", i, j)
			send.Entries = append(send.Entries, e)
		}
		s.call(t, send)
	}
	broken := engine.Catch(func() {
		s.call(t, &wire.SetQueueAttributesRequest{QueueRef: ref, Attributes: wire.Pairs{{Name: wire.AttrDelaySeconds, Value: "900"}}})
		s.Until(s.Now()+10*time.Second, nil)
	})
	if broken != nil {
		t.Error(broken)
	}
}
