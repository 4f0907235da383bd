package queue

import (
	"fmt"
	"reflect"
	"slices"
	"testing"

	"sqsd/node/codec"
	"sqsd/node/queue/internal/keys"
	"sqsd/wire"
)

func tenant(i int) string { return fmt.Sprintf("tenant-%06d", i) }

// withQueues returns a machine with n empty queues.
func withQueues(t testing.TB, n int, config Config) (*Machine, *memoryStore) {
	t.Helper()
	store := newMemoryStore()
	m, err := Open(store, config)
	if err != nil {
		t.Fatal(err)
	}
	for i := range n {
		if res := applyRound(m, 1000, &wire.CreateQueueRequest{QueueName: tenant(i)}); res.Err != nil {
			t.Fatal(res.Err)
		}
	}
	return m, store
}

func redirectTo(source, deadLetterQueue string) wire.Request {
	return &wire.SetQueueAttributesRequest{
		QueueRef: wire.QueueRef{Name: source}, Attributes: wire.Pairs{{Name: wire.AttrRedrivePolicy, Value: redriveTo(deadLetterQueue, 1)}},
	}
}

func TestSourceIndexTracksPolicies(t *testing.T) {
	m, _ := withQueues(t, 6, Config{})
	for i := range 6 {
		applyRound(m, 1000, redirectTo(tenant(i), "dead"))
	}
	applyRound(m, 1000, redirectTo(tenant(1), "dead-too"), redirectTo(tenant(2), "dea"),
		&wire.DeleteQueueRequest{QueueRef: wire.QueueRef{Name: tenant(4)}})
	var pages [][]string
	for req := (&wire.ListDeadLetterSourceQueuesRequest{QueueRef: wire.QueueRef{Name: "dead"}, MaxResults: wire.Int(2)}); ; {
		page := m.Read(req).Response.(*wire.ListDeadLetterSourceQueuesResponse)
		if pages, req.After = append(pages, page.QueueURLs), page.NextToken; req.After == "" {
			break
		}
	}
	if want := [][]string{{tenant(0), tenant(3)}, {tenant(5)}}; !reflect.DeepEqual(pages, want) {
		t.Errorf("pages %v, want %v", pages, want)
	}
}

func TestTotalIncludesUnflushedCommands(t *testing.T) {
	m, _ := withQueues(t, 2, Config{})
	m.Begin(Stamp{Time: 1000, Limits: DefaultLimits()})
	m.Apply(&wire.SendMessageRequest{QueueRef: wire.QueueRef{Name: tenant(0)}, NewMessage: wire.NewMessage{MessageBody: "one"}}, false)
	for _, when := range []string{"before", "after"} {
		if sum, _ := m.Total(); sum.Visible != 1 || sum.Sent != 1 {
			t.Errorf("%s the flush: %+v", when, sum)
		}
		m.Flush()
	}
}

func TestSplitCostIsLinear(t *testing.T) {
	const queues = 500
	hashed := 0
	m, _ := withQueues(t, queues, Config{ShardOf: func(string) uint32 { return 0 }, NextShard: func(name string, _ uint32) uint32 {
		hashed++
		return 1 + uint32(name[len(name)-1]%2)
	}})
	apply := func(cmd wire.Request) {
		m.Begin(Stamp{Time: 1000, Limits: DefaultLimits(), Format: byte(codec.Format3)})
		m.Apply(cmd, false)
		m.Flush()
	}
	apply(&SplitCommand{Shards: 2, Migrate: true})
	for _, name := m.PendingMigrations(); name != ""; _, name = m.PendingMigrations() {
		apply(&CopyCommand{QueueName: name})
		apply(&FreezeCommand{})
		apply(&CutoverCommand{Number: m.split.migration})
	}
	if _, left := m.Total(); left != queues/2 || m.SplitDone() != 2 || hashed > 5*queues {
		t.Errorf("%d of %d queues are left after %d hashes; the split is done up to %d shards", left, queues, hashed, m.SplitDone())
	}
}

func TestBackupDoesNotLoadEmptyQueues(t *testing.T) {
	var reads []int
	for _, n := range []int{10, 1000} {
		_, store := withQueues(t, n, Config{})
		store.gets, store.scans = 0, 0
		m, err := OpenForBackup(store, Config{})
		if err != nil {
			t.Fatal(err)
		}
		if queues, _ := backUp(t, m); len(queues) != n || len(m.queues) > 0 {
			t.Errorf("%d of %d queues are in the backup, and %d in memory", len(queues), n, len(m.queues))
		}
		reads = append(reads, store.gets+store.scans)
	}
	if reads[0] != reads[1] {
		t.Errorf("reads of the store for 10 and 1,000 queues: %v", reads)
	}
}

func TestBackupOnDemandMatchesFullLoad(t *testing.T) {
	loaded, store := filled(t)
	onDemand, err := OpenForBackup(store, loaded.config)
	if err != nil {
		t.Fatal(err)
	}
	contents := func(m *Machine) []any {
		queues, messages := backUp(t, m)
		all := []any{m.Summary(), queues, messages}
		for _, q := range queues {
			new(Backup).Sends(m, q.Name, func(s *BackupSend) bool {
				all = append(all, *s)
				return true
			})
		}
		return all
	}
	if got, want := contents(onDemand), contents(loaded); !reflect.DeepEqual(got, want) {
		t.Errorf("got  %+v\nwant %+v", got, want)
	}
}

func TestBackupFailsOnMissingCounters(t *testing.T) {
	_, store := withQueues(t, 3, Config{})
	stored := keysOf(store)
	store.values.Delete(stored[slices.IndexFunc(stored, func(key string) bool { return key[8] == keys.Counts })])
	m, err := OpenForBackup(store, Config{})
	if err != nil {
		t.Fatal(err)
	}
	if new(Backup).Queue(m, tenant(0), nil); m.Err() == nil {
		t.Error("the backup treated the queue as empty, want an error")
	}
}

// BenchmarkManyQueues measures queries whose cost must not depend on the number of queues, and a backup, whose cost must be linear.
func BenchmarkManyQueues(b *testing.B) {
	for _, n := range []int{1000, 100_000} {
		m, store := withQueues(b, n, Config{})
		applyRound(m, 1000, redirectTo(tenant(n-1), "dead"))
		run := func(name string, f func()) {
			b.Run(fmt.Sprintf("%s/%d", name, n), func(b *testing.B) {
				b.ReportAllocs()
				for b.Loop() {
					f()
				}
			})
		}
		run("total", func() { m.Total() })
		run("move-tasks", func() { m.MoveTasks() })
		run("page", func() { m.Read(&wire.ListQueuesRequest{After: tenant(n / 2), MaxResults: wire.Int(100)}) })
		run("sources", func() { m.Read(&wire.ListDeadLetterSourceQueuesRequest{QueueRef: wire.QueueRef{Name: "dead"}}) })
		run("backup", func() {
			view, _ := OpenForBackup(store, Config{})
			backup, _ := NewBackup([]*Machine{view})
			view.BackupQueues(func(q BackupQueue) { backup.Queue(view, q.Name, nil) })
		})
	}
}
