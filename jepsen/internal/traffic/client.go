// Package traffic has the clients of the load tests, and the [Ledger] that audits their messages. "make overload" and "make backlog" use
// the inexpensive [Client]. "make soak" and the lab use the AWS SDK through a [Balancer].
//
// The client and the tracker of sqsbench do not fit these tests. That client keeps copies of a request and its response, which would take
// gigabytes under overload. That tracker knows messages by the server's ID, so it cannot tell that a rejected send was delivered.
package traffic

import (
	"bytes"
	"context"
	"encoding/base64"
	"fmt"
	"math/rand/v2"
	"strconv"
	"time"

	"sqsd/jepsen/harness"
)

// A body is the message's ID in idDigits digits, followed by a random part of filler.
const idDigits = 12

// filler needs no escaping in JSON, and has no repetitions that the nodes could compress.
var filler = func() []byte {
	random := make([]byte, 6<<20)
	rand.NewChaCha8([32]byte{}).Read(random)
	return base64.StdEncoding.AppendEncode(nil, random)
}()

// padding returns a random part of filler.
func padding(size int) []byte { return filler[rand.IntN(len(filler)-size):][:size] }

// Client uses one queue. It shares the machine with the nodes, so it neither encodes nor decodes message bodies.
type Client struct {
	connection
	queue   string
	size    int
	ledger  *Ledger
	Keep    bool // received messages are not deleted
	Timed   bool
	Spans   []Span        // of all requests, if Timed
	Slowest time.Duration // the longest round in a Load, with its retries
}

// Span is the duration of a request.
type Span struct{ Start, End time.Time }

// NewClient returns a client that sends messages of the given size. If it has several addresses, it fails over after each error.
func NewClient(queue string, size int, l *Ledger, addresses ...string) *Client {
	return &Client{connection: connection{addresses: addresses}, queue: queue, size: size, ledger: l}
}

// round sends a message, receives up to ten and deletes them. The end of ctx stops retries, but abandons no request.
func (c *Client) round(ctx context.Context) {
	if retry(ctx, c.Send) {
		c.consume(ctx, 0)
	}
}

// Drain consumes what is left in the queue, and closes the connection. It waits only if acknowledged messages are missing.
func (c *Client) Drain() {
	defer c.Close()
	ctx, cancel := context.WithTimeout(context.Background(), harness.WaitLimit)
	defer cancel()
	for ctx.Err() == nil {
		if !c.consume(ctx, 0) && (c.ledger.Audit().Stranded == 0 || !c.consume(ctx, 2)) {
			return
		}
	}
}

func retry(ctx context.Context, attempt func() error) (succeeded bool) {
	for attempt() != nil {
		if ctx.Err() != nil {
			return false
		}
	}
	return true
}

// Send makes one attempt to send a message.
func (c *Client) Send() error {
	id := c.ledger.newID()
	start := fmt.Appendf(nil, `{"QueueUrl":"%s","MessageBody":"%0*d`, c.queue, idDigits, id)
	err := c.call("SendMessage", nil, start, padding(c.size-idDigits), []byte(`"}`))
	c.ledger.recordSend(id, err)
	return err
}

// consume receives up to ten messages and deletes them.
func (c *Client) consume(ctx context.Context, waitSeconds int) (found bool) {
	var entries [][]byte
	read := func(key, value []byte) {
		switch string(key) {
		case "Body":
			c.ledger.recordDelivery(c.idOf(value))
		case "ReceiptHandle":
			entries = append(entries, fmt.Appendf(nil, `{"Id":"%d","ReceiptHandle":"%s"}`, len(entries), value))
		}
	}

	request := fmt.Appendf(nil, `{"QueueUrl":"%s","MaxNumberOfMessages":10,"WaitTimeSeconds":%d}`, c.queue, waitSeconds)
	retry(ctx, func() error { return c.call("ReceiveMessage", read, request) })
	if entries == nil || c.Keep {
		return entries != nil
	}

	readFailure := func(key, value []byte) {
		if string(key) == "Code" {
			c.ledger.recordError("DeleteMessageBatch", fmt.Errorf("an entry failed with %s", value))
		}
	}
	request = fmt.Appendf(nil, `{"QueueUrl":"%s","Entries":[%s]}`, c.queue, bytes.Join(entries, []byte(",")))
	retry(ctx, func() error { return c.call("DeleteMessageBatch", readFailure, request) })
	return true
}

// idOf returns the ID in a body, or -1 if no client sent such a body.
func (c *Client) idOf(body []byte) int {
	if len(body) != c.size {
		return -1
	}
	if id, err := strconv.Atoi(string(body[:idDigits])); err == nil {
		return id
	}
	return -1
}

func (c *Client) call(action string, read func(key, value []byte), request ...[]byte) error {
	start := time.Now()
	err := c.post(action, read, request)
	if c.Timed {
		c.Spans = append(c.Spans, Span{start, time.Now()})
	}
	if err != nil {
		c.ledger.recordError(action, err)
		c.failOver()
	}
	return err
}
