package main

import (
	"context"
	"errors"
	"testing"
	"time"

	"github.com/aws/aws-sdk-go-v2/service/sqs"

	"sqsd/cmd/sqsd/sqsdtest"
)

func TestSentMailIsDeleted(t *testing.T) {
	server, queue := startWithOneMail(t)
	var got Mail
	must(t, queue.workOnce(t.Context(), func(_ context.Context, mail Mail) error {
		got = mail
		return nil
	}))
	if got != welcome {
		t.Errorf("sent %+v, want %+v", got, welcome)
	}
	wantMessages(t, server, "mail", 0)
}

func TestFailedMailIsRetriedAfterABackoff(t *testing.T) {
	server, queue := startWithOneMail(t)
	must(t, queue.workOnce(t.Context(), fail))
	server.Advance(time.Second)
	if state := server.Messages("mail")[0].State; state != sqsdtest.Visible {
		t.Fatalf("after its backoff the mail is %v", state)
	}
	must(t, queue.workOnce(t.Context(), succeed))
	wantMessages(t, server, "mail", 0)
}

func TestMailThatKeepsFailingIsDeadLettered(t *testing.T) {
	server, queue := startWithOneMail(t)
	for range maxAttempts {
		must(t, queue.workOnce(t.Context(), fail))
		server.Advance(time.Minute)
	}
	receive(t, queue) // the receive that would exceed the limit moves the message
	wantMessages(t, server, "mail", 0)
	wantMessages(t, server, "mail-failed", 1)
}

func TestMailSurvivesACrashedWorker(t *testing.T) {
	server, queue := startWithOneMail(t)
	receive(t, queue) // a worker takes the mail, and never responds
	server.Advance(time.Minute)
	must(t, queue.workOnce(t.Context(), succeed))
	wantMessages(t, server, "mail", 0)
}

func TestShutdownFinishesTheCurrentMail(t *testing.T) {
	server, queue := startWithOneMail(t)
	ctx, shutDown := context.WithCancel(t.Context())
	defer shutDown()
	queue.Work(ctx, func(ctx context.Context, _ Mail) error {
		shutDown()
		return ctx.Err()
	})
	wantMessages(t, server, "mail", 0)
}

var welcome = Mail{To: "ada@example.org", Text: "Welcome!"}

func succeed(context.Context, Mail) error { return nil }

func fail(context.Context, Mail) error { return errors.New("the mail server is down") }

func startWithOneMail(t *testing.T) (*sqsdtest.Server, *Queue) {
	server := sqsdtest.Start(t)
	queue, err := OpenQueue(t.Context(), sqs.NewFromConfig(server.Config()))
	must(t, err)
	must(t, queue.Enqueue(t.Context(), welcome))
	return server, queue
}

func receive(t *testing.T, queue *Queue) {
	t.Helper()
	_, err := queue.client.ReceiveMessage(t.Context(), &sqs.ReceiveMessageInput{QueueUrl: queue.url})
	must(t, err)
}

func wantMessages(t *testing.T, server *sqsdtest.Server, queue string, want int) {
	t.Helper()
	if got := server.Messages(queue); len(got) != want {
		t.Errorf("%s has %d messages, want %d: %+v", queue, len(got), want, got)
	}
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
