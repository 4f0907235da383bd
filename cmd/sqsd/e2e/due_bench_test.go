package e2e

import (
	"flag"
	"fmt"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/service/sqs"
	"github.com/aws/aws-sdk-go-v2/service/sqs/types"
)

var dueAfter = flag.Duration("due-after", 90*time.Second, "the time that BenchmarkDueAtOnce has to hide its messages")

// BenchmarkDueAtOnce ends many delays or visibility timeouts within one second, and reports the latency of another queue in their shard.
func BenchmarkDueAtOnce(b *testing.B) {
	b.Run("delays", func(b *testing.B) {
		d := newDueBench(b, 1, 1_000_000)
		d.eachBatch(func(queue *string) error { return d.send(queue, d.secondsLeft()) })
		d.measure()
	})
	b.Run("timeouts", func(b *testing.B) {
		d := newDueBench(b, 5, 100_000) // a queue has at most 120,000 messages in flight
		d.eachBatch(func(queue *string) error { return d.send(queue, 0) })
		d.eachBatch(func(queue *string) error {
			receive := &sqs.ReceiveMessageInput{QueueUrl: queue, MaxNumberOfMessages: 10, VisibilityTimeout: d.secondsLeft()}
			_, err := d.sqs.ReceiveMessage(b.Context(), receive)
			return err
		})
		d.measure()
	})
}

type dueBench struct {
	*workerBench
	sqs      *sqs.Client
	queues   []string
	messages int // per queue
	due      time.Time
}

func newDueBench(b *testing.B, queues, messages int) *dueBench {
	d := &dueBench{workerBench: newWorkerBench(b, "--shards", "1"), messages: messages, due: time.Now().Add(*dueAfter)}
	d.sqs = sqs.New(d.client().Options(), func(o *sqs.Options) { o.Retryer, o.RetryMaxAttempts = aws.NopRetryer{}, 0 })
	for i := range queues {
		d.queues = append(d.queues, fmt.Sprint("due-", i))
	}
	for _, name := range append([]string{"neighbor"}, d.queues...) {
		d.check(d.sqs.CreateQueue(b.Context(), &sqs.CreateQueueInput{QueueName: &name}))
	}
	return d
}

func (d *dueBench) secondsLeft() int32 { return int32(max(0, time.Until(d.due).Seconds())) + 1 }

func (d *dueBench) send(queue *string, delay int32) error {
	batch := &sqs.SendMessageBatchInput{QueueUrl: queue}
	for i := range 10 {
		id := fmt.Sprint(i)
		batch.Entries = append(batch.Entries, types.SendMessageBatchRequestEntry{Id: &id, MessageBody: &id, DelaySeconds: delay})
	}
	_, err := d.sqs.SendMessageBatch(d.Context(), batch)
	return err
}

// eachBatch makes a call for every ten messages of each queue.
func (d *dueBench) eachBatch(call func(queue *string) error) {
	const clients = 10
	var all sync.WaitGroup
	for client := range clients {
		all.Go(func() {
			for range len(d.queues) * d.messages / 10 / clients {
				if err := call(&d.queues[client%len(d.queues)]); err != nil {
					d.Error(err)
					return
				}
			}
		})
	}
	all.Wait()
}

func (d *dueBench) hasHidden(queue string) bool {
	const visible = types.QueueAttributeNameApproximateNumberOfMessages
	read := &sqs.GetQueueAttributesInput{QueueUrl: &queue, AttributeNames: []types.QueueAttributeName{visible}}
	got, err := d.sqs.GetQueueAttributes(d.Context(), read)
	d.check(nil, err)
	return got.Attributes[string(visible)] != fmt.Sprint(d.messages)
}

// measure sends to the neighbor until all messages are visible. The rate is fixed, so a stall counts for every send that it delays.
func (d *dueBench) measure() {
	if time.Now().After(d.due) {
		d.Fatal("the messages were not hidden in time: raise -due-after")
	}
	var latencies []time.Duration
	var mu sync.Mutex
	var all sync.WaitGroup
	for i := 0; i%200 != 199 || slices.ContainsFunc(d.queues, d.hasHidden); i++ {
		at := d.due.Add(time.Duration(i) * 5 * time.Millisecond)
		<-time.After(time.Until(at))
		all.Go(func() {
			send := &sqs.SendMessageInput{QueueUrl: aws.String("neighbor"), MessageBody: aws.String("m")}
			if _, err := d.sqs.SendMessage(d.Context(), send); err != nil {
				d.Error(err)
			}
			mu.Lock()
			defer mu.Unlock()
			latencies = append(latencies, time.Since(at))
		})
	}
	all.Wait()
	slices.Sort(latencies)
	for _, percent := range []int{50, 99, 100} {
		d.ReportMetric(1000*latencies[(len(latencies)-1)*percent/100].Seconds(), fmt.Sprintf("p%d-ms", percent))
	}
	d.ReportMetric(time.Since(d.due).Seconds(), "s-until-visible")
}
