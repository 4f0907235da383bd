package sqsdtest_test

import (
	"context"
	"fmt"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/service/sqs"
	"github.com/aws/aws-sdk-go-v2/service/sqs/types"

	"sqsd/cmd/sqsd/sqsdtest"
)

// worker drains the queue "orders" and exits. Each order changes the price of an item, and gets a receipt in the queue "receipts".
//
// A second worker, its colleague, shares the queue. A worker sleeps by advancing the server's clock.
type worker struct {
	bug       bug
	server    *sqsdtest.Server
	client    *sqs.Client
	orders    *string
	receipts  *string
	database  *database
	colleague *worker
}

// bug is the one mistake that a worker makes, or none.
type bug int

// These bugs are commonly reported.
const (
	noBug           bug = iota
	notIdempotent       // repeats a job when it is redelivered
	deletesFirst        // deletes a message before its work is done
	trustsTimeout       // assumes that the visibility timeout guarantees exclusive access to its message
	ignoresFailed       // checks the status of a batch, but not its entries
	trustsOrder         // assumes that the last message received is the newest
	trustsCounters      // exits as soon as the queue reports no messages
	stopsAtEmpty        // exits after an empty receive
	givesUp             // exits when a call fails
	skipsDone           // does not delete a message whose job is done, and so receives it forever
	remembersUndone     // rolls back its work when a delete fails, but still records it as done
)

// database is what workers share.
type database struct {
	jobs   map[string]state
	sold   map[string]int // how often each job had its effect
	prices map[string]int
}

type state int

const (
	untouched state = iota
	begun
	done
)

const timeout = 30 * time.Second // the visibility timeout

// run works until the queue is empty. It returns false if that takes implausibly many receives.
func (w *worker) run(ctx context.Context) bool {
	empty := 0
	for range 100 {
		if w.bug == trustsCounters && w.isEmpty(ctx) {
			return true
		}
		found, err := w.turn(ctx)
		switch {
		case err != nil && w.bug == givesUp:
			return true
		case err == nil && found == 0 && w.bug == stopsAtEmpty:
			return true
		case err == nil && found > 0:
			empty = 0
			continue
		}
		w.server.Advance(timeout) // failed messages become visible again
		if !w.isEmpty(ctx) {
			empty = 0
		} else if empty++; empty == 2 { // a single count may be stale
			return true
		}
	}
	return false
}

func (w *worker) isEmpty(ctx context.Context) bool {
	names := []types.QueueAttributeName{"ApproximateNumberOfMessages", "ApproximateNumberOfMessagesNotVisible"}
	got, err := w.client.GetQueueAttributes(ctx, &sqs.GetQueueAttributesInput{QueueUrl: w.orders, AttributeNames: names})
	return err == nil && got.Attributes[string(names[0])] == "0" && got.Attributes[string(names[1])] == "0"
}

// turn handles the messages of one receive.
func (w *worker) turn(ctx context.Context) (found int, err error) {
	got, err := w.client.ReceiveMessage(ctx, &sqs.ReceiveMessageInput{QueueUrl: w.orders, MaxNumberOfMessages: 10})
	if err != nil || len(got.Messages) == 0 {
		return 0, err
	}
	if w.bug == deletesFirst {
		if _, err := w.delete(ctx, got.Messages); err != nil {
			return 0, err
		}
	}
	var finished []types.Message
	for _, m := range got.Messages {
		if w.handle(ctx, *m.Body) {
			finished = append(finished, m)
		}
	}
	if len(finished) == 0 {
		return len(got.Messages), nil
	}
	failed, err := w.confirm(ctx, finished)
	if err != nil || w.bug == deletesFirst {
		return len(got.Messages), err
	}
	if w.bug != ignoresFailed {
		finished = without(finished, failed)
	}
	if len(finished) == 0 {
		return len(got.Messages), nil
	}
	failed, err = w.delete(ctx, finished)
	if w.bug == remembersUndone {
		for i, m := range finished {
			if err != nil || failed[fmt.Sprint(i)] {
				w.database.sold[*m.Body]--
			}
		}
	}
	return len(got.Messages), err
}

// handle does a job, unless it is done. It returns false if the message must stay.
func (w *worker) handle(ctx context.Context, job string) bool {
	d := w.database
	switch {
	case w.bug == notIdempotent:
	case d.jobs[job] == begun:
		return false // if the other worker fails, the message is redelivered
	case d.jobs[job] == done:
		return w.bug != skipsDone
	}
	if w.bug != trustsTimeout {
		d.jobs[job] = begun
	}
	if w.colleague != nil { // the job takes time, during which other workers run
		_, _ = w.colleague.turn(ctx) // failed messages are redelivered
	}
	var item string
	var change int
	if _, err := fmt.Sscanf(job, "%s %d", &item, &change); err != nil {
		panic(err)
	}
	if change > d.prices[item] || w.bug == trustsOrder {
		d.prices[item] = change
	}
	d.sold[job]++
	d.jobs[job] = done
	return true
}

// confirm sends the receipts, and returns the ids of those that failed.
func (w *worker) confirm(ctx context.Context, jobs []types.Message) (failed map[string]bool, err error) {
	in := &sqs.SendMessageBatchInput{QueueUrl: w.receipts}
	for i, m := range jobs {
		in.Entries = append(in.Entries, types.SendMessageBatchRequestEntry{Id: aws.String(fmt.Sprint(i)), MessageBody: m.Body})
	}
	got, err := w.client.SendMessageBatch(ctx, in)
	if err != nil {
		return nil, err
	}
	return ids(got.Failed), nil
}

func (w *worker) delete(ctx context.Context, jobs []types.Message) (failed map[string]bool, err error) {
	in := &sqs.DeleteMessageBatchInput{QueueUrl: w.orders}
	for i, m := range jobs {
		in.Entries = append(in.Entries, types.DeleteMessageBatchRequestEntry{Id: aws.String(fmt.Sprint(i)), ReceiptHandle: m.ReceiptHandle})
	}
	got, err := w.client.DeleteMessageBatch(ctx, in)
	if err != nil {
		return nil, err
	}
	return ids(got.Failed), nil
}

func ids(entries []types.BatchResultErrorEntry) map[string]bool {
	all := map[string]bool{}
	for _, e := range entries {
		all[*e.Id] = true
	}
	return all
}

func without(jobs []types.Message, failed map[string]bool) (left []types.Message) {
	for i, m := range jobs {
		if !failed[fmt.Sprint(i)] {
			left = append(left, m)
		}
	}
	return left
}
