package worker

import (
	"bytes"
	"context"
	"io"
	"net/http"
	"strconv"
	"testing"
	"time"

	"github.com/aws/aws-sdk-go-v2/service/sqs"
	"github.com/aws/smithy-go"
	smithyhttp "github.com/aws/smithy-go/transport/http"

	"sqsd/wire"
)

func TestOutageBeyondRetentionDeadLettersBacklog(t *testing.T) {
	for _, server := range []otherServer{nil, asAWS} {
		withQueue(t, "q", func(f *fixture) {
			if server != nil {
				f.useServer(server)
			}
			f.deadLetterAfter(3)
			f.set("MessageRetentionPeriod", "60")
			f.fill(20, "good")
			f.start(respond(503, ""))
			f.advance(time.Minute)
			f.wantDrained(20)
		})
	}
}

func TestNoDelayLetsMessageExpire(t *testing.T) {
	for name, start := range map[string]func(*fixture){
		"Retry-After": func(f *fixture) { f.start(respond(429, "", "Retry-After", "3600")) },
		"--retry-after": func(f *fixture) {
			f.RetryAfter = new(time.Hour)
			f.start(respond(503, ""))
		},
		"backoff": func(f *fixture) {
			f.setBackoff("40s jitter=0")
			f.start(respond(503, ""))
		},
		"a function's visibility timeout": func(f *fixture) { f.start(function(func(string) bool { return false })) },
	} {
		t.Run(name, func(t *testing.T) {
			withQueue(t, "q", func(f *fixture) {
				f.deadLetterAfter(3)
				f.set("MessageRetentionPeriod", "60")
				f.send("a1")
				start(f)
				f.advance(time.Minute)
				f.wantDrained(1)
			})
		})
	}
}

func TestOldMessageKeepsItsDelayWithoutDeadLetterQueue(t *testing.T) {
	withQueue(t, "q", func(f *fixture) {
		f.set("MessageRetentionPeriod", "60")
		f.send("a1")
		f.start(respond(429, "", "Retry-After", "40"))
		f.advance(55 * time.Second)
		f.wantCalls(2)
	})
}

func TestOldBacklogStaysIfDeadLetterQueueWouldDeleteIt(t *testing.T) {
	for _, name := range []string{"q", "q.fifo"} {
		withQueue(t, name, func(f *fixture) {
			f.deadLetterAfter(3)
			short := map[string]string{"MessageRetentionPeriod": "60"}
			f.must(f.SQS.SetQueueAttributes(f.Context(), &sqs.SetQueueAttributesInput{QueueUrl: new(f.deadLetterQueue()), Attributes: short}))
			f.set("MessageRetentionPeriod", "600")
			f.send("a1")
			f.advance(6 * time.Minute)
			f.start(respond(429, "", "Retry-After", "100"))
			f.advance(150 * time.Second)
			f.wantCalls(2)
			f.wantLogged("sooner than its source", 1)
		})
	}
}

func TestOldBacklogStaysIfDeadLetterQueueIsUnreadable(t *testing.T) {
	withQueue(t, "q", func(f *fixture) {
		f.deadLetterAfter(3)
		f.set("MessageRetentionPeriod", "600")
		f.send("a1")
		f.advance(6 * time.Minute)
		f.useServer(func(r *http.Request) *http.Response {
			body, _ := io.ReadAll(r.Body)
			r.Body = io.NopCloser(bytes.NewReader(body))
			if !bytes.Contains(body, []byte(f.deadLetterQueue())) {
				return nil
			}
			return &http.Response{StatusCode: http.StatusForbidden, Body: http.NoBody}
		})
		f.start(respond(429, "", "Retry-After", "100"))
		f.advance(150 * time.Second)
		f.wantCalls(2)
		f.wantLogged("allow sqs:GetQueueAttributes", 1)
	})
}

var errDenied = &smithyhttp.ResponseError{
	Response: &smithyhttp.Response{Response: &http.Response{StatusCode: http.StatusForbidden}},
	Err:      &smithy.GenericAPIError{Code: "AccessDenied", Fault: smithy.FaultClient},
}

// deniedReads is a server that denies every GetQueueAttributes.
type deniedReads struct{ sqsClient }

func (deniedReads) GetQueueAttributes(context.Context, *sqs.GetQueueAttributesInput, ...sqsOption) (*sqs.GetQueueAttributesOutput, error) {
	return nil, errDenied
}

func TestDenialForgetsRetentionOfDeadLetterQueue(t *testing.T) {
	const arn = "arn:aws:sqs:us-east-1:000000000000:dead"
	q := &queue{Config: &Config{}}
	q.client.Store(new(sqsClient(deniedReads{})))
	q.attributes.Store(&queueAttributes{deadLetters: deadLetterQueue{arn: arn, retention: day}})
	if got := q.readDeadLetterQueue(t.Context(), arn); got.retention != 0 || !got.isDenied {
		t.Errorf("got %+v, want a denial without a retention period", got)
	}
}

func TestOverdueMessageDoesNotExpireSoon(t *testing.T) {
	q := &queue{Config: &Config{Timeout: DefaultTimeout}}
	q.attributes.Store(&queueAttributes{retention: day, maxReceives: 3, deadLetters: deadLetterQueue{retention: 2 * day}})
	for age, want := range map[time.Duration]bool{day / 3: false, day / 2: true, day + time.Minute: true, day + time.Hour: false} {
		sent := strconv.FormatInt(time.Now().Add(-age).UnixMilli(), 10)
		if got := q.expiresSoon(wire.Message{Attributes: wire.Pairs{{Name: "SentTimestamp", Value: sent}}}); got != want {
			t.Errorf("at an age of %v, expiresSoon is %v", age, got)
		}
	}
}

func TestRestartedRetentionProtectsMessageForHalfItsNewPeriod(t *testing.T) {
	const source = "q.fifo"
	withQueue(t, source, func(f *fixture) {
		f.deadLetterAfter(1)
		f.QueueURL = f.deadLetterQueue()
		f.deadLetterAfter(2)
		f.set("MessageRetentionPeriod", "100")
		f.start(respond(429, ""))
		for i, age := range []time.Duration{64 * time.Second, 3 * time.Minute} { // within and beyond the retention period
			body := "a" + strconv.Itoa(i)
			f.must(f.SQS.SendMessage(f.Context(), &sqs.SendMessageInput{QueueUrl: new(source), MessageBody: &body, MessageGroupId: &body}))
			for range 2 { // the second receive moves it to the worker's queue
				f.advance(age / 2)
				f.must(f.SQS.ReceiveMessage(f.Context(), &sqs.ReceiveMessageInput{QueueUrl: new(source)}))
			}
			f.advance(25 * time.Second)
			f.wantStored(body + ":1")
			f.advance(time.Minute)
			f.wantDrained(i + 1)
		}
	})
}

func TestBypassIsReportedUntilAMinuteAfterASuccess(t *testing.T) {
	withQueue(t, "q", func(f *fixture) {
		f.deadLetterAfter(3)
		f.set("MessageRetentionPeriod", "600")
		f.send("bad!")
		f.advance(5 * time.Minute)
		f.start(poisoned(respond(503, "")))
		f.advance(10 * time.Second)
		f.send("good", "a young bad! one")
		f.advance(bypassLinger - 2*time.Second)
		if !f.Metrics.bypassed.Load() {
			f.Error("the metric is 0")
		}
		f.advance(5 * time.Second)
		f.wantLogged("bypassing the circuit breaker", 1)
		f.wantLogged("the circuit breaker applies again", 1)
	})
}
