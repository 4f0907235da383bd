package worker

import (
	"log/slog"
	"net/http"
	"net/url"
	"strings"
	"testing"
	"time"

	"sqsd/cmd/sqsd/internal/lambda"
	"sqsd/wire"
)

func TestOutcomeOfStatus(t *testing.T) {
	rejections, _ := ParseRejections(DefaultRejections)
	for want, statuses := range map[outcome][]int{
		rejected: {400, 409, 412, 413, 415, 422, 431}, throttled: {429}, unavailable: {401, 502, 503, 504}, faulted: {202, 302, 403, 404, 500},
	} {
		for _, status := range statuses {
			if got := (&response{status: status, config: &Config{Rejections: rejections}}).failAll(nil).outcome; got != want {
				t.Errorf("status %d has outcome %d, want %d", status, got, want)
			}
		}
	}
}

func TestRetryAfterForms(t *testing.T) {
	date := func(d time.Duration) string { return epoch.Add(d).UTC().Format(http.TimeFormat) }
	for _, test := range []struct {
		value, date string
		want        time.Duration
	}{
		{"120", "", 2 * time.Minute},
		{"99999999999999999999", "", maxRetryAfter},
		{"120.0", "", 2 * time.Minute},
		{"0.25", "", time.Second},
		{"NaN", "", 0},
		{"-1", "", 0},
		{"soon", "", 0},
		{date(time.Minute), "", time.Minute},
		{date(-time.Minute), "", 0},
		{date(-time.Minute), date(-3 * time.Minute), 2 * time.Minute},
	} {
		if got := retryAfter(http.Header{"Retry-After": {test.value}, "Date": {test.date}}, epoch); got != test.want {
			t.Errorf("%q at %q: got %v, want %v", test.value, test.date, got, test.want)
		}
	}
}

func TestWebhookResponseHasNoSizeLimit(t *testing.T) {
	withQueue(t, "q", func(f *fixture) {
		f.useURL()
		f.send("a1")
		f.start(respond(200, strings.Repeat("x", lambda.MaxPayloadBytes+1)))
		f.wantStored("")
	})
}

func requestWith(b Beanstalk, attributes map[string]string) *request {
	m := wire.Message{Attributes: wire.Pairs{}.With("AWSTraceHeader", "Root=1")}
	for name, value := range attributes {
		m.MessageAttributes = append(m.MessageAttributes, wire.MessageAttribute{Name: name, DataType: "String", StringValue: value})
	}
	b.Logger = slog.New(slog.DiscardHandler)
	return b.request("q", []wire.Message{m})
}

func TestWebhookGetsTraceContext(t *testing.T) {
	h := requestWith(Beanstalk{}, map[string]string{"traceparent": "00-a-b-01", "tracestate": "a=1", "baggage": "two\nlines"}).header
	if h.Get("traceparent") != "00-a-b-01" || h.Get("tracestate") != "a=1" || h.Get("baggage") != "" || h.Get("X-Amzn-Trace-Id") != "Root=1" {
		t.Error(h)
	}
}

func TestTaskChoosesItsPathOnlyIfAllowed(t *testing.T) {
	for allowed, want := range map[bool]string{true: "/reports", false: ""} {
		r := requestWith(Beanstalk{AllowTaskPaths: allowed}, map[string]string{
			"beanstalk.sqsd.path": "/reports", "beanstalk.sqsd.task_name": "weekly", "beanstalk.sqsd.scheduled_time": "2027-01-01 06:00:00 UTC",
		})
		if r.path != want || r.header.Get("X-Aws-Sqsd-Taskname") != "weekly" ||
			r.header.Get("X-Aws-Sqsd-Scheduled-At") != "2027-01-01T06:00:00Z" {
			t.Errorf("got %q with %v", r.path, r.header)
		}
	}
}

var periodicTask = []wire.MessageAttribute{
	{Name: "beanstalk.sqsd.path", DataType: "String", StringValue: "/reports"},
	{Name: "beanstalk.sqsd.scheduled_time", DataType: "String", StringValue: "2027-01-01 06:00:00 UTC"},
}

func TestLogNamesTheFlagForAnIgnoredTaskPath(t *testing.T) {
	var log strings.Builder
	Beanstalk{Logger: slog.New(slog.NewTextHandler(&log, nil))}.request("q", []wire.Message{{MessageAttributes: periodicTask}})
	if !strings.Contains(log.String(), "--allow-task-paths") {
		t.Errorf("the log has %q", log.String())
	}
}

func TestOnlyThePlaceholderOfATaskIsOmitted(t *testing.T) {
	for want, m := range map[string]wire.Message{
		"":              {Body: "elasticbeanstalk scheduled job", MessageAttributes: periodicTask},
		`{"week":1}`:    {Body: `{"week":1}`, MessageAttributes: periodicTask},
		taskPlaceholder: {Body: taskPlaceholder},
	} {
		if got := (Beanstalk{AllowTaskPaths: true}).request("q", []wire.Message{m}).body; string(got) != want {
			t.Errorf("got the body %q, want %q", got, want)
		}
	}
}

func TestTaskPathKeepsHostAndQuery(t *testing.T) {
	target := url.URL{Scheme: "http", Host: "target.invalid", Path: "/jobs", RawQuery: "k=1"}
	for path, want := range map[string]string{
		"": "/jobs?k=1", "a/b": "/a/b?k=1", "/a?k=2&b=c d": "/a?k=1&b=c+d", "//other.invalid/a": "/other.invalid/a?k=1", "/5%": "/5%25?k=1",
	} {
		if got := withPath(target, path); got != "http://target.invalid"+want {
			t.Errorf("%q: got %s", path, got)
		}
	}
}

func TestOnlyTheDebugLogQuotesAResponse(t *testing.T) {
	for name, target := range map[string]http.HandlerFunc{
		"rejection":      respond(422, `{"input": "private"}`),
		"redirect":       respond(307, "", "Location", "/orders/private"),
		"bad redirect":   respond(307, "", "Location", "http://[private"),
		"error type":     respond(200, `{"errorType": "private"}`),
		"error message":  respond(200, `{"errorMessage": "private\n\u001b"}`),
		"not JSON":       respond(200, "private"),
		"not an object":  respond(200, `"private"`),
		"unknown ID":     respond(200, `{"batchItemFailures": [{"itemIdentifier": "private"}]}`),
		"malformed list": respond(200, `{"batchItemFailures": "private"}`),
		"malformed header": func(w http.ResponseWriter, _ *http.Request) {
			conn, _, _ := http.NewResponseController(w).Hijack()
			defer conn.Close()
			conn.Write([]byte("HTTP/1.1 200 OK\r\nprivate\r\n\r\n"))
		},
	} {
		for level, want := range map[slog.Level]bool{slog.LevelInfo: false, slog.LevelDebug: true} {
			t.Run(name+" at "+level.String(), func(t *testing.T) {
				withQueue(t, "q", func(f *fixture) {
					f.level.Set(level)
					f.send("private")
					f.start(target)
					f.stop()
					f.wantLogged("message failed", 1)
					if got := strings.Contains(f.log.String(), "private"); got != want {
						f.Errorf("the log quotes the response: %t", got)
					}
				})
			})
		}
	}
}

func TestDebugLogOmitsTheSecretsOfARedirect(t *testing.T) {
	withQueue(t, "q", func(f *fixture) {
		f.level.Set(slog.LevelDebug)
		f.send("a1")
		f.start(respond(307, "", "Location", "https://target.invalid/secret/?secret"))
		f.wantLogged("to https://target.invalid/.../)", 1)
		f.wantLogged("secret", 0)
	})
}
