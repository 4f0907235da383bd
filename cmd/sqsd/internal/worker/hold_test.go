package worker

import (
	"crypto/x509"
	"encoding/json"
	"io"
	"net/http"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/aws/aws-lambda-go/events"
	"github.com/aws/aws-sdk-go-v2/service/sqs"
	smithyhttp "github.com/aws/smithy-go/transport/http"

	"sqsd/wire"
)

func forbidden(code string) smithyhttp.ClientDoFunc {
	return func(*http.Request) (*http.Response, error) {
		header := http.Header{"X-Amzn-Query-Error": {code + ";Sender"}}
		return &http.Response{StatusCode: http.StatusForbidden, Header: header, Body: http.NoBody}, nil
	}
}

// intercept passes the worker's requests to reject while the result is true.
func (f *fixture) intercept(reject smithyhttp.ClientDoFunc) *atomic.Bool {
	var isRejecting atomic.Bool
	f.SQS = sqs.NewFromConfig(f.server.Config(), func(o *sqs.Options) {
		o.HTTPClient = smithyhttp.ClientDoFunc(func(r *http.Request) (*http.Response, error) {
			if isRejecting.Load() {
				return reject(r)
			}
			return f.server.HTTPClient().Do(r)
		})
	})
	return &isRejecting
}

func TestHeldMessageSurvivesLateCredentialOrCARotation(t *testing.T) {
	for name, reject := range map[string]smithyhttp.ClientDoFunc{
		"CA":      func(*http.Request) (*http.Response, error) { return nil, x509.UnknownAuthorityError{} },
		"key":     forbidden("InvalidClientTokenId"),
		"secret":  forbidden("SignatureDoesNotMatch"),
		"session": forbidden("ExpiredToken"),
	} {
		t.Run(name, func(t *testing.T) {
			withQueue(t, "q", func(f *fixture) {
				f.deadLetterAfter(1)
				f.send("a1")
				isOutdated := f.intercept(reject)
				f.useServer(asAWS)
				f.start(respond(503, ""))
				f.advance(10 * time.Second)
				isOutdated.Store(true)
				f.advance(20 * time.Second)
				isOutdated.Store(false)
				f.advance(time.Minute)
				f.wantStored("a1:1")
			})
		})
	}
}

func TestDeniedDeleteIsNotRetried(t *testing.T) {
	withQueue(t, "q", func(f *fixture) {
		f.send("a1")
		isDenied := f.intercept(forbidden("AccessDenied"))
		f.start(func(http.ResponseWriter, *http.Request) { isDenied.Store(true) })
		f.wantLogged("cannot delete", 1)
	})
}

func TestLostMessageDoesNotDeadLetterTheRestOfItsBatch(t *testing.T) {
	withQueue(t, "q", func(f *fixture) {
		f.RetryAfter = new(time.Second)
		f.deadLetterAfter(2)
		f.startOneByOne(func(m events.SQSMessage) bool {
			if m.Body == "a1" {
				f.SQS.ChangeMessageVisibility(f.Context(), &sqs.ChangeMessageVisibilityInput{QueueUrl: &f.QueueURL, ReceiptHandle: &m.ReceiptHandle})
				f.SQS.ReceiveMessage(f.Context(), &sqs.ReceiveMessageInput{QueueUrl: &f.QueueURL})
			}
			return m.Body != "a1"
		}, "a1", "b1", "c1")
		f.advance(time.Minute)
		f.wantCalls(3)
		f.wantDrained(1)
	})
}

// otherServer changes a request, or responds to it, so that the server seems to be another one.
type otherServer func(*http.Request) *http.Response

func asAWS(r *http.Request) *http.Response {
	body, _ := io.ReadAll(r.Body)
	r.Body = io.NopCloser(strings.NewReader(strings.Replace(string(body), "sqsd:", "what:", 1)))
	r.Header.Del(wire.VisibilityModeHeader)
	return nil
}

func (f *fixture) useServer(other otherServer) {
	next := f.SQS.Options().HTTPClient
	f.SQS = sqs.NewFromConfig(f.server.Config(), func(o *sqs.Options) {
		o.HTTPClient = smithyhttp.ClientDoFunc(func(r *http.Request) (*http.Response, error) {
			if resp := other(r); resp != nil {
				return resp, nil
			}
			return next.Do(r)
		})
	})
}

func TestOutageOnAWSDeadLettersAtMostOneBatch(t *testing.T) {
	skipIfShort(t)
	withQueue(t, "q", func(f *fixture) {
		f.Concurrency = 8
		f.useServer(asAWS)
		f.deadLetterAfter(3)
		f.fill(200, "good")
		f.start(until(10*time.Minute, respond(404, "")))
		f.advance(11 * time.Minute)
		dead := len(f.server.Messages(f.deadLetterQueue()))
		if f.wantStored(""); dead > f.BatchSize {
			f.Errorf("%d dead letters", dead)
		}
	})
}

func TestRetryDelayAppliesWithoutModes(t *testing.T) {
	rejectsModes := func(r *http.Request) *http.Response {
		backoffModes := []wire.VisibilityMode{wire.VisibilityRetry, wire.VisibilityDefer, wire.VisibilityFail}
		if !slices.Contains(backoffModes, wire.VisibilityMode(r.Header.Get(wire.VisibilityModeHeader))) {
			return nil
		}
		return &http.Response{StatusCode: http.StatusBadRequest, Body: http.NoBody}
	}
	for _, server := range []otherServer{asAWS, rejectsModes} {
		withQueue(t, "q", func(f *fixture) {
			f.RetryAfter = new(3 * time.Second)
			f.useServer(server)
			f.send("a1")
			f.start(respond(500, ""))
			f.advance(6 * time.Second)
			f.wantCalls(3)
		})
	}
}

func TestSlotsShareTheDeadLettersOfAnOutageOnAWS(t *testing.T) {
	withQueue(t, "q", func(f *fixture) {
		f.Concurrency, f.RetryAfter = 4, new(time.Minute)
		f.useServer(asAWS)
		f.deadLetterAfter(1)
		f.fill(40, "good")
		f.start(until(3*time.Minute, respond(503, "")))
		f.advance(5 * time.Minute)
		f.wantDrained(1)
	})
}

func TestBadMessageIsNotHeldForEver(t *testing.T) {
	withQueue(t, "q.fifo", func(f *fixture) {
		f.useURL()
		f.useServer(asAWS)
		f.deadLetterAfter(1)
		f.send("bad!", "b2")
		f.start(poisoned(respond(503, "")))
		f.advance(unblockInterval + time.Minute) // and its visibility timeout
		f.wantDrained(1)
	})
}

func TestNoCallStartsAfterLeaseIsLost(t *testing.T) {
	withQueue(t, "q.fifo", func(f *fixture) {
		f.useServer(asAWS)
		f.deadLetterAfter(1)
		f.send("a1")
		f.start(respond(503, "", "Retry-After", "50"))
		f.server.Purge()
		f.advance(time.Minute)
		f.wantCalls(1)
	})
}

func TestHeldMessageReleasedByFunctionIsNotRetried(t *testing.T) {
	withQueue(t, "q.fifo", func(f *fixture) {
		f.BatchSize, f.RetryAfter = 1, new(time.Second)
		f.useServer(asAWS)
		f.deadLetterAfter(1)
		f.send("a1", "b1", "c1", "d1", "e1")
		f.start(func(w http.ResponseWriter, r *http.Request) {
			var event events.SQSEvent
			json.NewDecoder(r.Body).Decode(&event)
			io.WriteString(w, `{"errorType":"Later"}`)
			handle := &event.Records[0].ReceiptHandle
			f.SQS.ChangeMessageVisibility(r.Context(), &sqs.ChangeMessageVisibilityInput{QueueUrl: &f.QueueURL, ReceiptHandle: handle})
		})
		f.advance(5 * time.Second)
		f.wantCalls(maxStrikes)
		f.wantLogged("cannot extend", 1)
	})
}

func TestRejectionsDoNotOpenBreakerOnAWS(t *testing.T) {
	withQueue(t, "q", func(f *fixture) {
		f.useURL()
		f.useServer(asAWS)
		f.deadLetterAfter(1)
		f.fill(maxRejections+5, "bad!")
		f.start(respond(400, ""))
		f.advance(31 * time.Second)
		f.wantDrained(maxRejections + 5)
	})
}

func TestProbesDoNotRushThroughBacklogOnAWS(t *testing.T) {
	withQueue(t, "q", func(f *fixture) {
		f.useURL()
		f.useServer(asAWS)
		f.fill(50, "good")
		f.start(respond(500, ""))
		if calls := f.calls.Load(); calls > 2*maxStrikes {
			f.Errorf("%d calls in a second", calls)
		}
	})
}
