package salvage

import (
	"bytes"
	"slices"
	"strings"
	"testing"

	"sqsd/node/backup"
	"sqsd/node/codec"
	"sqsd/node/disk"
	"sqsd/node/queue"
	"sqsd/node/store"
	"sqsd/wire"
)

// copyWithout copies a store, except for the values that contain one of the texts.
func copyWithout(t *testing.T, from disk.Reader, texts ...string) disk.Store {
	var b disk.Batch
	_ = from.Scan([]byte{0}, []byte{0xff}, func(key, value []byte) bool { // memory cannot fail
		if !slices.ContainsFunc(texts, func(text string) bool { return strings.Contains(string(value), text) }) {
			b.Set(key, value)
		}
		return true
	})
	to := newStore()
	if err := to.Apply(&b); err != nil {
		t.Fatal(err)
	}
	return to
}

// continued runs a server on a copy of d, and returns its log with the unchanged state.
func continued(t *testing.T, d disk.Disk, now wire.Time, work func(*workload)) disk.Disk {
	w, log := &workload{server: &server{t: t}}, copyWithout(t, d.Log)
	w.open(singleNodeConfig(), disk.Disk{Log: log, State: copyWithout(t, d.State)}, now)
	work(w)
	return disk.Disk{Log: log, State: d.State}
}

func (w *workload) sendAll(name string, bodies ...string) {
	for _, body := range bodies {
		req := sendTo(name, body)
		if wire.IsFIFO(name) {
			req.MessageGroupID, req.MessageDeduplicationID = "g", body[:1]
		}
		do(w.t, w.r, req)
	}
}

func (w *workload) upgradeFormat() {
	for range 10 {
		w.now, w.ticks = w.now+1000, w.ticks+singleNodeConfig().Tick
		w.r.Advance()
	}
}

func wantBodies(t *testing.T, part backup.Part, want ...string) {
	t.Helper()
	var file bytes.Buffer
	if _, err := backup.Write(&file, backup.Header{}, []backup.Part{part}, backup.Options{}); err != nil {
		t.Fatal(err)
	}
	var got []string
	defined := map[string]bool{}
	_, err := backup.Read(&file, backup.Visitor{
		Queue: func(q *queue.BackupQueue) error { defined[q.Name] = true; return nil },
		Message: func(m *queue.BackupMessage) error {
			if got = append(got, m.Body); !defined[m.Queue] {
				t.Errorf("the file does not define queue %s", m.Queue)
			}
			return nil
		},
	})
	if err != nil || !slices.Equal(got, want) {
		t.Errorf("the file has %q, %v; want %q", got, err, want)
	}
}

func export(t *testing.T, copies ...Copy) backup.Part {
	t.Helper()
	e, err := Export(singleNodeConfig(), copies)
	if err != nil {
		t.Fatal(err)
	}
	return backup.Local(e.Machines(), func(error) {})
}

func withoutEntries(t *testing.T, d disk.Disk, texts ...string) Copy {
	return Copy{Log: copyWithout(t, d.Log, texts...), State: d.State}
}

// Without its first send, "second" would get the position that the delete names.
func TestExportIgnoresDeletesAfterLogGap(t *testing.T) {
	d := continued(t, saved(t), 1_000_001, func(w *workload) {
		w.sendAll("q", "first", "second")
		call := submit(w.r, &wire.ReceiveMessageRequest{QueueRef: refTo("q")})
		w.r.Advance()
		handle := call.res.Response.(*wire.ReceiveMessageResponse).Messages[0].ReceiptHandle
		do(t, w.r, &wire.DeleteMessageRequest{QueueRef: refTo("q"), ReceiptHandle: handle})
	})
	wantBodies(t, export(t, withoutEntries(t, d, "first")), "second")
}

// keepTwo deletes the messages "restored" and "deleted" from a queue that keeps them.
func (w *workload) keepTwo() {
	w.upgradeFormat()
	do(w.t, w.r, &wire.TagQueueRequest{QueueRef: refTo("q"), Tags: wire.Pairs{{Name: wire.KeepDeletedTag, Value: "1h"}}})
	w.sendAll("q", "restored", "deleted")
	w.receive("q", true)
}

func (w *workload) undeleteFirst() {
	call := submit(w.r, &wire.PeekRequest{QueueRef: refTo("q"), Deleted: true})
	w.r.Advance()
	kept := call.res.Response.(*wire.PeekResponse).Messages[0]
	ref := wire.MessageRef{Position: kept.Position, ID: kept.Message.MessageID}
	do(w.t, w.r, &wire.UndeleteRequest{QueueRef: refTo("q"), Messages: []wire.MessageRef{ref}})
}

func TestExportSalvagesUndeletesAfterLogGap(t *testing.T) {
	d := continued(t, saved(t), 1_000_001, func(w *workload) {
		w.keepTwo()
		w.sendAll("q", "unreadable")
		w.undeleteFirst()
	})
	wantBodies(t, export(t, withoutEntries(t, d, "unreadable")), "restored")
}

func TestExportSalvagesUndeletesOfForkedReplica(t *testing.T) {
	common := continued(t, saved(t), 1_000_001, (*workload).keepTwo)
	older := continued(t, common, 1_020_000, (*workload).undeleteFirst)
	newer := continued(t, common, 1_030_000, func(w *workload) { w.sendAll("q", "a", "b") })
	wantBodies(t, export(t, withoutEntries(t, newer), withoutEntries(t, older)), "restored", "a", "b")
}

func TestExportSalvagesUndeletesThatTheNewerForkNoLongerKeeps(t *testing.T) {
	common := continued(t, saved(t), 1_000_001, (*workload).keepTwo)
	older := continued(t, common, 1_020_000, (*workload).undeleteFirst)
	newer := continued(t, common, 9_000_000, func(w *workload) { w.sendAll("q", "a", "b") })
	wantBodies(t, export(t, withoutEntries(t, newer), withoutEntries(t, older)), "restored", "a", "b")
}

// The newer copy has lost its own entry at the index of "x", so only the leaders show that the logs differ there.
func TestExportSalvagesEntriesOfAnotherLeaderOfTheSameTerm(t *testing.T) {
	for _, bodies := range [][]string{{"x"}, {"x", "y"}} {
		common := saved(t)
		older := continued(t, common, 1_020_000, func(w *workload) {
			for _, body := range bodies {
				w.now++
				w.sendAll("q", body)
			}
		})

		var state disk.Store
		newer := continued(t, common, 1_030_000, func(w *workload) {
			w.sendAll("q", "truncated", "b", "c")
			w.r.Save()
			state = w.state
		})
		newer.State = state

		got := export(t, withoutEntries(t, newer, "truncated"), withoutEntries(t, older))
		wantBodies(t, got, append(bodies, "truncated", "b", "c")...)
	}
}

func TestExportRecreatesFIFOQueueAfterLogGap(t *testing.T) {
	d := continued(t, saved(t), 1_000_001, func(w *workload) {
		w.create("q.fifo")
		w.sendAll("q.fifo", "first", "second", "first", "third")
	})
	wantBodies(t, export(t, withoutEntries(t, d, wire.AttrFIFOQueue)), "first", "second", "third")
}

func TestExportFansOutPublishesAfterLogGap(t *testing.T) {
	d := continued(t, saved(t), 1_000_001, func(w *workload) {
		w.upgradeFormat()
		w.sendAll("q", "unreadable")
		c, topic := singleNodeConfig(), wire.TopicRef{Name: "news"}
		do(t, w.r, &wire.CreateTopicRequest{Name: topic.Name})
		do(t, w.r, &wire.SubscribeRequest{TopicRef: topic, Endpoint: wire.QueueARN(c.Region, c.Account, "q")})
		submit(w.r, &wire.PublishRequest{TopicRef: topic, Entries: []wire.PublishEntry{{NewMessage: wire.NewMessage{MessageBody: "copy"}}}})
		w.r.Advance()
	})
	wantBodies(t, export(t, withoutEntries(t, d, "unreadable")), "copy")
}

func TestExportFillsGapsFromOtherLogs(t *testing.T) {
	d := continued(t, saved(t), 1_000_001, func(w *workload) {
		w.sendAll("q", "first", "second")
		w.receive("q", true)
		w.sendAll("q", "third")
	})
	wantBodies(t, export(t, withoutEntries(t, d, "first"), withoutEntries(t, d, "second")), "third")
}

// Both branches have the same term, as if a node had lost its vote.
func TestExportAddsOnlyDivergedMessagesOfForkedReplica(t *testing.T) {
	common := continued(t, saved(t), 1_000_001, func(w *workload) { w.sendAll("q", "deleted") })
	older := continued(t, common, 1_000_002, func(w *workload) { w.sendAll("q", "a", "b", "c", "d") })
	newer := continued(t, common, 1_000_003, func(w *workload) {
		w.receive("q", true)
		w.sendAll("q", "e")
	})
	wantBodies(t, export(t, withoutEntries(t, common), withoutEntries(t, newer), withoutEntries(t, older)), "a", "b", "c", "d", "e")
}

func TestExportIncludesQueueWithExpiredPauseFromOlderReplica(t *testing.T) {
	common := continued(t, saved(t), 1_000_001, (*workload).upgradeFormat)
	older := continued(t, common, 1_020_000, func(w *workload) {
		w.create("paused")
		do(t, w.r, &wire.SetQueueAttributesRequest{QueueRef: refTo("paused"), Attributes: wire.Pairs{{Name: wire.AttrPaused, Value: "1s"}}})
		w.sendAll("paused", "a")
	})
	newer := continued(t, common, 1_030_000, func(w *workload) { w.sendAll("q", "b") })
	wantBodies(t, export(t, withoutEntries(t, newer), withoutEntries(t, older)), "a", "b")
}

func TestExportMergesCorruptStatesInOrder(t *testing.T) {
	_, _, log, corrupt := corruptAfter(t, func(w *workload) {
		w.create("q.fifo")
		w.sendAll("q.fifo", "first", "second", "third")
	}, func(_, value string) bool { return strings.HasSuffix(value, "second") }, func(*workload) {})
	other := Copy{Log: log, State: copyWithout(t, corrupt.Reader, "first", "third")}
	wantBodies(t, export(t, Copy{Log: log, State: corrupt}, other), "first", "second", "third")
}

// migrating returns a parent shard that has run the commands and then frozen the queue q.
func migrating(t *testing.T, commands ...wire.Request) *queue.Machine {
	config := singleNodeConfig()
	parent, err := queue.Open(store.NewState(newStore(), 0, 1), config.Machine(nil))
	if err != nil {
		t.Fatal(err)
	}
	parent.Begin(queue.Stamp{Time: 1_000_000, Limits: queue.DefaultLimits(), Format: byte(codec.NewestFormat)})
	freeze := []wire.Request{&queue.SplitCommand{Shards: 1 << 16, Migrate: true}, &queue.CopyCommand{QueueName: "q"}, &queue.FreezeCommand{}}
	for _, cmd := range append(commands, freeze...) {
		parent.Apply(cmd, false)
	}
	parent.Flush()
	return parent
}

// The store does not count its gaps, and the log goes on with a receive, which relies on the queue's indexes.
func TestExportSurvivesLossOfAnyKeyOfIngestedQueue(t *testing.T) {
	grouped := func(body string) wire.Request {
		req := sendTo("q", body)
		req.MessageGroupID = strings.ToUpper(body)
		return req
	}
	peek := &wire.ReceiveMessageRequest{QueueRef: refTo("q"), VisibilityTimeout: wire.Int(0)}
	parent := migrating(t, &wire.CreateQueueRequest{QueueName: "q"},
		sendTo("q", "first"), peek, sendTo("q", "second"), grouped("third"), grouped("fourth"))
	final, _ := parent.NextChunk("", 1<<20)
	first := &queue.IngestCommand{Number: final.Number, Since: final.Since, Until: final.Until, Keys: final.Keys}
	final.After, final.Keys = final.Until, nil
	all := []string{"first", "second", "third", "fourth"}
	for _, lost := range first.Keys {
		_, _, log, corrupt := corruptAfter(t, func(w *workload) {
			w.upgradeFormat()
			do(t, w.r, first)
		}, func(key, _ string) bool { return strings.HasSuffix(key, lost.Key) }, func(w *workload) {
			do(t, w.r, final)
			do(t, w.r, &wire.ReceiveMessageRequest{QueueRef: refTo("q"), MaxNumberOfMessages: wire.Int(10)})
		})
		want := slices.DeleteFunc(slices.Clone(all), func(body string) bool { return strings.HasSuffix(lost.Value, body) })
		wantBodies(t, export(t, Copy{Log: log, State: copyWithout(t, corrupt)}), want...)
	}
}

// The stores do not count their gaps, and each has lost another message of the first chunk.
func TestExportMergesCorruptPartsOfIngestedQueue(t *testing.T) {
	wantBodies(t, exportCorruptIngest(t, func(*workload) {}), "first", "second", "third")
}

// Dead-lettering reads the lost records. The repaired replay moves two messages, and their queue keeps them too, as it cannot be sure.
func TestExportMergesIngestedQueueWhenLostRecordsBreakReplay(t *testing.T) {
	wantBodies(t, exportCorruptIngest(t, func(w *workload) { w.receive("q", false) }), "second", "third", "first", "second", "third")
}

func exportCorruptIngest(t *testing.T, afterwards func(*workload)) backup.Part {
	const policy = `{"deadLetterTargetArn":"arn:aws:sqs:us-east-1:000000000000:another","maxReceiveCount":1}`
	parent := migrating(t, &wire.CreateQueueRequest{QueueName: "q", Attributes: wire.Pairs{{Name: wire.AttrRedrivePolicy, Value: policy}}},
		sendTo("q", "first"), sendTo("q", "second"), sendTo("q", "third"),
		&wire.ReceiveMessageRequest{QueueRef: refTo("q"), MaxNumberOfMessages: wire.Int(10), VisibilityTimeout: wire.Int(0)})
	chunk := &queue.IngestCommand{}
	ingest := func(w *workload) {
		chunk, _ = parent.NextChunk(chunk.Until, 1)
		do(t, w.r, chunk)
	}
	_, _, log, corrupt := corruptAfter(t, func(w *workload) {
		w.upgradeFormat()
		for len(chunk.Keys) == 0 || !strings.HasSuffix(chunk.Keys[0].Value, "second") {
			ingest(w)
		}
	}, func(_, value string) bool { return strings.HasSuffix(value, "first") }, func(w *workload) {
		for !chunk.Last {
			ingest(w)
		}
		afterwards(w)
	})
	a, b := Copy{Log: log, State: copyWithout(t, corrupt.Reader, "first")}, Copy{Log: log, State: copyWithout(t, corrupt.Reader, "second")}
	return export(t, a, b)
}

func TestRebuildQuarantinesMessagesRemovedDuringReplay(t *testing.T) {
	for name, remove := range map[string]func(*workload){
		"delete":       func(w *workload) { w.receive("q", true) },
		"purge":        func(w *workload) { w.try(&wire.PurgeQueueRequest{QueueRef: refTo("q")}) },
		"delete queue": func(w *workload) { w.try(&wire.DeleteQueueRequest{QueueRef: refTo("q")}) },
	} {
		t.Run(name, func(t *testing.T) {
			_, c, log, corrupt := corruptAfter(t, func(w *workload) {
				w.create("q")
				w.sendAll("q", "unreadable", "saved")
			}, func(_, value string) bool { return strings.HasSuffix(value, "unreadable") }, func(w *workload) {
				w.sendAll("q", "logged")
				remove(w)
				w.sendAll("another", "stays")
			})
			var buffer bytes.Buffer
			spool := backup.NewSpool(&buffer, &buffer)
			if _, _, err := Rebuild(c, log, corrupt, newStore(), spool); err != nil {
				t.Fatal(err)
			}
			wantBodies(t, spool, "saved", "logged")
		})
	}
}
