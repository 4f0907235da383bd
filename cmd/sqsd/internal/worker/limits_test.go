package worker

import (
	"net/http"
	"testing"
	"time"

	"github.com/aws/aws-sdk-go-v2/service/sqs"

	"sqsd/wire"
)

func (f *fixture) limitToOne(visibilityChange string) {
	tags := map[string]string{wire.MaxInFlightTag: "1", wire.VisibilityChangeTag: visibilityChange}
	f.must(f.SQS.TagQueue(f.Context(), &sqs.TagQueueInput{QueueUrl: &f.QueueURL, Tags: tags}))
}

func TestFailureOfFunctionFreesTheInFlightLimit(t *testing.T) {
	withQueue(t, "q", func(f *fixture) {
		f.limitToOne("heartbeat")
		f.send("bad!", "a1", "b1")
		f.start(function(func(body string) bool { return body != "bad!" }))
		f.wantStored("ba:1")
	})
}

func TestLongCallStaysWithinTheLimitIfChangesAreRetries(t *testing.T) {
	withQueue(t, "q", func(f *fixture) {
		f.Concurrency, f.Timeout = 2, time.Minute
		f.limitToOne("retry")
		f.send("a1", "b1")
		f.start(func(http.ResponseWriter, *http.Request) { time.Sleep(50 * time.Second) })
		f.advance(45 * time.Second)
		f.wantStored("a1:1 b1:0")
	})
}
