package salvage

import (
	"encoding/json"
	"errors"
	"os"
	"slices"
	"testing"

	"sqsd/node/disk"
)

// Up to format 6, a shard skips an entry while too much work is due, and its leader proposes the commands again. No server writes such
// logs any more. Release 0.8.0 has recorded these ones in that format, with a limit of one due message per entry.

// recorded returns a recorded log, and a checkpoint with some unreadable keys.
func recorded(t *testing.T, name string) (log disk.Store, corrupt *lossyStore) {
	var file struct{ Log, State, Lost [][2][]byte }
	data, err := os.ReadFile("testdata/format6/" + name + ".json")
	if err := errors.Join(err, json.Unmarshal(data, &file)); err != nil {
		t.Fatal(err)
	}

	storeOf := func(pairs [][2][]byte) disk.Store {
		var b disk.Batch
		for _, p := range pairs {
			b.Set(p[0], p[1])
		}
		s := newStore()
		if err := s.Apply(&b); err != nil {
			t.Fatal(err)
		}
		return s
	}

	corrupt = &lossyStore{Reader: storeOf(slices.Concat(file.State, file.Lost)), lost: map[string]bool{}}
	for _, p := range file.Lost {
		corrupt.lost[string(p[0])] = true
	}
	return storeOf(file.Log), corrupt
}

// repairRecorded repairs recorded data, and returns the sorted bodies in a queue once all its timers are due.
func repairRecorded(t *testing.T, name, queue string) []string {
	log, corrupt := recorded(t, name)
	c, repaired := singleNodeConfig(), newStore()
	if _, _, err := Rebuild(c, log, corrupt, repaired, discard{}); err != nil {
		t.Fatal(err)
	}

	w := &workload{server: &server{t: t}}
	w.open(c, disk.Disk{Log: log, State: repaired}, 50_000_000)
	return slices.Sorted(slices.Values(w.receive(queue, true)))
}

// Three messages were in flight when their queue got a delay. They lose their in-flight records and become delayed again, so the replay of
// the fourth send has more timers due than the original run.
func TestRepairWithExtraDueTimers(t *testing.T) {
	if got := repairRecorded(t, "lost-receives", "order.fifo"); !slices.Equal(got, []string{"m0", "m1", "m2", "m3"}) {
		t.Errorf("received %q", got)
	}
}

// Three delays expired at once, so the entry of the fourth send was skipped, and the send was proposed again.
func TestRepairAppliesReproposalOnce(t *testing.T) {
	if got := repairRecorded(t, "skipped-entry", "plain"); !slices.Equal(got, []string{"m0", "m1", "m2", "m3"}) {
		t.Errorf("received %q", got)
	}
}

// The server stopped before it proposed the skipped send "abandoned" again. It then stored "kept" and "deleted", and deleted the latter.
// The replay executes the first send, so "kept" gets the ordinal of "deleted".
func TestRedoDeleteAfterAbandonedEntry(t *testing.T) {
	if got := repairRecorded(t, "abandoned-entry", "plain"); !slices.Contains(got, "kept") || !slices.Contains(got, "abandoned") {
		t.Errorf("received %q, want the undeleted and the abandoned message among them", got)
	}
}

// After its retention period was shortened, the queue needs three steps to expire its messages, and the log has only the first.
func TestExportDoesNotRunExpiryBeyondLoggedSteps(t *testing.T) {
	log, corrupt := recorded(t, "unfinished-expiry")
	wantBodies(t, export(t, Copy{Log: log, State: corrupt}), "first", "second", "third")
}
