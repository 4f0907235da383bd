package queue

import (
	"slices"
	"strconv"
	"testing"

	"pgregory.net/rapid"

	"sqsd/wire"
)

// TestMoveTaskPreservesGroupOrder checks that a moved message never overtakes an earlier one of its group (G5). The target queue is on
// another shard and is repeatedly deleted and recreated, consumers receive from the source, and commands between the shards are lost,
// duplicated and delayed.
func TestMoveTaskPreservesGroupOrder(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		const from, to = "a.fifo", "far-a.fifo"
		w := openTwoShards(t, from)
		w.formats = [2]byte{2, 2}
		create := func(name string) func(*rapid.T) {
			return func(t *rapid.T) {
				attributes := wire.DefaultAttributes(true)
				w.apply(t, scriptShard(name), &wire.CreateQueueRequest{QueueName: name, Attributes: attributes})
			}
		}
		create(from)(t)
		source := wire.QueueARN(pairRegion, pairAccount, from)
		handle := ""
		t.Repeat(map[string]func(*rapid.T){
			"": func(t *rapid.T) {
				isInOrder := func(where string, there, here map[string][]int) {
					for group := range here {
						if !slices.IsSorted(slices.Concat(there[group], here[group])) {
							t.Fatalf("%s messages %v of group %s have moved, and %v have not", where, there[group], group, here[group])
						}
					}
				}
				isInOrder("in the queues", w.numbers(t, to), w.numbers(t, from))
				backUp := w.backUp(t)
				isInOrder("in a backup", backUp[to], backUp[from])
			},
			"send":       w.send,
			"send more":  w.send,
			"receive":    w.receive,
			"delete":     w.deleteMessage,
			"create":     create(to),
			"create too": create(to),
			"gone": func(t *rapid.T) {
				w.apply(t, 1, &wire.DeleteQueueRequest{QueueRef: wire.QueueRef{Name: to}})
			},
			"task": func(t *rapid.T) {
				req := &wire.StartMessageMoveTaskRequest{
					SourceARN: source, Source: from, DestinationARN: wire.QueueARN(pairRegion, pairAccount, to), Destination: to,
				}
				if got, ok := w.apply(t, 0, req).Response.(*wire.StartMessageMoveTaskResponse); ok {
					handle = got.TaskHandle
				}
			},
			"cancel": func(t *rapid.T) {
				req := &wire.CancelMessageMoveTaskRequest{Source: from}
				req.Task, _ = wire.ParseTaskHandle(handle)
				w.apply(t, 0, req)
			},
			"advance":      w.advance,
			"advance more": w.advance,
			"restart":      w.restart,
			"pack":         w.pack,
			"accept":       w.accept,
			"accept too":   w.accept,
			"settle":       w.settle,
			"settle too":   w.settle,
		})
	})
}

// backUp returns the message numbers in a backup, in order, by queue and group.
func (w *twoShards) backUp(t *rapid.T) map[string]map[string][]int {
	queues := map[string]map[string][]int{}
	add := func(a *BackupMessage) bool {
		if queues[a.Queue] == nil {
			queues[a.Queue] = map[string][]int{}
		}
		n, _ := strconv.Atoi(a.Body)
		queues[a.Queue][a.Group] = append(queues[a.Queue][a.Group], n)
		return true
	}
	backup, err := NewBackup(w.machines[:])
	if err != nil {
		t.Fatal(err)
	}
	for _, m := range w.machines {
		m.BackupQueues(func(q BackupQueue) { backup.Queue(m, q.Name, add) })
	}
	backup.InTransfer(func(a *BackupMessage) { add(a) })
	return queues
}

// numbers returns the message numbers in a queue, in order, by group.
func (w *twoShards) numbers(t *rapid.T, name string) map[string][]int {
	groups := map[string][]int{}
	m := w.machines[scriptShard(name)]
	if q, ok := m.names.Get(name); ok {
		m.eachStored(q, 0, q.next, func(s stored) bool {
			n, _ := strconv.Atoi(m.readMessage(q, s.ordinal).body)
			groups[s.group] = append(groups[s.group], n)
			return true
		})
	}
	if m.Err() != nil {
		t.Fatal(m.Err())
	}
	return groups
}
