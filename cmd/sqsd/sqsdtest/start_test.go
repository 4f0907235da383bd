package sqsdtest_test

import (
	"context"
	"runtime"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/service/sqs"

	"sqsd/cmd/sqsd/sqsdtest"
)

// TestCleanupLeaksNothing has a client that still polls when the test ends.
func TestCleanupLeaksNothing(t *testing.T) {
	polled := make(chan error)
	t.Run("", func(t *testing.T) {
		q := &queue{T: t, server: sqsdtest.Start(t)}
		q.client = sqs.NewFromConfig(q.server.Config(), func(o *sqs.Options) { o.RetryMaxAttempts = 1 })
		if _, err := q.client.CreateQueue(t.Context(), &sqs.CreateQueueInput{QueueName: aws.String("jobs")}); err != nil {
			t.Fatal(err)
		}
		go func() {
			_, err := q.client.ReceiveMessage(context.Background(), &sqs.ReceiveMessageInput{QueueUrl: aws.String("jobs"), WaitTimeSeconds: 20})
			polled <- err
		}()
	})
	if err := <-polled; err == nil {
		t.Error("a server answers after its test")
	}
	ours := func(stack string) bool {
		return strings.Contains(stack, "sqsd/cmd/sqsd/internal") || strings.Contains(stack, "net/http")
	}
	for until := time.Now().Add(time.Minute); ; runtime.Gosched() {
		stacks := make([]byte, 1<<20)
		stacks = stacks[:runtime.Stack(stacks, true)]
		left := strings.Split(string(stacks), "\n\n")
		if at := slices.IndexFunc(left, ours); at < 0 {
			return
		} else if time.Now().After(until) {
			t.Fatalf("a goroutine is left:\n%s", left[at])
		}
	}
}
