package e2e

import (
	"encoding/json"
	"encoding/xml"
	"io"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"

	"sqsd/cmd/sqsd/internal/server/eventloop"
	"sqsd/cmd/sqsd/internal/server/transport"
	"sqsd/node/disk/pebbledisk"
	"sqsd/node/host"
	"sqsd/node/replica"
	"sqsd/node/task/goroutine"
	"sqsd/node/topology"
	"sqsd/wire"
	"sqsd/wire/httpapi"
	"sqsd/wire/wiretest"
)

var protocols = []string{"JSON", "Query"}

// TestErrors provokes the errors that depend on queue state, on a running server. Cases are named by protocol, action and query code.
func TestErrors(t *testing.T) {
	p := startReady(t, 4)
	for _, c := range stateErrors {
		for _, protocol := range protocols {
			t.Run(protocol+"/"+c.action+"/"+c.want.Query()+"/"+c.name, func(t *testing.T) {
				a := p.call(t, protocol, c.action, c.parameters(newPreparation(t, p)))
				if strings.HasPrefix(c.name, "entry") {
					a.wantFailedEntry(t, c.want)
					return
				}
				a.wantError(t, c.want)
			})
		}
	}
}

// TestErrorsOfAbsentQueues names its cases like TestErrors.
func TestErrorsOfAbsentQueues(t *testing.T) {
	p := start(t, "--data-dir", t.TempDir(), "--shards", "4")
	p.waitReady(t)
	for action, parameters := range wiretest.Calls {
		want := wire.QueueDoesNotExist
		switch action {
		case "CreateQueue", "ListQueues":
			continue
		case "StartMessageMoveTask", "CancelMessageMoveTask", "ListMessageMoveTasks":
			want = wire.ResourceNotFound
		}
		for _, protocol := range protocols {
			t.Run(protocol+"/"+action+"/"+want.Query(), func(t *testing.T) {
				p.call(t, protocol, action, parameters).wantError(t, want)
			})
		}
	}
}

// TestErrorsWithoutALeader names its cases like TestErrors.
func TestErrorsWithoutALeader(t *testing.T) {
	skipIfShort(t)
	addresses := freeAddresses(t, 3)
	p := start(t, "--data-dir", t.TempDir(), "--id", "2", "--shards", "2",
		"--peers", "1="+addresses[0]+",2="+addresses[1]+",3="+addresses[2])
	type call struct {
		name   string
		answer chan answer
	}
	var calls []call
	for action, parameters := range wiretest.Calls {
		for _, protocol := range protocols {
			c := call{protocol + "/" + action, make(chan answer, 1)}
			calls = append(calls, c)
			r := p.request(t, protocol, action, parameters)
			go func() { c.answer <- exchange(r) }() // concurrently, because each waits for a leader until it times out
		}
	}
	for _, c := range calls {
		t.Run(c.name+"/"+wire.ServiceUnavailable.Query(), func(t *testing.T) {
			a := <-c.answer
			must(t, a.err)
			a.wantError(t, wire.ServiceUnavailable)
		})
	}
}

// TestErrorsAtTheInFlightLimit names its cases like TestErrors.
func TestErrorsAtTheInFlightLimit(t *testing.T) {
	p := startWithInFlightLimit(t, 1)
	q := newPreparation(t, p)
	q.send("a")
	q.send("b")
	q.receive()
	for _, protocol := range protocols {
		t.Run(protocol+"/ReceiveMessage/"+wire.OverLimit.Query(), func(t *testing.T) {
			p.call(t, protocol, "ReceiveMessage", q.with("")).wantError(t, wire.OverLimit)
		})
	}
}

// startWithInFlightLimit starts a node with the given in-flight limit for standard queues.
func startWithInFlightLimit(t *testing.T, limit int) *process {
	t.Helper()
	d, err := pebbledisk.OpenDisk(pebbledisk.Settings{Dir: "disk", FS: vfs.NewMem(), CacheBytes: 1 << 20})
	must(t, err)
	c := replica.DefaultConfig()
	c.Node, c.Incarnation, c.Shards, c.Peers, c.Account, c.Region = 1, 1, 1, []topology.NodeID{1}, wire.DefaultAccount, "us-east-1"
	c.Limits.MaxInFlight = limit
	loops := eventloop.New(eventloop.Config{
		Count: 1, Disk: d.Shard, Peers: noPeers{}, OnFail: func(err error) { t.Error(err) }, Logger: slog.New(slog.DiscardHandler),
	})
	h, err := host.Open(t.Context(), host.Config{
		Replica: c, Runtime: goroutine.Runtime{}, Loops: loops, Log: d.Shard(func(func()) {}).Log, StateSize: d.StateSizeOf,
	})
	must(t, err)
	loops.Start()
	handler, err := httpapi.NewHandler(h, httpapi.Config{Region: c.Region})
	must(t, err)
	server := httptest.NewServer(handler)
	t.Cleanup(func() {
		server.Close()
		loops.Stop()
		must(t, d.Close())
	})
	return &process{endpoint: server.URL}
}

// noPeers stands in for the peers of a single-node server.
type noPeers struct{}

func (noPeers) Send(topology.NodeID, []transport.Frame) {}

// answer is the response to a request in one protocol.
type answer struct {
	protocol string
	status   int
	header   http.Header
	body     []byte
	err      error
}

// call calls an action with parameters given as JSON.
func (p *process) call(t *testing.T, protocol, action, parameters string) answer {
	t.Helper()
	a := exchange(p.request(t, protocol, action, parameters))
	must(t, a.err)
	return a
}

func (p *process) request(t *testing.T, protocol, action, parameters string) *http.Request {
	t.Helper()
	contentType := "application/x-amz-json-1.0"
	if protocol == "Query" {
		contentType, parameters = "application/x-www-form-urlencoded", wiretest.Form(t, action, parameters)
	}
	r, err := http.NewRequestWithContext(t.Context(), http.MethodPost, p.endpoint+"/", strings.NewReader(parameters))
	must(t, err)
	r.Header.Set("Content-Type", contentType)
	if protocol == "JSON" {
		r.Header.Set("X-Amz-Target", "AmazonSQS."+action)
	}
	return r
}

func exchange(r *http.Request) (a answer) {
	a.protocol = "Query"
	if r.Header.Get("X-Amz-Target") != "" {
		a.protocol = "JSON"
	}
	resp, err := http.DefaultClient.Do(r)
	if err != nil {
		return answer{err: err}
	}
	defer resp.Body.Close()
	a.status, a.header = resp.StatusCode, resp.Header
	a.body, a.err = io.ReadAll(resp.Body)
	return a
}

// wantError checks that the request was rejected.
func (a answer) wantError(t *testing.T, want wire.Code) {
	t.Helper()
	var code, mark string
	var err error
	switch a.protocol {
	case "JSON":
		var e struct {
			Type string `json:"__type"`
		}
		err = json.Unmarshal(a.body, &e)
		code, _, _ = strings.Cut(a.header.Get("x-amzn-query-error"), ";")
		if e.Type != want.Shape() {
			mark = " of the type " + e.Type
		}
	case "Query":
		var e struct {
			Code string `xml:"Error>Code"`
		}
		err, code = xml.Unmarshal(a.body, &e), e.Code
	}
	if err != nil || a.status != want.Status() || code != want.Query() || mark != "" {
		t.Errorf("got %d %s%s, want %d %s: %s", a.status, code, mark, want.Status(), want.Query(), a.body)
	}
}

// wantFailedEntry checks that the only entry of a batch failed.
func (a answer) wantFailedEntry(t *testing.T, want wire.Code) {
	t.Helper()
	says := "<Code>" + want.Query() + "</Code>"
	if a.protocol == "JSON" {
		says = `"Code":"` + want.Query() + `"`
	}
	if body := string(a.body); a.status != http.StatusOK || !strings.Contains(body, says) || strings.Contains(body, "Successful") {
		t.Errorf("got %d %s, want a failed entry with %s", a.status, a.body, want.Query())
	}
}
