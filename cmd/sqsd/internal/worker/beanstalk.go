package worker

import (
	"io"
	"log/slog"
	"net/http"
	"net/url"
	"strconv"
	"strings"
	"time"

	"golang.org/x/net/http/httpguts"

	"sqsd/cmd/sqsd/internal/lambda"
	"sqsd/wire"
)

// Beanstalk posts one message at a time, as the daemon of an Elastic Beanstalk worker environment does.
type Beanstalk struct {
	ContentType string
	Success     Statuses
	// AllowTaskPaths lets a task replace the path of the target's URL. Senders can then reach every path, with the worker's credentials.
	AllowTaskPaths bool
	Logger         *slog.Logger
}

// taskPlaceholder is the body of the messages that Beanstalk's scheduler sends, which a JSON parser would reject. The daemon posts every
// task without its body. The worker omits only this one, because any other may carry a sender's data.
const taskPlaceholder = "elasticbeanstalk scheduled job"

func (b Beanstalk) request(queueARN string, messages []wire.Message) *request {
	m := &messages[0]
	req := &request{messages: messages[:1], body: []byte(m.Body), header: http.Header{
		"User-Agent":                   {"aws-sqsd/1.1"},
		"Content-Type":                 {b.ContentType},
		"X-Aws-Sqsd-Msgid":             {m.MessageID},
		"X-Aws-Sqsd-Queue":             {queueARN[strings.LastIndexByte(queueARN, ':')+1:]},
		"X-Aws-Sqsd-Sent-At":           {timestamp(m, "SentTimestamp")},
		"X-Aws-Sqsd-First-Received-At": {timestamp(m, "ApproximateFirstReceiveTimestamp")},
		"X-Aws-Sqsd-Receive-Count":     {attribute(m, "ApproximateReceiveCount")},
	}}

	set := func(name, value string) (ok bool) {
		ok = value != "" && httpguts.ValidHeaderFieldName(name) && httpguts.ValidHeaderFieldValue(value)
		if ok {
			req.header[name] = []string{value} // Set would change the case of the name
		}
		return ok
	}

	texts := map[string]string{}
	for _, a := range m.MessageAttributes {
		switch {
		case a.IsBinary():
		case set("X-Aws-Sqsd-Attr-"+a.Name, a.StringValue):
			texts[a.Name] = a.StringValue
		default:
			b.Logger.Warn("omitting an attribute that is not a valid HTTP header", "id", m.MessageID, "attribute", a.Name)
		}
	}

	set("X-Aws-Sqsd-Sender-Id", attribute(m, "SenderId"))
	set("X-Amzn-Trace-Id", attribute(m, "AWSTraceHeader"))
	for _, name := range []string{"traceparent", "tracestate", "baggage"} {
		set(http.CanonicalHeaderKey(name), texts[name])
	}

	path := texts["beanstalk.sqsd.path"]
	set("X-Aws-Sqsd-Path", path)
	if scheduled := texts["beanstalk.sqsd.scheduled_time"]; scheduled != "" { // only this attribute makes a task, as in the daemon
		set("X-Aws-Sqsd-Scheduled-At", scheduledAt(scheduled))
		set("X-Aws-Sqsd-Taskname", texts["beanstalk.sqsd.task_name"])
		if m.Body == taskPlaceholder {
			req.body = nil
		}
		if b.AllowTaskPaths {
			req.path = path
		} else if path != "" {
			b.Logger.Warn("ignoring the path of a task: pass --allow-task-paths if senders may choose it", "id", m.MessageID)
		}
	}
	return req
}

func timestamp(m *wire.Message, name string) string {
	millis, _ := strconv.ParseInt(attribute(m, name), 10, 64)
	return time.UnixMilli(millis).UTC().Format(time.RFC3339)
}

// scheduledAt converts a time to ISO 8601 in UTC, if it can. Beanstalk's own scheduler writes Ruby's default format.
func scheduledAt(text string) string {
	for _, layout := range []string{time.RFC3339, time.DateTime + " UTC", time.DateTime + " -0700"} {
		if t, err := time.Parse(layout, text); err == nil {
			return t.UTC().Format(time.RFC3339)
		}
	}
	return text
}

// withPath returns the target's URL with a task's path, if there is one. A task may add to the query, but cannot change the host.
func withPath(target url.URL, path string) string {
	if path == "" {
		return target.String()
	}

	path = "/" + strings.TrimLeft(path, "/")
	task, err := url.Parse(path)
	if err != nil {
		task = &url.URL{Path: path}
	}
	target.Path, target.RawPath = task.Path, task.RawPath

	added := task.Query()
	for key := range target.Query() {
		added.Del(key)
	}
	target.RawQuery = strings.Trim(target.RawQuery+"&"+added.Encode(), "&")
	return target.String()
}

// maxExcerptBytes is how much of a response is kept for the log.
const maxExcerptBytes = 64 << 10

// read waits for the whole response, because closing the connection could interrupt a handler that streams it.
func (Beanstalk) read(body io.Reader) ([]byte, error) {
	excerpt, err := io.ReadAll(io.LimitReader(body, maxExcerptBytes))
	if err == nil {
		_, err = io.Copy(io.Discard, body)
	}
	return excerpt, err
}

func (b Beanstalk) result(batch []wire.Message, r *response) result {
	if !b.Success.Has(r.status) {
		return r.failAll(batch)
	}
	return result{outcome: succeeded, errs: lambda.Results{nil}}
}
