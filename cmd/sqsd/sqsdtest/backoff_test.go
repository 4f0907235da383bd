package sqsdtest_test

import (
	"strings"
	"testing"
	"time"

	"github.com/aws/aws-sdk-go-v2/service/sqs"
)

func (q *queue) setBackoff(schedule string) {
	q.Helper()
	tags := map[string]string{"sqsd:retry-backoff": schedule}
	if _, err := q.client.TagQueue(q.Context(), &sqs.TagQueueInput{QueueUrl: q.url, Tags: tags}); err != nil {
		q.Fatal(err)
	}
}

func TestInvokeRetriesAFailureAfterTheBackoff(t *testing.T) {
	inBubble(t, func(q *queue) {
		q.setBackoff("1m jitter=0")
		q.put("bad")
		for _, backoff := range []time.Duration{time.Minute, 2 * time.Minute} {
			q.wantBatch(1, rejectBad)
			q.server.Advance(29*time.Second + backoff)
			q.wantBatch(0, rejectBad)
			q.server.Advance(time.Second)
		}
		q.wantBatch(1, rejectBad)
	})
}

func TestRestOfALargeBatchSkipsTheBackoff(t *testing.T) {
	inBubble(t, func(q *queue) {
		q.setBackoff("1m")
		for range 7 {
			q.put(strings.Repeat("a", 1<<20))
		}
		q.wantBatch(5, rejectBad)
		q.wantBatch(2, rejectBad)
	})
}
