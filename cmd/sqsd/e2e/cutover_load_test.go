package e2e

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/aws/aws-sdk-go-v2/service/sns"
	"github.com/aws/aws-sdk-go-v2/service/sqs"
	"github.com/aws/aws-sdk-go-v2/service/sqs/types"
)

// side is one server of a cutover, with credentials that the other rejects.
type side struct {
	*process
	key     pair
	sqs     *sqs.Client
	sns     *sns.Client
	rounds  atomic.Int64 // of sends
	isFixed atomic.Bool  // its consumers handle the failing messages
	slow    sync.Mutex   // stalls its FIFO consumer
}

func startSide(t *testing.T) *side {
	s := &side{process: startReady(t, 2, "--access", "enforce")}
	s.key = s.addUser(t, "shop", "operator sns:operator")
	s.sqs = s.by(s.key)
	s.sns = sns.New(sns.Options{BaseEndpoint: &s.endpoint, Region: "us-east-1", Credentials: s.sqs.Options().Credentials})
	return s
}

// shop is an application that sends and receives without interruption: standard, delayed, failing, published and FIFO messages.
type shop struct {
	t             *testing.T
	producers     atomic.Pointer[side]
	stopProducers func()

	mu      sync.Mutex
	pending map[string]bool   // sent, but not handled
	handled map[string]int    // by kind
	last    map[string]string // the latest body of each kind
	late    []string          // overtaken within their FIFO group
}

func startShop(t *testing.T, on *side) *shop {
	a := &shop{t: t, pending: map[string]bool{}, handled: map[string]int{}, last: map[string]string{}}
	a.producers.Store(on)
	pace, round := time.NewTicker(25*time.Millisecond), 0
	t.Cleanup(pace.Stop)
	a.stopProducers = a.repeat(func() {
		<-pace.C
		round++
		a.produce(a.producers.Load(), round)
	})
	return a
}

// repeat calls steps concurrently, each in a loop. stop lets them finish their requests, as a graceful shutdown does.
func (a *shop) repeat(steps ...func()) (stop func()) {
	var running sync.WaitGroup
	var isStopped atomic.Bool
	for _, step := range steps {
		running.Go(func() {
			for !isStopped.Load() && !a.t.Failed() {
				step()
			}
		})
	}
	stop = func() {
		isStopped.Store(true)
		running.Wait()
	}
	a.t.Cleanup(stop)
	return stop
}

func (a *shop) succeeded(_ any, err error) bool {
	if err != nil {
		a.t.Error(err)
	}
	return err == nil
}

func (a *shop) produce(s *side, round int) {
	ctx := context.Background()
	newBody := func(kind string) *string {
		body := fmt.Sprintf("%s %06d", kind, round)
		a.mu.Lock()
		defer a.mu.Unlock()
		a.pending[body] = true
		return &body
	}
	job := &sqs.SendMessageInput{QueueUrl: new("jobs")}
	switch round % 5 {
	case 0:
		job.MessageBody = newBody("failing")
	case 1:
		job.MessageBody, job.DelaySeconds = newBody("delayed"), 2
	default:
		job.MessageBody = newBody("job")
	}
	group := fmt.Sprint("group", round%4)
	a.succeeded(s.sqs.SendMessage(ctx, job))
	order := &sqs.SendMessageInput{QueueUrl: new("orders.fifo"), MessageBody: newBody(group), MessageGroupId: &group}
	a.succeeded(s.sqs.SendMessage(ctx, order))
	a.succeeded(s.sns.Publish(ctx, &sns.PublishInput{TopicArn: new("arn:aws:sns:us-east-1:000000000000:events"), Message: newBody("event")}))
	s.rounds.Add(1)
}

// consume starts a consumer for each queue.
func (a *shop) consume(s *side, queues ...string) (stop func()) {
	var steps []func()
	for _, name := range queues {
		steps = append(steps, func() {
			out, err := s.sqs.ReceiveMessage(context.Background(), &sqs.ReceiveMessageInput{
				QueueUrl: &name, MaxNumberOfMessages: 10, WaitTimeSeconds: 1,
			})
			if a.succeeded(out, err) {
				for _, m := range out.Messages {
					a.handle(s, &name, m)
				}
			}
		})
	}
	return a.repeat(steps...)
}

func (a *shop) handle(s *side, queue *string, m types.Message) {
	ctx := context.Background()
	kind, _, _ := strings.Cut(*m.Body, " ")
	if kind == "failing" && !s.isFixed.Load() {
		a.succeeded(s.sqs.ChangeMessageVisibility(ctx, &sqs.ChangeMessageVisibilityInput{QueueUrl: queue, ReceiptHandle: m.ReceiptHandle}))
		return
	}
	isFIFO := strings.HasPrefix(kind, "group")
	if isFIFO {
		s.slow.Lock()
		defer s.slow.Unlock()
	}
	a.mu.Lock()
	if isFIFO && *m.Body < a.last[kind] {
		a.late = append(a.late, *m.Body)
	}
	a.last[kind] = *m.Body
	a.handled[kind]++
	delete(a.pending, *m.Body)
	a.mu.Unlock()
	a.succeeded(s.sqs.DeleteMessage(ctx, &sqs.DeleteMessageInput{QueueUrl: queue, ReceiptHandle: m.ReceiptHandle}))
}

// switchProducers leaves a FIFO backlog behind, which the new side's messages would overtake if they could.
func (a *shop) switchProducers(from, to *side) {
	from.slow.Lock()
	defer from.slow.Unlock()
	for _, s := range []*side{from, to} {
		a.producers.Store(s)
		goal := s.rounds.Load() + 20
		eventually(a.t, func() bool { return s.rounds.Load() >= goal || a.t.Failed() })
	}
}

// waitUntilHandled waits for the messages that have been sent so far.
func (a *shop) waitUntilHandled() {
	a.mu.Lock()
	left := slices.Sorted(maps.Keys(a.pending))
	a.mu.Unlock()
	defer func() {
		if len(left) > 0 {
			a.t.Errorf("never handled: %q", left)
		}
	}()
	eventually(a.t, func() bool {
		a.mu.Lock()
		defer a.mu.Unlock()
		left = slices.DeleteFunc(left, func(body string) bool { return !a.pending[body] })
		return len(left) == 0 || a.t.Failed()
	})
}

func (a *shop) finish() {
	a.stopProducers()
	a.waitUntilHandled()
	a.mu.Lock()
	defer a.mu.Unlock()
	if len(a.late) > 0 {
		a.t.Errorf("handled out of order: %q", a.late)
	}
	a.t.Logf("handled %v", a.handled)
}
