package httpapi

import (
	"net/http/httptest"
	"strings"
	"testing"

	"sqsd/wire"
)

// attemptAt serves a request and returns the Attempt that reaches the backend.
func attemptAt(t *testing.T, path, target, body string, headers ...string) wire.Attempt {
	t.Helper()
	backend := &fakeBackend{}
	r := httptest.NewRequest("POST", path, strings.NewReader(body))
	r.Header.Set("Content-Type", "application/x-www-form-urlencoded")
	if target != "" {
		r.Header.Set("Content-Type", "application/x-amz-json-1.0")
		r.Header.Set("X-Amz-Target", "AmazonSQS."+target)
	}
	for i := 0; i < len(headers); i += 2 {
		r.Header.Set(headers[i], headers[i+1])
	}
	newTestHandler(t, backend, Config{}).ServeHTTP(httptest.NewRecorder(), r)
	if len(backend.got) != 1 {
		t.Fatalf("%s %s did not reach the backend", path, body)
	}
	return backend.got[0].By().Attempt
}

func TestAttemptIdentity(t *testing.T) {
	const id, number = "Amz-Sdk-Invocation-Id", "Amz-Sdk-Request"
	const json, form = `{"QueueUrl":"q","MessageBody":"a"}`, "Action=SendMessage&MessageBody=a"
	first := attemptAt(t, "/", "SendMessage", json, id, "1", number, "attempt=1; max=3")
	if first.Number != 1 {
		t.Errorf("the first attempt has number %d", first.Number)
	}
	second := attemptAt(t, "/", "SendMessage", json, id, "1", number, "ttl=20261224T040000Z; attempt=2; max=3")
	if second.Call != first.Call || second.Number != 2 {
		t.Errorf("the second attempt is %+v, the first %+v", second, first)
	}
	if q := attemptAt(t, "/000000000000/q", "", form, id, "1", number, "attempt=300"); q.Number != 127 || q.Call == first.Call {
		t.Errorf("attempt 300 in the Query protocol is %+v", q)
	}
	proxied := func(request string) wire.Attempt {
		return attemptAt(t, "/", "SendMessage", json, id, "1", number, "attempt=1; max=3", "X-Request-Id", request)
	}
	if a := proxied("a"); a != proxied("a") || a == proxied("b") || a.Call != first.Call {
		t.Error("a proxy's replay is indistinguishable from a new request")
	}
	if first == attemptAt(t, "/", "SendMessage", json, id, "1", number, "attempt=1; max=3") {
		t.Error("two first attempts look like one HTTP request")
	}
	for name, other := range map[string]wire.Attempt{
		"different ID":      attemptAt(t, "/", "SendMessage", json, id, "2", number, "attempt=1; max=3"),
		"different message": attemptAt(t, "/", "SendMessage", `{"QueueUrl":"q","MessageBody":"b"}`, id, "1", number, "attempt=1; max=3"),
	} {
		if other.Number != 1 || other.Call == first.Call {
			t.Errorf("%s: got %+v, want attempt 1 of a new call", name, other)
		}
	}
	const grouped = form + "&MessageGroupId=g"
	if a, b := attemptAt(t, "/000000000000/q", "", grouped, id, "1", number, "attempt=1"),
		attemptAt(t, "/000000000000/q.fifo", "", grouped, id, "1", number, "attempt=1"); a.Call == b.Call {
		t.Error("requests for different queues have the same call ID")
	}
	for name, none := range map[string]wire.Attempt{
		"no headers":           attemptAt(t, "/", "SendMessage", json),
		"no invocation ID":     attemptAt(t, "/", "SendMessage", json, number, "attempt=1"),
		"no attempt number":    attemptAt(t, "/", "SendMessage", json, id, "1"),
		"non-numeric attempt":  attemptAt(t, "/", "SendMessage", json, id, "1", number, "attempt=two"),
		"attempt out of range": attemptAt(t, "/", "SendMessage", json, id, "1", number, "attempt=99999999999999999999"),
		"negative attempt":     attemptAt(t, "/", "SendMessage", json, id, "1", number, "attempt=-2"),
		"duplicate attempt":    attemptAt(t, "/", "SendMessage", json, id, "1", number, "attempt=1; attempt=2"),
		"not a send":           attemptAt(t, "/", "ReceiveMessage", `{"QueueUrl":"q"}`, id, "1", number, "attempt=1"),
	} {
		if none != (wire.Attempt{}) {
			t.Errorf("%s: %+v", name, none)
		}
	}
}

func TestCallerRetryFlags(t *testing.T) {
	for _, c := range []struct {
		header, value string
		want          wire.Caller
	}{
		{"Amz-Sdk-Request", "attempt=1; max=3", wire.Caller{Retries: true}},
		{"Amz-Sdk-Request", "ttl=20261224T040000Z; attempt=2; max=3", wire.Caller{Retries: true}},
		{"Amz-Sdk-Request", "attempt=3; max=3", wire.Caller{LastAttempt: true}},
		{"Amz-Sdk-Request", "attempt=1", wire.Caller{}},
		{"Amz-Sdk-Request", "attempt=two; max=3", wire.Caller{}},
		{"Amz-Sdk-Request", "", wire.Caller{}},
		{"X-Request-Id", "x", wire.Caller{Proxied: true}},
	} {
		backend := &fakeBackend{}
		post(newTestHandler(t, backend, Config{}), "ReceiveMessage", `{"QueueUrl":"q"}`, c.header, c.value)
		if got := *backend.got[0].By(); got != c.want {
			t.Errorf("%s: %s gives %+v, want %+v", c.header, c.value, got, c.want)
		}
	}
}

func TestRetryHeadersOfEachSDK(t *testing.T) {
	const body = `{"QueueUrl":"q","MessageBody":"a"}`
	for sdk, c := range map[string]struct{ id, counter, first, retry string }{
		"most SDKs":    {"amz-sdk-invocation-id", "amz-sdk-request", "attempt=1; max=3", "attempt=2; max=3"},
		"Java 1":       {"amz-sdk-invocation-id", "amz-sdk-request", "ttl=20261224T040000Z;attempt=1;max=4", "attempt=2;max=4"},
		"early Java":   {"amz-sdk-invocation-id", "amz-sdk-retry", "0/0/500", "1/22/495"},
		"PHP, Android": {"aws-sdk-invocation-id", "aws-sdk-retry", "0/0", "1/250"},
	} {
		first := attemptAt(t, "/", "SendMessage", body, c.id, "1", c.counter, c.first)
		retry := attemptAt(t, "/", "SendMessage", body, c.id, "1", c.counter, c.retry)
		if first.Number != 1 || retry.Number != 2 || !retry.Follows(first) {
			t.Errorf("%s: the first attempt is %+v, the retry %+v", sdk, first, retry)
		}
	}
}

// haproxy.cfg replays every send that has an invocation ID.
func TestProxyReplayWithoutAttemptNumber(t *testing.T) {
	for _, counter := range []string{"", "attempt=0; max=3", "attempt=two"} {
		send := func(request string) wire.Attempt {
			return attemptAt(t, "/", "SendMessage", `{"QueueUrl":"q","MessageBody":"a"}`,
				"Amz-Sdk-Invocation-Id", "1", "Amz-Sdk-Request", counter, "X-Request-Id", request)
		}
		first, replay, other := send("a"), send("a"), send("b")
		if !replay.Replays(first) || other.Replays(first) || other.Follows(first) {
			t.Errorf("%q: the request is %+v, its replay %+v, and another request %+v", counter, first, replay, other)
		}
	}
}
