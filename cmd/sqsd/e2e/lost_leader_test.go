package e2e

import (
	"errors"
	"fmt"
	"strings"
	"syscall"
	"testing"

	"github.com/aws/aws-sdk-go-v2/aws/retry"
	"github.com/aws/aws-sdk-go-v2/service/sqs"
)

// An SDK's retry quota covers only about 35 concurrent failures.
func TestForwardedReceivesSurviveLeaderLoss(t *testing.T) {
	skipIfShort(t)
	const receives = 100
	nodes := newMembership(t, 3).start(t, 1)
	leader, other := nodes[0], nodes[1]
	leader.waitHealth(t, "/health/leader", func(_ int, body string) bool { return strings.Contains(body, `"led":1`) }) // the preferred one
	client := other.client()
	url := createQueue(t, client, "q")
	ended := make(chan error)
	for range receives {
		go func() {
			out, err := client.ReceiveMessage(t.Context(), &sqs.ReceiveMessageInput{QueueUrl: url, WaitTimeSeconds: 20})
			if err == nil {
				if attempts, _ := retry.GetAttemptResults(out.ResultMetadata); len(attempts.Results) > 1 {
					err = errors.New("the SDK had to repeat a receive")
				}
			}
			ended <- err
		}()
	}
	leader.waitHealth(t, "/metrics", func(_ int, body string) bool {
		return strings.Contains(body, fmt.Sprintf("\nsqsd_polls_waiting %d\n", receives))
	})
	leader.end(t, syscall.SIGKILL)
	for range receives {
		if err := <-ended; err != nil {
			t.Error(err)
		}
	}
}
