package testserver

import (
	"bytes"
	"net/http"
	"net/http/httptest"
	"regexp"
	"strings"
	"testing"

	"sqsd/cmd/sqsd/internal/lambda"
	"sqsd/wire"
)

// control calls a route, given as in "POST purge".
func (w world) control(call, body string) (int, string) {
	method, path, _ := strings.Cut(call, " ")
	response := httptest.NewRecorder()
	w.Control().ServeHTTP(response, httptest.NewRequest(method, ControlPath+path, strings.NewReader(body)))
	return response.Code, response.Body.String()
}

func (w world) mustControl(call string) string {
	w.Helper()
	status, body := w.control(call, "")
	if status >= 300 {
		w.Fatalf("%s: %d %s", call, status, body)
	}
	return body
}

func TestWrongParameterIsRejectedWithItsCause(t *testing.T) {
	w := start(t)
	w.create("q")
	w.send("q", wire.NewMessage{MessageBody: "a"})
	for call, says := range map[string]string{
		"POST purge?queue=q": `unknown parameter "queue": purge takes none`,
		"POST chaos?sed=7":   `unknown parameter "sed"`, "POST chaos?twice=1": "must begin with a seed",
		"POST chaos?seed=7&seed=8": "more than once",
		"POST chaos?seed=7&by=id":  "call, body, order", "POST chaos?seed=7&lost=2": "from 0 (never) to 1", "POST reset?queue=q": "takes keep",
		"POST reset?keep=all": "keep=queues", "POST fail?action=Send": "SendMessageBatch", "POST lose": "unknown action",
		"POST fail?action=SendMessage&count=0": "at least 1", "POST fail?action=SendMessage&error=500": "throttled",
		"POST store-twice?queue=q.fifo": "FIFO", "POST deliver-twice?message=x": "no message has", "GET report?all=x": "true or false",
		"POST restore?id=9": "isolate returned", "POST restore": "isolate returned", "POST store-twice?queue=q&topic=t": "only one",
		"GET messages?queue=arn:aws:sns:us-east-1:000000000000:q": "stores no messages", "POST store-twice?topic=t.fifo": "FIFO topic",
		"POST expire?message=" + w.History()[0].MessageID: "not in flight",
	} {
		if status, body := w.control(call, ""); status != http.StatusBadRequest || !strings.Contains(body, says) {
			t.Errorf("%s: %d %s, want %q", call, status, body, says)
		}
	}
	if status, body := w.control("POST chaos", `{"seed":7}`); status != http.StatusBadRequest {
		t.Errorf("a plan in JSON: %d %s", status, body)
	}
}

// The HTTP server closes a connection with unread input, which resets it while the client is still sending.
func TestControlRouteReadsUnusedBodyBeforeResponding(t *testing.T) {
	w := start(t)
	w.create("q")
	w.send("q", wire.NewMessage{MessageBody: "a"})
	v, err := w.Invoke(t.Context(), "q", 1)
	if err != nil {
		t.Fatal(err)
	}
	v.instance.invocations.Store("known", v)
	for _, path := range []string{"respond?id=known", "respond?id=unknown", "respond?typo=1"} {
		body := bytes.NewReader(make([]byte, 2*lambda.MaxPayloadBytes))
		w.Control().ServeHTTP(httptest.NewRecorder(), httptest.NewRequest(http.MethodPost, ControlPath+path, body))
		if body.Len() > 0 {
			t.Errorf("%s: %d bytes are unread", path, body.Len())
		}
	}
}

func TestReportListsPlanAndTargetedFaults(t *testing.T) {
	w := start(t)
	w.create("q")
	if report := w.mustControl("GET report"); report != "" {
		t.Errorf("without faults the report is %q", report)
	}
	w.mustControl("POST chaos?seed=7&by=body&lagging=1")
	w.mustControl("POST store-twice?queue=http://localhost/000000000000/q")
	w.mustControl("POST fail?action=SendMessage&error=throttled")
	w.mustControl("POST lose?action=ListQueues")
	w.Do(t.Context(), &wire.SendMessageRequest{QueueRef: wire.QueueRef{Name: "q"}, NewMessage: wire.NewMessage{MessageBody: "a\n\x1b"}})
	w.Do(t.Context(), &wire.ListQueuesRequest{})
	w.send("q", wire.NewMessage{MessageBody: "b"})
	w.send("q", wire.NewMessage{MessageBody: "c"})
	all := w.History()
	original, copied := all[1].MessageID, all[2].MessageID
	w.mustControl("POST deliver-twice?message=" + copied)
	w.mustControl("POST chaos")
	ids := strings.NewReplacer("ONE", original[:8], "TWO", copied[:8])
	want := ids.Replace(`sqsd: faults touched 3 of 4 messages (seed 7,by=body,lagging=1)
  q ONE "b": sent, [resent: stored again as TWO]
  q TWO "b": [resent: copy of ONE], [twice: will be delivered again]
  q (not stored) "a\n\x1b": [throttled: SendMessage rejected]
  other faults: ListQueues lost (1)
sqsd: deliver twice for message TWO never fired: no consumer received the duplicate
`)
	if report := pauses.ReplaceAllString(w.mustControl("GET report"), ""); report != want {
		t.Errorf("the report is\n%swant\n%s", report, want)
	}
	if body := w.mustControl("GET timelines?message=" + original); !strings.Contains(body, `"Kind":"fault","Fault":"resent"`) ||
		strings.Count(body, "MessageId") != 1 {
		t.Errorf("the timeline is %s", body)
	}
}

// pauses appear in timelines on a slow machine.
var pauses = regexp.MustCompile(`\+\w+s `)

func TestLongReportIsTruncatedUnlessAllIsRequested(t *testing.T) {
	w := start(t)
	w.create("q")
	w.mustControl("POST store-twice?count=20")
	for range 20 {
		w.send("q", wire.NewMessage{MessageBody: "a"})
	}
	if report := w.mustControl("GET report"); strings.Count(report, "\n") != 11 || !strings.HasSuffix(report, "and 31 more: resent (31)\n") {
		t.Errorf("the report is\n%s", report)
	}
	if report := w.mustControl("GET report?all=true"); strings.Count(report, "\n") != 41 {
		t.Errorf("the full report is\n%s", report)
	}
}
