package clients

import (
	"context"
	"errors"
	"fmt"
	"io"
	"math"
	"net/http/httptest"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/go-json-experiment/json"
	"github.com/prometheus/client_golang/prometheus"

	"sqsd/node/topology"
	"sqsd/wire"
	"sqsd/wire/httpapi"
)

type allowAll struct{}

func (allowAll) PermitClients(context.Context, *wire.Caller, wire.Resource) *wire.Error { return nil }
func (allowAll) Restricts(*wire.Caller) bool                                            { return false }

func (allowAll) FilterClients(context.Context, *wire.Caller, map[wire.Resource]bool) *wire.Error {
	return nil
}

// peers are the tables of nodes 2, 3 and so on. A nil table stands for a node whose request fails.
type peers []*Table

func (peers) Reaches(topology.NodeID) bool { return true }

func (p peers) Request(_ context.Context, id topology.NodeID, path string, _ io.Reader) (io.ReadCloser, error) {
	if p[id-2] == nil {
		return nil, errors.New("connection reset")
	}
	w := httptest.NewRecorder()
	p[id-2].ServeHTTP(w, httptest.NewRequest("GET", path, nil))
	return io.NopCloser(w.Body), nil
}

func (p peers) ids() (ids []topology.NodeID) {
	for i := range p {
		ids = append(ids, topology.NodeID(i+2))
	}
	return ids
}

func list(t *testing.T, req httpapi.ClientsRequest, own *Table, others ...*Table) *Report {
	t.Helper()
	report, err := NewLister(own, allowAll{}, peers(others), peers(others).ids).List(t.Context(), &req)
	if err != nil {
		t.Fatal(err)
	}
	return report
}

var jobs = httpapi.ClientsRequest{Queue: "jobs"}

func call(user, queue string) Call {
	return Call{user, key{resource: wire.Queue(queue), address: "10.0.0.1"}}
}

func smallTable() *Table {
	table := NewTable()
	table.capacity = 64
	return table
}

// advance moves the clock of a synctest bubble.
func advance(d time.Duration) { <-time.After(d) }

func wantSummary(t *testing.T, r *Report, want string) {
	t.Helper()
	if got := r.Summary(func(d time.Duration) string { return d.Round(time.Second).String() }); !strings.HasPrefix(got, want) {
		t.Errorf("the summary is %q, want %q", got, want)
	}
}

func TestClientIsSummedOverNodes(t *testing.T) {
	a, b := NewTable(), NewTable()
	a.Record(call("shop", "jobs"), "SendMessageBatch", nil)
	b.Record(call("shop", "jobs"), "SendMessage", wire.Errorf(wire.AccessDenied, "no"))
	b.Record(call("shop", "jobs2"), "SendMessage", nil)
	b.BeginPoll(call("shop", "jobs"))
	b.BeginPoll(call("shop", "jobs")).End()
	got := list(t, jobs, a, b).Clients
	if len(got) != 1 {
		t.Fatalf("got %+v, want one client", got)
	}
	if c := got[0]; c.Requests != 2 || c.Errors != 1 || c.LastError != "AccessDenied" || c.Waiting != 1 || c.Role() != "both" {
		t.Errorf("got %+v", c)
	}
}

func TestRateFollowsTheClient(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		table := NewTable()
		for i := 1; i <= 1000; i++ {
			table.Record(call("shop", "jobs"), "SendMessage", nil)
			advance(100 * time.Millisecond)
			if rate := list(t, jobs, table).Clients[0].Rate; i >= 10 && math.Abs(rate-10) > 0.5 {
				t.Fatalf("the rate is %.1f after %d requests, want 10", rate, i)
			}
		}
		advance(2 * rateWindow)
		if rate := list(t, jobs, table).Clients[0].Rate; rate != 0 {
			t.Errorf("an idle client has the rate %.1f", rate)
		}
	})
}

func TestAbandonedQueueDiffersFromRestartedNode(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		table := NewTable()
		advance(time.Minute)
		table.Record(call("mail", "jobs"), receive, nil)
		advance(time.Hour)
		table.Record(call("other", "jobs"), receive, wire.Errorf(wire.AccessDenied, "no"))
		wantSummary(t, list(t, jobs, table), "The last poll was 1h0m0s ago.")
		restarted := NewTable()
		advance(time.Minute)
		wantSummary(t, list(t, jobs, table, restarted), "Nobody has polled this queue for at least 1m0s")
	})
}

func TestEvictionDoesNotMakeAQueueLookAbandoned(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		table := smallTable()
		advance(time.Hour)
		table.Record(call("shop", "jobs"), receive, nil)
		advance(time.Second)
		for i := range 100 {
			table.Record(call("shop", fmt.Sprint("tmp-", i)), "CreateQueue", nil)
		}
		wantSummary(t, list(t, jobs, table), "Nobody has polled this queue for at least 1s")
	})
}

func TestFloodEvictsOnlyItsOwnEntries(t *testing.T) {
	for flooder, others := range map[string]int{"shop": 24, Anonymous: 64} {
		table := smallTable()
		for i := range others {
			table.Record(call("mail", fmt.Sprint("mail-", i)), "SendMessage", nil)
		}
		var flooding sync.WaitGroup
		for worker := range 4 {
			flooding.Go(func() {
				for i := range 1000 {
					table.Record(call(flooder, fmt.Sprint("shop-", worker, "-", i)), "CreateQueue", nil)
				}
			})
		}
		flooding.Wait()
		if kept := list(t, httpapi.ClientsRequest{Prefix: "mail-"}, table).Clients[0].Names; kept != others {
			t.Errorf("a flood by %s left %d of %d entries", flooder, kept, others)
		}
		if kept := list(t, httpapi.ClientsRequest{Prefix: "shop-"}, table).Clients[0].Names; kept > table.capacity+4 {
			t.Errorf("a flood by %s holds %d entries", flooder, kept)
		}
	}
}

func TestClientExpires(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		table := NewTable()
		table.Record(call("shop", "jobs"), "SendMessage", nil)
		advance(retention + time.Second)
		if got := list(t, jobs, table).Clients; len(got) != 0 {
			t.Errorf("got %+v", got)
		}
	})
}

func TestResetForgetsClients(t *testing.T) {
	table := NewTable()
	table.Record(call("shop", "jobs"), "SendMessage", nil)
	table.Reset()
	if got := list(t, jobs, table).Clients; len(got) != 0 {
		t.Errorf("got %+v", got)
	}
}

func TestReportNamesNodesWithoutTheQuery(t *testing.T) {
	if got := list(t, jobs, NewTable(), NewTable(), nil).Missing; len(got) != 1 || got[0] != (MissingNode{3, "connection reset"}) {
		t.Errorf("got %v", got)
	}
}

func TestCallHasHostAndStablePartsOfUserAgent(t *testing.T) {
	for _, c := range []struct{ remote, agent, want string }{
		{"10.0.0.7:5123", "Boto3/1.40 md/Botocore#1.40 m/Z,b app/checkout Botocore/1.40", "10.0.0.7 Boto3/1.40 checkout"},
		{"[2001:db8::1]:5123", "curl/8", "2001:db8::1 curl/8 "},
		{"2001:db8::1", "", "2001:db8::1  "},
		{"::ffff:10.0.0.7", "", "::ffff:10.0.0.7  "},
		{"uid:0", strings.Repeat("x", 1000), "uid:0 " + strings.Repeat("x", maxAgentBytes) + " "},
	} {
		r := httptest.NewRequest("POST", "/", nil)
		r.RemoteAddr, r.Header["User-Agent"] = c.remote, []string{c.agent}
		if got := NewCall(r, "shop", wire.Queue("jobs")); got.address+" "+got.sdk+" "+got.app != c.want {
			t.Errorf("got %+v, want %s", got, c.want)
		}
	}
}

func TestReportOfInvalidTextIsValidJSON(t *testing.T) {
	table := NewTable()
	table.Record(Call{"shop", key{resource: wire.Queue("a\xff"), sdk: "\xff", app: "\xc3"}}, "CreateQueue", nil)
	if _, err := json.Marshal(list(t, httpapi.ClientsRequest{}, table)); err != nil {
		t.Error(err)
	}
}

func TestInvalidSelectionIsRejected(t *testing.T) {
	for _, req := range []httpapi.ClientsRequest{{Queue: "a", Topic: "a"}, {Queue: "a*b"}, {Prefix: strings.Repeat("a", 300)}} {
		if validate(&req) == nil {
			t.Errorf("%+v is accepted", req)
		}
	}
}

func TestMetricsHaveBoundedCardinality(t *testing.T) {
	table, registry := NewTable(), prometheus.NewRegistry()
	registry.MustRegister(table)
	for i := range 2 * maxLabels {
		table.Record(call(fmt.Sprint("user-", i), "jobs"), "SendMessage", nil)
	}
	families, err := registry.Gather()
	if err != nil {
		t.Fatal(err)
	}
	series, total := families[0].Metric, 0.0
	for _, m := range series {
		total += m.Counter.GetValue()
	}
	if len(series) != 2*(maxLabels+1) || total != 2*maxLabels {
		t.Errorf("%d series count %v requests", len(series), total)
	}
}

func TestKnownClientAllocatesNothing(t *testing.T) {
	table, r := NewTable(), httptest.NewRequest("POST", "/", nil)
	user := strings.Clone("shop")
	allocations := testing.AllocsPerRun(100, func() {
		c := NewCall(r, user, wire.Queue("jobs"))
		table.BeginPoll(c).End()
		table.Record(c, receive, nil)
		table.Record(c, "DeleteMessage", nil)
	})
	if allocations != 0 {
		t.Errorf("%v allocations", allocations)
	}
}

// BenchmarkRecord has 10,000 queues and 1,000 users. In a flood every request adds an entry to a full table.
func BenchmarkRecord(b *testing.B) {
	var names [10_000]string
	for i := range names {
		names[i] = fmt.Sprint("name-", i)
	}
	r := httptest.NewRequest("POST", "/", nil)
	r.Header.Set("User-Agent", "aws-sdk-go-v2/1.39.0 ua/2.1 os/linux lang/go#1.26 md/GOOS#linux md/GOARCH#amd64 api/sqs#1.42.0 m/E,e")
	for name, userOf := range map[string]func(i int) int{
		"OneUser":   func(int) int { return 0 },
		"ManyUsers": func(i int) int { return i % 1000 },
		"Flood":     func(i int) int { return (i + i/len(names)) % 1000 },
	} {
		b.Run(name, func(b *testing.B) {
			table, start := NewTable(), new(atomic.Int64)
			b.ReportAllocs()
			b.RunParallel(func(pb *testing.PB) {
				for i := int(start.Add(1_234_567)); pb.Next(); i++ {
					table.Record(NewCall(r, names[userOf(i)], wire.Queue(names[i%len(names)])), "SendMessage", nil)
				}
			})
		})
	}
}
