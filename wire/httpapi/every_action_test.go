package httpapi

import (
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"sqsd/wire"
	"sqsd/wire/wiretest"
)

// everyRefusal is a way to spoil a call so that it is refused whatever its action.
type everyRefusal struct {
	name string
	want wire.Code
	// only is the protocol in which it can be said; both if empty.
	only   string
	config Config
	make   func(t *testing.T, protocol, operation, body string) *http.Request
	// needsQueue says that it concerns only actions on a queue.
	needsQueue bool
}

// TestRefusalsOfEveryAction spoils a valid call of each action. Cases are named by protocol, operation and query code.
func TestRefusalsOfEveryAction(t *testing.T) {
	for _, c := range everyRefusals(t) {
		for operation, body := range wiretest.Calls {
			if _, onQueue := newRequest(operation).(wire.QueueRequest); c.needsQueue && !onQueue {
				continue
			}
			for _, protocol := range []string{"JSON", "Query"} {
				if c.only != "" && c.only != protocol {
					continue
				}
				t.Run(protocol+"/"+operation+"/"+c.want.Query()+"/"+c.name, func(t *testing.T) {
					backend := new(fakeBackend)
					w := httptest.NewRecorder()
					newTestHandler(t, backend, c.config).ServeHTTP(w, c.make(t, protocol, operation, body))
					expectRefusalIn(t, protocol, w, c.want)
					if len(backend.got) > 0 {
						t.Errorf("the backend got %+v", backend.got)
					}
				})
			}
		}
	}
}

func everyRefusals(t *testing.T) []everyRefusal {
	all := []everyRefusal{
		{name: "method PUT", want: wire.UnknownOperation, make: func(_ *testing.T, protocol, operation, body string) *http.Request {
			r := httptest.NewRequest(http.MethodPut, "http://sqs.test/?Action="+operation, strings.NewReader(body))
			if protocol == "JSON" {
				r.Header.Set("X-Amz-Target", "AmazonSQS."+operation)
			}
			return r
		}},
		{name: "truncated", want: wire.Serialization, make: func(t *testing.T, protocol, operation, body string) *http.Request {
			if protocol == "JSON" {
				return jsonCall(operation, body[:len(body)-1])
			}
			return formCall("/", wiretest.Form(t, operation, body)+"&x=%")
		}},
		{name: "body over the limit", want: wire.InvalidParameterValue, config: Config{maxBodyBytes: 10},
			make: func(t *testing.T, protocol, operation, body string) *http.Request {
				if protocol == "JSON" {
					return jsonCall(operation, body+strings.Repeat(" ", 10))
				}
				return formCall("/", wiretest.Form(t, operation, body))
			}},
		{name: "no QueueUrl", want: wire.QueueDoesNotExist, only: "JSON", needsQueue: true, make: withoutQueue},
		{name: "no QueueUrl", want: wire.InvalidAddress, only: "Query", needsQueue: true, make: withoutQueue},
	}
	return append(all, unauthenticated(t)...)
}

func withoutQueue(t *testing.T, protocol, operation, body string) *http.Request {
	body = strings.Replace(body, `"QueueUrl"`, `"Other"`, 1)
	if protocol == "JSON" {
		return jsonCall(operation, body)
	}
	return formCall("/", wiretest.Form(t, operation, body))
}
