package sqsdtest_test

import (
	"testing"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/service/sqs"

	"sqsd/cmd/sqsd/sqsdtest"
)

func Example() {
	_ = func(t *testing.T) { // TestFailedJobIsRetried
		s := sqsdtest.Start(t)
		client := sqs.NewFromConfig(s.Config())
		queue, err := client.CreateQueue(t.Context(), &sqs.CreateQueueInput{QueueName: aws.String("jobs")})
		if err != nil {
			t.Fatal(err)
		}
		send := &sqs.SendMessageInput{QueueUrl: queue.QueueUrl, MessageBody: aws.String("hello")}
		if _, err := client.SendMessage(t.Context(), send); err != nil {
			t.Fatal(err)
		}

		receive := &sqs.ReceiveMessageInput{QueueUrl: queue.QueueUrl}
		if _, err := client.ReceiveMessage(t.Context(), receive); err != nil {
			t.Fatal(err) // the message is received but not deleted
		}
		s.Advance(31 * time.Second)
		if again, err := client.ReceiveMessage(t.Context(), receive); err != nil || len(again.Messages) != 1 {
			t.Errorf("after its visibility timeout the message is not there: %v", err)
		}
	}
}

func ExampleServer_Messages() {
	_ = func(t *testing.T, s *sqsdtest.Server) {
		for _, m := range s.Messages("jobs-dead") {
			t.Errorf("a job has failed %s times: %s", m.Attributes["ApproximateReceiveCount"], m.Body)
		}
	}
}
