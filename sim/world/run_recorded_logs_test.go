package world

import (
	"bytes"
	"flag"
	"fmt"
	"maps"
	"math"
	"os"
	"path/filepath"
	"slices"
	"testing"

	"go.etcd.io/raft/v3/raftpb"

	"sqsd/node/codec"
	"sqsd/node/queue/recorded"
	"sqsd/node/store"
	"sqsd/node/topology"
	"sqsd/sim/internal/engine"
	"sqsd/sim/internal/event"
)

var recordLogs = flag.String("record-logs", "", "write recorded logs of the newest format to this `directory`")

// TestRecordLogs records the logs that pin a format when it is released; see TestRecordedLogs in node/queue/recorded. It keeps each log up
// to the last entry that does something new. Without -record-logs it records one seed, so that it still works at the next release.
func TestRecordLogs(t *testing.T) {
	skipIfShort(t)
	dir, seeds := *recordLogs, uint64(20)
	if dir == "" {
		dir, seeds = t.TempDir(), 1
	}

	known := map[string]bool{}
	for seed := uint64(1); seed <= seeds; seed++ {
		plan := NewPlan(seed, []Profile{Default, Moves}[seed%2])
		plan.cluster.old = nil
		for _, log := range committedLogs(t, plan) {
			if log.Entries = novelPrefix(t, log, known); len(log.Entries) > 0 {
				writeLog(t, log, filepath.Join(dir, fmt.Sprintf("format-%d-seed-%d-shard-%d.gz", codec.NewestFormat, seed, log.Shard)))
			}
		}
	}
	if !known["SendMessage"] {
		t.Errorf("no log has a successful send; they reach only %v", slices.Sorted(maps.Keys(known)))
	}
}

// committedLogs runs a plan, which must pass, and returns the log of each shard up to its first recovery.
func committedLogs(t *testing.T, plan Plan) (logs []*recorded.Log) {
	defer engine.SeedRaft(plan.environment())()
	w := newWorld(plan, Options{})
	byShard := map[topology.ShardID]*recorded.Log{}
	last := map[topology.ShardID]uint64{} // the index of the latest recorded entry, or ended
	const ended = math.MaxUint64

	w.on.Recovering.Subscribe(func(r event.Replica) { last[r.Shard] = ended })
	w.on.Applying.Subscribe(func(e event.Entry) {
		if e.Index <= last[e.Shard] {
			return
		}
		if byShard[e.Shard] == nil {
			byShard[e.Shard] = &recorded.Log{Account: account, Region: region, Shard: e.Shard, Shards: plan.cluster.first()}
			logs = append(logs, byShard[e.Shard])
		}

		last[e.Shard] = ended // unless the entry is readable
		disk := w.machine(e.Machine).disk.Log.Visible
		_ = store.ScanReadable(disk, e.Shard, e.Index, e.Index+1, codec.NextFormat, func(entry *raftpb.Entry) bool {
			if format := store.EntryFormat(entry); format <= codec.NewestFormat {
				last[e.Shard] = e.Index
				if format != 0 {
					byShard[e.Shard].Entries = append(byShard[e.Shard].Entries, slices.Clone(entry.GetData()))
				}
			}
			return false
		})
	})

	violation := w.run()
	for _, p := range w.processes {
		p.close()
	}
	if violation = w.report(violation).Violation; violation != nil {
		t.Fatalf("seed %d: %v", plan.Seed, violation)
	}
	return logs
}

// novelPrefix returns a log's entries up to the last one that reaches something unknown, and adds what they reach to known.
func novelPrefix(t *testing.T, log *recorded.Log, known map[string]bool) (prefix [][]byte) {
	const maxBytes = 32 << 10 // of the prefix, before compression

	replay, size := log.Replay(), 0
	for i, entry := range log.Entries {
		if size += len(entry); size > maxBytes {
			break
		}
		if _, err := replay.Apply(entry); err != nil {
			t.Fatal(err)
		}

		before := len(known)
		maps.Copy(known, replay.Reached)
		if len(known) > before {
			prefix = log.Entries[:i+1]
		}
	}
	return prefix
}

func writeLog(t *testing.T, log *recorded.Log, path string) {
	var file bytes.Buffer
	if err := log.Write(&file); err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(path, file.Bytes(), 0o644); err != nil {
		t.Fatal(err)
	}
}
