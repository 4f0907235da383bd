// Command example is a mailer with a producer, a worker, retry backoff and a dead-letter queue. It enqueues three mails, and exits once
// each is sent or dead-lettered. run.sh starts it with a server; see docs/use/example.md.
package main

import (
	"context"
	"errors"
	"fmt"
	"log"
	"os"
	"os/signal"
	"sync"
	"time"

	"github.com/aws/aws-sdk-go-v2/config"
	"github.com/aws/aws-sdk-go-v2/service/sqs"
)

func main() {
	log.SetFlags(log.Ltime)
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt)
	defer stop()
	if err := run(ctx); err != nil {
		log.Fatal(err)
	}
}

func run(ctx context.Context) error {
	if os.Getenv("AWS_ENDPOINT_URL_SQS") == "" {
		return errors.New("AWS_ENDPOINT_URL_SQS is not set, so the SDK would call AWS: use run.sh")
	}

	settings, err := config.LoadDefaultConfig(ctx)
	if err != nil {
		return err
	}
	queue, err := OpenQueue(ctx, sqs.NewFromConfig(settings))
	if err != nil {
		return err
	}

	for _, to := range []string{"ada@example.org", "busy@example.org", "nobody@example.org"} {
		if err := queue.Enqueue(ctx, Mail{To: to, Text: "Welcome!"}); err != nil {
			return err
		}
	}

	ctx, stop := context.WithCancel(ctx)
	var workers sync.WaitGroup
	defer workers.Wait()
	defer stop()
	workers.Go(func() { queue.Work(ctx, fakeSender()) })
	return reportWhenDone(ctx, queue)
}

// reportWhenDone waits until the queue is empty. A real service would wait for its shutdown signal instead.
func reportWhenDone(ctx context.Context, queue *Queue) error {
	for {
		pending, err := queue.Pending(ctx)
		if err != nil {
			return err
		}
		if pending == 0 {
			break
		}
		time.Sleep(100 * time.Millisecond)
	}

	failed, err := queue.Failed(ctx)
	if err != nil {
		return err
	}
	log.Printf("dead letters in mail-failed: %d", failed)
	return nil
}

// fakeSender stands in for a mail server.
func fakeSender() Sender {
	isBusy := true
	return func(_ context.Context, mail Mail) error {
		switch {
		case mail.To == "nobody@example.org":
			return fmt.Errorf("%s: no such mailbox", mail.To)
		case mail.To == "busy@example.org" && isBusy:
			isBusy = false
			return fmt.Errorf("%s: try again later", mail.To)
		}
		log.Printf("sent to %s", mail.To)
		return nil
	}
}
