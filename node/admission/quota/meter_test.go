package quota

import (
	"context"
	"fmt"
	"reflect"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/go-json-experiment/json"

	"sqsd/node/queue"
	"sqsd/node/task/goroutine"
	"sqsd/wire"
)

// cluster is a [Source] with one shard.
type cluster struct {
	mu                     sync.Mutex
	users                  queue.Users
	report                 Report
	isDown                 bool
	measurements, catalogs int
}

func (c *cluster) set(name, deadLetterQueue string, bytes, limit uint64) {
	c.mu.Lock()
	defer c.mu.Unlock()
	r := &c.report
	i := slices.IndexFunc(r.Catalog, func(e Entry) bool { return e.Key == name })
	if i < 0 {
		i, r.Catalog, r.Bytes = len(r.Catalog), append(r.Catalog, Entry{}), append(r.Bytes, 0)
	}
	r.Catalog[i], r.Bytes[i] = Entry{Key: name, DeadLetterQueue: deadLetterQueue, Limit: limit}, bytes
}

func (c *cluster) reports(_ context.Context, known []uint64) ([]Report, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.isDown {
		return nil, context.DeadlineExceeded
	}
	r := c.report
	r.Catalog, r.Bytes = slices.Clone(r.Catalog), slices.Clone(r.Bytes)
	if r.OmitKnown(known); r.Catalog != nil {
		c.catalogs++
	}
	c.measurements++
	return []Report{r}, nil
}

func (c *cluster) counts() (measurements, catalogs int) {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.measurements, c.catalogs
}

// withMeter runs a test on a fake clock.
func withMeter(t *testing.T, quotas []Quota, test func(*testing.T, *cluster, *Meter)) {
	synctest.Test(t, func(t *testing.T) {
		document, _ := json.Marshal(Document{quotas})
		c := &cluster{users: queue.Users{Version: 1, Document: string(document)}}
		m := NewMeter(goroutine.Runtime{}, Source{Users: func() queue.Users { return c.users }, Reports: c.reports})
		go m.Run(t.Context())
		test(t, c, m)
	})
}

const lag = 2 * time.Second

func TestIdleMeterWithoutQuotasMeasuresNothing(t *testing.T) {
	withMeter(t, nil, func(t *testing.T, c *cluster, m *Meter) {
		c.set("failed", "", 5, 0)
		m.SizeOf("failed")
		time.Sleep(linger + lag)
		before, _ := c.counts()
		time.Sleep(time.Hour)
		if after, _ := c.counts(); before == 0 || after != before || m.SizeOf("failed").Bytes != 0 {
			t.Errorf("%d measurements, then %d; the stale size must be forgotten", before, after)
		}
	})
}

func TestFullDeadLetterQueueStaysMeasured(t *testing.T) {
	withMeter(t, nil, func(t *testing.T, c *cluster, m *Meter) {
		c.set("jobs", "failed", 0, 0)
		c.set("failed", "", 5, 5)
		m.SizeOf("failed")
		time.Sleep(time.Hour)
		if !m.SizeOf("failed").IsFull() {
			t.Error("a rare send would pass the limit")
		}
	})
}

func TestUnchangedCatalogIsSentOnce(t *testing.T) {
	withMeter(t, []Quota{{Prefix: "a", MaxBytes: 100}}, func(t *testing.T, c *cluster, m *Meter) {
		for bytes := range uint64(5) {
			c.set("a1", "", bytes, 0)
			time.Sleep(lag)
		}
		if _, catalogs := c.counts(); catalogs != 1 || m.Totals()[0].Bytes != 4 {
			t.Errorf("%d catalogs were sent, and the totals are %+v", catalogs, m.Totals())
		}
	})
}

func TestCreationsBetweenMeasurementsCount(t *testing.T) {
	withMeter(t, []Quota{{Prefix: "a", MaxQueues: 3}}, func(t *testing.T, c *cluster, m *Meter) {
		c.set("a0", "", 0, 0)
		time.Sleep(lag + time.Millisecond)
		m.wanted.Store(true) // so that no creation starts a measurement
		var admitted []string
		for _, name := range []string{"a1", "a1", "a2", "a3", "a2", "b"} {
			if m.AdmitCreation(wire.Queue(name)) == nil {
				admitted = append(admitted, name)
			}
		}
		if want := []string{"a1", "a1", "a2", "a2", "b"}; !slices.Equal(admitted, want) {
			t.Errorf("admitted %v, want %v", admitted, want)
		}
	})
}

func TestSilentShardCountsForAMinute(t *testing.T) {
	withMeter(t, []Quota{{Prefix: "a", MaxBytes: 5}}, func(t *testing.T, c *cluster, m *Meter) {
		c.set("a1", "", 5, 0)
		time.Sleep(lag)
		c.mu.Lock()
		c.isDown = true
		c.mu.Unlock()
		time.Sleep(keepFor - lag)
		early := m.AdmitSend(wire.Queue("a2"), 0)
		time.Sleep(2 * lag)
		if late := m.AdmitSend(wire.Queue("a2"), 0); early == nil || late != nil {
			t.Errorf("a send got %v, and later %v", early, late)
		}
	})
}

func TestTotals(t *testing.T) {
	parent := Report{
		Catalog: []Entry{
			{Key: "a-1", DeadLetterQueue: "dead"}, {Key: "a-2", DeadLetterQueue: "dead"}, {Key: "~a-topic"}, {Key: "b", DeadLetterQueue: "a-2"},
		},
		Bytes: []uint64{1, 10, 0, 1000},
	}
	child := Report{Catalog: []Entry{{Key: "a-2", DeadLetterQueue: "dead"}, {Key: "dead"}}, Bytes: []uint64{4, 100}} // it is copying a-2
	got := newUsage([]Quota{{Prefix: ""}, {Prefix: "a-"}, {Prefix: "a-1"}, {Prefix: "c"}}, history{{Report: parent}, {Report: child}}).totals
	want := []Total{
		{Quota{Prefix: ""}, 1111, 0, 5, "b", 1000}, {Quota{Prefix: "a-"}, 111, 0, 3, "dead", 100}, {Quota{Prefix: "a-1"}, 101, 0, 1, "dead", 100},
		{Quota: Quota{Prefix: "c"}},
	}
	if !reflect.DeepEqual(got, want) {
		t.Errorf("got %+v, want %+v", got, want)
	}
}

func TestParsePrefix(t *testing.T) {
	for pattern, want := range map[string]string{"shop-*": "shop-", "shop-": "shop-", " a_B ": "a_B", "*": "", "jobs.fifo": "jobs.fifo"} {
		if got, err := ParsePrefix(pattern); err != nil || got != want {
			t.Errorf("%q gives %q, %v", pattern, got, err)
		}
	}
	for _, pattern := range []string{"", " ", "shop-policy.json", "*-shop", "a**", "arn:aws:sqs:*:*:shop-*"} {
		if got, err := ParsePrefix(pattern); err == nil {
			t.Errorf("%q gives %q", pattern, got)
		}
	}
}

const storedDocument = `{"users":[{"name":"shop"}],"quotas":[{"prefix":"shop-","maxBytes":1024,"maxQueues":3}]}`

func TestStoredDocumentIsStable(t *testing.T) {
	if got, want := read(storedDocument), []Quota{{"shop-", 1024, 3}}; !slices.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
}

func FuzzDocument(f *testing.F) {
	f.Add(storedDocument, "shop-jobs")
	f.Fuzz(func(t *testing.T, document, name string) {
		u := newUsage(read(document), history{{Report: Report{Catalog: []Entry{{Key: name}}, Bytes: []uint64{1}}}})
		for _, total := range u.totals {
			if total.Queues > 1 || total.Bytes > 1 {
				t.Errorf("one queue of one byte adds up to %+v", total)
			}
		}
	})
}

func BenchmarkMeasure10000Queues(b *testing.B) {
	var r Report
	var quotas []Quota
	for team := range 100 {
		quotas = append(quotas, Quota{Prefix: fmt.Sprintf("team%d-", team), MaxBytes: 1 << 30})
		for i := range 100 {
			r.Catalog, r.Bytes = append(r.Catalog, Entry{Key: fmt.Sprintf("team%d-%d", team, i)}), append(r.Bytes, 1)
		}
	}
	for b.Loop() {
		r.OmitKnown(nil)
		newUsage(quotas, history{{Report: r}})
	}
}

// Otherwise an idle meter would forget the queue, and a topic that is rarely used would fill it without bound.
func TestQueueAtTwiceItsLimitKeepsTheMeterRunning(t *testing.T) {
	for bytes, want := range map[uint64]bool{199: false, 200: true} {
		report := Report{Catalog: []Entry{{Key: "mail", Limit: 100}}, Bytes: []uint64{bytes}}
		if got := newUsage(nil, history{{Report: report}}).mayReject(); got != want {
			t.Errorf("with %d bytes: mayReject = %t, want %t", bytes, got, want)
		}
	}
}
