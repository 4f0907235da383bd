// Package module belongs to a separate module that uses sqsdtest.
package module

import (
	"runtime"
	"slices"
	"testing"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/service/sqs"

	"sqsd/cmd/sqsd/sqsdtest"
	"sqsd/jepsen/harness"
)

// retry sends a message and receives it twice.
func retry(t *testing.T) {
	s := sqsdtest.Start(t)
	client := sqs.NewFromConfig(s.Config())
	queue, err := client.CreateQueue(t.Context(), &sqs.CreateQueueInput{QueueName: aws.String("jobs")})
	if err != nil {
		t.Fatal(err)
	}
	send := &sqs.SendMessageInput{QueueUrl: queue.QueueUrl, MessageBody: aws.String(t.Name())}
	if _, err := client.SendMessage(t.Context(), send); err != nil {
		t.Fatal(err)
	}
	for range 2 {
		got, err := client.ReceiveMessage(t.Context(), &sqs.ReceiveMessageInput{QueueUrl: queue.QueueUrl})
		if err != nil || len(got.Messages) != 1 || *got.Messages[0].Body != t.Name() {
			t.Fatalf("received %v, %v", got, err)
		}
		s.Advance(30 * time.Second)
	}
}

func TestHundredConcurrentServersLeakNothing(t *testing.T) {
	t.Run("first", retry) // completes one-time initialization
	memory, goroutines := heap(), runtime.NumGoroutine()
	t.Run("all", func(t *testing.T) {
		for range 100 {
			t.Run("", func(t *testing.T) {
				t.Parallel()
				retry(t)
			})
		}
	})
	for until := time.Now().Add(time.Minute); runtime.NumGoroutine() > goroutines; runtime.Gosched() {
		if time.Now().After(until) {
			t.Fatalf("%d goroutines, and %d before", runtime.NumGoroutine(), goroutines)
		}
	}
	if now := heap(); now > memory+2<<20 {
		t.Errorf("%d KiB of memory, and %d before", now>>10, memory>>10)
	}
}

func heap() uint64 {
	var m runtime.MemStats
	runtime.GC()
	runtime.GC() // pools survive the first collection
	runtime.ReadMemStats(&m)
	return m.HeapAlloc
}

func TestServerStartsAndStopsWithin30Milliseconds(t *testing.T) {
	var took []time.Duration
	for range 101 {
		began := time.Now()
		t.Run("", func(t *testing.T) { sqsdtest.Start(t) })
		took = append(took, time.Since(began))
	}
	slices.Sort(took)
	if t.Logf("median %v, longest %v", took[50], took[100]); harness.TooSlow(took[50], 30*time.Millisecond) {
		t.Error("that is too long")
	}
}
