package queue

import (
	"fmt"
	"slices"
	"strconv"
	"testing"

	"pgregory.net/rapid"

	"sqsd/node/codec"
	"sqsd/node/queue/internal/keys"
	"sqsd/wire"
)

const shortRetention = 60 * second

// restore imports a few messages. Most continue the send order of the previous ones.
func (w *twoShards) restore(t *rapid.T) {
	name := w.ref(t).Name
	if w.machines[0].place(name) == Frozen {
		t.Skip("the queue is frozen")
	}
	if _, exists := w.machines[w.home(name)].names.Get(name); !exists {
		t.Skip("no queue")
	}
	cmd := &AcceptCommand{From: uint32(ImportRoute(uint32(w.entry))), To: w.home(name)}
	sent := max(1, w.clock-wire.Time(rapid.IntRange(0, 58).Draw(t, "age"))*second)
	for range rapid.IntRange(1, 4).Draw(t, "messages") {
		w.sent++
		sent += rapid.SampledFrom([]wire.Time{0, 1, 900, 9000}).Draw(t, "gap")
		a := BackupMessage{Queue: name, ID: newUUID(0, uint64(w.sent)).String(), Sent: sent, Body: strconv.Itoa(w.sent)}
		if wire.IsFIFO(name) {
			a.Group, a.DeduplicationID = "g", a.Body
		}
		if rapid.IntRange(0, 3).Draw(t, "received") == 0 {
			a.Receives, a.FirstReceived = 1, sent
		}
		move, err := a.Transfer()
		if err != nil {
			t.Fatal(err)
		}
		cmd.Transfers, w.places[a.Body] = append(cmd.Transfers, move), 1
	}
	w.apply(t, cmd.To, cmd)
}

// sendTimes returns the send time of each message in a queue, by body.
func sendTimes(m *Machine, name string) map[string]wire.Time {
	all := map[string]wire.Time{}
	q, _ := m.names.Get(name)
	m.eachMessage(q, 0, func(_ *stored, r *message) bool {
		all[r.body] = r.sent
		return true
	})
	return all
}

// The queue's dead letters return, because their target does not exist.
func TestImportedMessagesExpireOnTime(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		name := rapid.SampledFrom([]string{"a", "a.fifo"}).Draw(t, "name")
		w := openTwoShards(t, name)
		w.clock = 2 * shortRetention
		create := func(name string, attributes wire.Pairs) {
			attributes = wire.MergeAttributes(wire.DefaultAttributes(wire.IsFIFO(name)), attributes)
			if err := w.apply(t, w.home(name), &wire.CreateQueueRequest{QueueName: name, Attributes: attributes}).Err; err != nil {
				t.Fatal(err)
			}
		}
		create(name, wire.Pairs{
			{Name: wire.AttrMessageRetentionPeriod, Value: "60"}, {Name: wire.AttrRedrivePolicy, Value: redriveTo("far-"+name, 1)},
		})
		advance := func(t *rapid.T) {
			before := sendTimes(w.machines[0], name)
			w.clock += wire.Time(rapid.IntRange(0, 20_000).Draw(t, "ms"))
			for more := true; more; more = len(w.machines[0].behind) > 0 { // expiry proceeds in steps
				w.apply(t, 0, &TickCommand{})
			}
			after := sendTimes(w.machines[0], name)
			for body, sent := range before {
				if _, isStored := after[body]; isStored != (w.clock < sent+shortRetention) {
					t.Fatalf("message %s is %d ms old, and stored: %t", body, w.clock-sent, isStored)
				}
			}
		}
		t.Repeat(map[string]func(*rapid.T){
			"restore": w.restore, "send": w.send, "receive": w.receive, "delete": w.deleteMessage, "advance": advance, "restart": w.restart,
			"pack": w.pack, "accept": w.accept, "settle": w.settle, "upgrade": w.upgrade,
		})
		for range 4 {
			advance(t)
		}
	})
}

func TestImportInSendOrderStoresNoIndex(t *testing.T) {
	for format, want := range map[codec.Format]string{codec.FormatSortedImports - 1: "aaammmvvv", codec.FormatSortedImports: "mmm"} {
		t.Run(fmt.Sprint("format ", format), func(t *testing.T) {
			store := newMemoryStore()
			m, err := Open(store, Config{})
			if err != nil {
				t.Fatal(err)
			}
			cmd := &AcceptCommand{From: uint32(ImportRoute(0))}
			for _, sent := range []wire.Time{1, 2, 2} {
				move, _ := (&BackupMessage{Queue: "q", ID: goldenID.String(), Sent: sent, Body: "x"}).Transfer()
				cmd.Transfers = append(cmd.Transfers, move)
			}
			m.Begin(Stamp{Time: 1000, Limits: DefaultLimits(), Format: byte(format)})
			m.Apply(&wire.CreateQueueRequest{QueueName: "q"}, true)
			m.Apply(cmd, true)
			m.Flush()
			var classes []byte
			isOfShard := func(key string) bool { return keys.KeyspaceOf([]byte(key)) == keys.ShardKeyspace }
			for _, key := range slices.DeleteFunc(keysOf(store), isOfShard) {
				classes = append(classes, keys.ClassOf([]byte(key)))
			}
			if string(classes) != want {
				t.Errorf("the queue has keys of the classes %q, want %q", classes, want)
			}
		})
	}
}
