package sqsdtest_test

import (
	"testing"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/service/sqs"

	"sqsd/cmd/sqsd/sqsdtest"
)

// queue is a queue on a dedicated server.
type queue struct {
	*testing.T
	server *sqsdtest.Server
	client *sqs.Client
	url    *string
}

func newQueue(t *testing.T, name string, attributes map[string]string) *queue {
	t.Helper()
	t.Parallel()
	return createQueue(t, name, attributes)
}

func createQueue(t *testing.T, name string, attributes map[string]string) *queue {
	t.Helper()
	s := sqsdtest.Start(t)
	client := sqs.NewFromConfig(s.Config())
	made, err := client.CreateQueue(t.Context(), &sqs.CreateQueueInput{QueueName: &name, Attributes: attributes})
	if err != nil {
		t.Fatal(err)
	}
	return &queue{t, s, client, made.QueueUrl}
}

func (q *queue) send(in sqs.SendMessageInput) {
	q.Helper()
	in.QueueUrl = q.url
	if _, err := q.client.SendMessage(q.Context(), &in); err != nil {
		q.Fatal(err)
	}
}

// want receives, and checks the bodies.
func (q *queue) want(bodies ...string) {
	q.Helper()
	got, err := q.client.ReceiveMessage(q.Context(), &sqs.ReceiveMessageInput{QueueUrl: q.url, MaxNumberOfMessages: 10})
	if err != nil {
		q.Fatal(err)
	}
	if len(got.Messages) != len(bodies) {
		q.Fatalf("received %d messages, want %q", len(got.Messages), bodies)
	}
	for i, m := range got.Messages {
		if *m.Body != bodies[i] {
			q.Errorf("received %q, want %q", *m.Body, bodies[i])
		}
	}
}

func TestVisibilityTimeoutExpires(t *testing.T) {
	q := newQueue(t, "jobs", nil)
	q.send(sqs.SendMessageInput{MessageBody: aws.String("a")})
	q.want("a")
	q.server.Advance(29 * time.Second)
	q.want()
	q.server.Advance(time.Second)
	q.want("a")
}

func TestFaultInjectionStops(t *testing.T) {
	q := newQueue(t, "jobs", nil)
	q.send(sqs.SendMessageInput{MessageBody: aws.String("a")})
	q.server.Chaos(1, sqsdtest.Rates{Empty: 1})
	q.want()
	q.server.StopChaos()
	q.want("a")
}

func TestDelayExpires(t *testing.T) {
	q := newQueue(t, "jobs", nil)
	q.send(sqs.SendMessageInput{MessageBody: aws.String("a"), DelaySeconds: 900})
	q.server.Advance(899 * time.Second)
	q.want()
	q.server.Advance(time.Second)
	q.want("a")
}

func TestMessagesExpire(t *testing.T) {
	q := newQueue(t, "jobs", nil)
	q.send(sqs.SendMessageInput{MessageBody: aws.String("a")})
	q.server.Advance(4*24*time.Hour - time.Minute)
	if n := len(q.server.Messages(*q.url)); n != 1 {
		t.Fatalf("%d messages before the end of the retention period, want 1", n)
	}
	q.server.Advance(time.Minute)
	if left := q.server.Messages(*q.url); len(left) != 0 {
		t.Errorf("after the retention period there is still %+v", left)
	}
	q.want()
}

func TestDeduplicationIDExpires(t *testing.T) {
	q := newQueue(t, "jobs.fifo", map[string]string{"FifoQueue": "true", "VisibilityTimeout": "0"})
	again := sqs.SendMessageInput{MessageBody: aws.String("a"), MessageGroupId: aws.String("g"), MessageDeduplicationId: aws.String("1")}
	q.send(again)
	q.server.Advance(5*time.Minute - 10*time.Second)
	q.send(again)
	q.want("a")
	q.server.Advance(10 * time.Second)
	q.send(again)
	q.want("a", "a")
}

func TestLongPollEnds(t *testing.T) {
	q := newQueue(t, "jobs", nil)
	began, answered := time.Now(), make(chan int)
	go func() {
		got, err := q.client.ReceiveMessage(t.Context(), &sqs.ReceiveMessageInput{QueueUrl: q.url, WaitTimeSeconds: 20})
		if err != nil {
			t.Error(err)
		}
		answered <- len(got.Messages)
	}()
	for waits := true; waits; { // the poll may come after the first step
		select {
		case n := <-answered:
			waits = false
			if n != 0 {
				t.Errorf("an empty queue gave %d messages", n)
			}
		default:
			q.server.Advance(20 * time.Second)
		}
	}
	if took := time.Since(began); took >= 20*time.Second { // the poll's wait time
		t.Errorf("the poll took %v", took)
	}
}
