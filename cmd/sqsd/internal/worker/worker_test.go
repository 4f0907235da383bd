package worker

import (
	"fmt"
	"io"
	"maps"
	"net/http"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/aws/aws-lambda-go/events"
	"github.com/aws/aws-sdk-go-v2/service/sqs"
	"github.com/aws/aws-sdk-go-v2/service/sqs/types"
	smithyhttp "github.com/aws/smithy-go/transport/http"

	"sqsd/cmd/sqsd/internal/lambda"
	"sqsd/cmd/sqsd/sqsdtest"
)

func TestSuccessfulCallDeletesMessages(t *testing.T) {
	for _, body := range []string{`null`, `"done"`, `[1]`, `{"statusCode":200,"errorMessage":null}`, `{"batchItemFailures":[]}`} {
		withQueue(t, "q", func(f *fixture) {
			f.Protocol = Lambda{}
			f.send("a1", "a2")
			f.start(respond(200, body))
			f.wantStored("")
			f.wantLogged("WARN", 0)
		})
	}
}

func TestFailureKeepsMessageAndLogsOneLine(t *testing.T) {
	for reason, target := range map[string]http.HandlerFunc{
		"function error":               respond(200, `{}`, "X-Amz-Function-Error", "Unhandled"),
		"--log-level debug":            respond(502, `{"errorType":"Runtime.ExitError"}`),
		"not JSON":                     respond(200, `Task timed out after 3.00 seconds`),
		"--allow-empty-response":       respond(200, ``),
		"status 202":                   respond(202, ``),
		"status 307":                   respond(307, ``, "Location", "https://target.invalid/secret/?secret"),
		"status 500":                   respond(500, ``),
		"exceeds 6 MiB":                respond(200, strings.Repeat(" ", lambda.MaxPayloadBytes+1)),
		"unexpected EOF":               respond(200, `{}`, "Content-Length", "9"),
		"--report-batch-item-failures": function(func(string) bool { return false }),
		"no valid response":            func(http.ResponseWriter, *http.Request) { panic(http.ErrAbortHandler) },
		"no response within 500ms":     func(http.ResponseWriter, *http.Request) { time.Sleep(time.Second) },
	} {
		withQueue(t, "q", func(f *fixture) {
			f.Protocol, f.Timeout = Lambda{}, 500*time.Millisecond
			f.send("a1")
			id := f.server.Messages("q")[0].ID
			f.start(target)
			f.wantStored("a1:1")
			f.wantCalls(1)
			f.wantLogged(id, 1)
			f.wantLogged(reason, 1)
			f.wantLogged("secret", 0)
		})
	}
}

func TestFailedMessageReturnsAfterRetryDelay(t *testing.T) {
	for delay, setting := range map[time.Duration]*time.Duration{30 * time.Second: nil, 5 * time.Second: new(5 * time.Second)} {
		withQueue(t, "q", func(f *fixture) {
			f.RetryAfter = setting
			f.send("a1")
			f.start(respond(500, ""))
			f.advance(delay - 2*time.Second)
			f.wantCalls(1)
			f.advance(2 * time.Second)
			f.wantCalls(2)
		})
	}
}

func TestPartialFailureExtendsToRestOfFIFOGroup(t *testing.T) {
	for queue, want := range map[string]string{"q": "a2:1", "q.fifo": "a2:1 a3:1"} {
		withQueue(t, queue, func(f *fixture) {
			f.send("a1", "a2", "a3", "b1")
			f.start(function(func(body string) bool { return body != "a2" }))
			f.wantStored(want)
		})
	}
}

func TestLargeBatchIsSplitAndSkipsFailedGroups(t *testing.T) {
	skipIfShort(t)
	withQueue(t, "q.fifo", func(f *fixture) {
		for _, name := range []string{"a1", "a2", "a3", "b1"} {
			f.send(name + strings.Repeat(`"`, 1<<20-2))
		}
		seen := ""
		f.start(function(func(body string) bool {
			seen += body[:2]
			return body[:2] != "a2"
		}))
		if f.wantStored("a2:1 a3:0"); seen != "a1a2b1" {
			f.Errorf("the function got %s", seen)
		}
	})
}

func TestSlowCallKeepsItsMessageHidden(t *testing.T) {
	withQueue(t, "q.fifo", func(f *fixture) {
		f.Concurrency = 2
		f.send("a1")
		f.server.FailNext(sqsdtest.Calls{Action: "ChangeMessageVisibilityBatch", Count: 4})
		f.start(func(http.ResponseWriter, *http.Request) { time.Sleep(2 * time.Minute) })
		f.advance(2 * time.Minute)
		f.wantStored("")
		f.wantCalls(1)
	})
}

func TestNothingIsReceivedBeforeTargetIsUp(t *testing.T) {
	for _, behindDocker := range []bool{false, true} {
		withQueue(t, "q", func(f *fixture) {
			f.refuses.Store(!behindDocker)
			f.hangsUp.Store(behindDocker)
			f.send("a1")
			f.start(respond(200, ""))
			f.advance(time.Hour)
			f.wantStored("a1:0")
			f.wantLogged("WARN", 1)
			f.refuses.Store(false)
			f.hangsUp.Store(false)
			f.advance(2 * time.Second)
			f.wantStored("")
		})
	}
}

func TestOutageDuringLongPollCostsNoExtraReceive(t *testing.T) {
	for _, sendAfter := range []time.Duration{0, 3 * time.Second} {
		withQueue(t, "q", func(f *fixture) {
			f.start(respond(200, ""))
			f.refuses.Store(true)
			f.advance(sendAfter)
			f.send("a1")
			f.advance(time.Minute)
			f.wantStored("a1:0")
			f.refuses.Store(false)
			f.advance(2 * time.Second)
			f.wantStored("")
			f.wantLogged("message failed", 0)
		})
	}
}

func TestShutdownFinishesCallInProgress(t *testing.T) {
	withQueue(t, "q", func(f *fixture) {
		f.BatchSize = 1
		f.send("a1", "a2")
		f.start(func(http.ResponseWriter, *http.Request) { time.Sleep(time.Minute) })
		f.stop()
		f.wantStored("a2:0")
	})
}

func TestShutdownReleasesUnsentBatch(t *testing.T) {
	withQueue(t, "q", func(f *fixture) {
		f.startOneByOne(func(events.SQSMessage) bool { return true }, "a1", "a2")
		f.stop()
		f.wantStored("a2:1")
		if state := f.server.Messages("q")[0].State; state != sqsdtest.Visible {
			f.Errorf("the message is %s", state)
		}
	})
}

func TestServerErrorsAreRetried(t *testing.T) {
	withQueue(t, "q", func(f *fixture) {
		f.send("a1")
		f.server.ThrottleNext(sqsdtest.Calls{Action: "GetQueueAttributes", Count: 4})
		f.server.FailNext(sqsdtest.Calls{Action: "ReceiveMessage", Count: 10})
		f.server.FailNext(sqsdtest.Calls{Action: "DeleteMessageBatch", Count: 10})
		f.start(respond(200, ""))
		f.advance(5 * time.Minute)
		f.wantStored("")
		f.wantCalls(1)
	})
}

func TestFIFOOrderUnderChaos(t *testing.T) {
	skipIfShort(t)
	for seed := range uint64(10) {
		withQueue(t, "q.fifo", func(f *fixture) {
			var mu sync.Mutex
			got, want := map[byte]string{}, map[byte]string{}
			for i := range 60 {
				body := fmt.Sprintf("%c%d ", 'a'+i%4, i)
				f.send(body)
				want[body[0]] += body
			}
			f.server.StartChaos(sqsdtest.Plan{Seed: seed})
			f.Concurrency, f.BatchSize = 3, 4
			f.start(function(func(body string) bool {
				mu.Lock()
				defer mu.Unlock()
				got[body[0]] += body
				return true
			}))
			if f.advance(10 * time.Minute); !maps.Equal(got, want) {
				f.Errorf("seed %d: the function got %q", seed, got)
			}
		})
	}
}

func TestBeanstalkRequest(t *testing.T) {
	withQueue(t, "q", func(f *fixture) {
		f.Protocol, f.BatchSize = Beanstalk{ContentType: "text/plain", Logger: f.Logger}, 1
		f.must(f.SQS.SendMessage(f.Context(), &sqs.SendMessageInput{
			QueueUrl: new("q"), MessageBody: new("a1"), MessageAttributes: map[string]types.MessageAttributeValue{
				"city":  {DataType: new("String"), StringValue: new("Zürich")},
				"lines": {DataType: new("String"), StringValue: new("a\r\nX-Admin: 1")},
				"image": {DataType: new("Binary.png"), BinaryValue: []byte{1}},
			},
		}))
		want := http.Header{
			"User-Agent": {"aws-sqsd/1.1"}, "Content-Type": {"text/plain"}, "Content-Length": {"2"}, "X-Aws-Sqsd-Queue": {"q"},
			"X-Aws-Sqsd-Msgid": {f.server.Messages("q")[0].ID}, "X-Aws-Sqsd-First-Received-At": {"2000-01-01T00:00:00Z"},
			"X-Aws-Sqsd-Receive-Count": {"1"}, "X-Aws-Sqsd-Attr-City": {"Zürich"}, "X-Aws-Sqsd-Sent-At": {"2000-01-01T00:00:00Z"},
			"X-Aws-Sqsd-Sender-Id": {f.server.Messages("q")[0].Attributes["SenderId"]},
		}
		f.start(func(_ http.ResponseWriter, r *http.Request) {
			if body, _ := io.ReadAll(r.Body); string(body) != "a1" || !maps.EqualFunc(r.Header, want, slices.Equal) {
				f.Errorf("the target got %q with %q", body, r.Header)
			}
		})
		f.wantStored("")
		f.wantLogged("attribute=lines", 1)
	})
}

// delayFirstExtension holds the worker's first change of visibility.
func (f *fixture) delayFirstExtension(d time.Duration) {
	var delayed atomic.Bool
	f.SQS = sqs.NewFromConfig(f.server.Config(), func(o *sqs.Options) {
		o.HTTPClient = smithyhttp.ClientDoFunc(func(r *http.Request) (*http.Response, error) {
			if strings.Contains(r.Header.Get("X-Amz-Target"), "Visibility") && !delayed.Swap(true) {
				time.Sleep(d)
			}
			return f.server.HTTPClient().Do(r)
		})
	})
}

func TestHangingExtensionDoesNotLoseLease(t *testing.T) {
	withQueue(t, "q.fifo", func(f *fixture) {
		f.Concurrency = 2
		f.delayFirstExtension(time.Minute)
		f.send("a1")
		f.start(func(http.ResponseWriter, *http.Request) { time.Sleep(time.Minute) })
		f.advance(2 * time.Minute)
		f.wantCalls(1)
	})
}

func TestLateExtensionDoesNotReplaceRetryDelay(t *testing.T) {
	withQueue(t, "q", func(f *fixture) {
		f.RetryAfter = new(time.Hour)
		f.delayFirstExtension(5 * time.Second)
		f.send("a1")
		f.start(function(func(string) bool { time.Sleep(8 * time.Second); return false }))
		f.advance(2 * time.Minute)
		f.wantCalls(1)
	})
}
