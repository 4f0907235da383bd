package client

import (
	"cmp"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"strconv"
	"strings"
	"time"

	"github.com/go-json-experiment/json"
)

// request has the members of all requests, and entry those that batch entries share.
type request struct {
	QueueName             string            `json:",omitzero"`
	Attributes            map[string]string `json:",omitempty"`
	QueueURL              string            `json:"QueueUrl,omitzero"`
	MaxNumberOfMessages   int               `json:",omitzero"`
	WaitTimeSeconds       int               `json:",omitzero"`
	VisibilityTimeout     int               `json:",omitzero"`
	AttributeNames        []string          `json:",omitzero"`
	MessageAttributeNames []string          `json:",omitzero"`
	Entries               []entry           `json:",omitzero"`
	entry
}

type entry struct {
	ID                     string     `json:"Id,omitzero"`
	MessageBody            string     `json:",omitzero"`
	MessageAttributes      Attributes `json:",omitzero"`
	MessageGroupID         string     `json:"MessageGroupId,omitzero"`
	MessageDeduplicationID string     `json:"MessageDeduplicationId,omitzero"`
	ReceiptHandle          string     `json:",omitzero"`
}

// response has the members that the client reads from responses.
type response struct {
	QueueURL   string `json:"QueueUrl"`
	MessageID  string `json:"MessageId"`
	Messages   []Delivery
	Successful []Delivery // without receipt handles
	Failed     []struct{ Code string }
}

// Delivery is a received message.
type Delivery struct {
	MessageID     string `json:"MessageId"`
	ReceiptHandle string
}

// CreateQueue creates the queue if it is missing, a FIFO queue if its name says so, and returns its URL.
func (c *Client) CreateQueue(name string) (string, error) {
	r := request{QueueName: name, Attributes: map[string]string{}}
	if strings.HasSuffix(name, ".fifo") {
		r.Attributes["FifoQueue"] = "true"
	}
	if c.Style.QueuePolicy != "" {
		r.Attributes["Policy"] = c.Style.QueuePolicy
	}

	var out response
	err := c.ask("CreateQueue", &r, &out, 0)
	return out.QueueURL, err
}

// DeleteQueue deletes a queue.
func (c *Client) DeleteQueue(queue string) error {
	_, err := c.call("DeleteQueue", &request{QueueURL: queue})
	return err
}

// Send sends up to ten messages in one call and returns the ids of those that were accepted. An empty group is left out. The error is a
// [*BatchFailure] if some were rejected.
func (c *Client) Send(queue, group string, bodies []string) (ids []string, err error) {
	return c.SendInGroups(queue, func() string { return group }, bodies)
}

// SendInGroups is like Send, but calls group for each message.
func (c *Client) SendInGroups(queue string, group func() string, bodies []string) (ids []string, err error) {
	entries := make([]entry, len(bodies))
	for i, body := range bodies {
		entries[i] = entry{MessageBody: body, MessageAttributes: c.Style.Attributes, MessageGroupID: group()}
		if strings.HasSuffix(queue, ".fifo") {
			entries[i].MessageDeduplicationID = strconv.FormatUint(rand.Uint64(), 36)
		}
	}

	out, err := c.each("SendMessage", queue, entries)
	if len(entries) == 1 && err == nil {
		return []string{out.MessageID}, nil
	}
	for _, accepted := range out.Successful {
		ids = append(ids, accepted.MessageID)
	}
	return ids, err
}

// Receive takes up to limit messages, waiting up to wait for the first, and hides them for visibility; both are whole seconds.
func (c *Client) Receive(queue string, limit int, wait, visibility time.Duration) ([]Delivery, error) {
	r := request{QueueURL: queue, MaxNumberOfMessages: limit, WaitTimeSeconds: int(wait / time.Second),
		VisibilityTimeout: int(visibility / time.Second)}
	if len(c.Style.Attributes) > 0 {
		r.AttributeNames = []string{"All"}
		r.MessageAttributeNames = []string{"All"}
	}
	out, err := c.call("ReceiveMessage", &r)
	return out.Messages, err
}

// Delete deletes up to ten messages in one call. The error is a [*BatchFailure] if some were rejected.
func (c *Client) Delete(queue string, messages []Delivery) error {
	entries := make([]entry, len(messages))
	for i, m := range messages {
		entries[i].ReceiptHandle = m.ReceiptHandle
	}
	_, err := c.each("DeleteMessage", queue, entries)
	return err
}

// each calls an operation for one entry, or its batch variant for several.
func (c *Client) each(operation, queue string, entries []entry) (response, error) {
	if len(entries) == 1 {
		return c.call(operation, &request{QueueURL: queue, entry: entries[0]})
	}

	for i := range entries {
		entries[i].ID = strconv.Itoa(i)
	}

	out, err := c.call(operation+"Batch", &request{QueueURL: queue, Entries: entries})
	if rejected := len(entries) - len(out.Successful); err == nil && rejected > 0 {
		failure := &BatchFailure{Failed: rejected, Code: "entry missing from the response"}
		if len(out.Failed) > 0 {
			failure.Code = out.Failed[0].Code
		}
		return out, failure
	}
	return out, err
}

func (c *Client) call(operation string, r *request) (out response, err error) {
	wait := time.Duration(r.WaitTimeSeconds) * time.Second
	if c.Style.Query {
		return c.callQuery(operation, r, wait)
	}
	err = c.ask(operation, r, &out, wait)
	return out, err
}

// Do calls any operation. The request and the response use the member names of SQS. The response is a pointer, or nil.
func (c *Client) Do(operation string, request map[string]any, answer any) error {
	return c.ask(operation, request, answer, 0)
}

func (c *Client) ask(operation string, request, out any, wait time.Duration) error {
	c.payload.Reset()
	if err := json.MarshalWrite(&c.payload, request, lenient); err != nil {
		return err
	}

	answer, err := c.post(sqsProtocol(operation), c.Timeout+wait)
	if err != nil {
		return err
	}
	if answer.StatusCode != 200 {
		return parseError(answer.StatusCode, answer.Header.Get("x-amzn-query-error"), c.in.Bytes())
	}

	if c.in.Len() == 0 || out == nil { // the response has no members
		return nil
	}
	if err := json.Unmarshal(c.in.Bytes(), out, lenient); err != nil {
		return fmt.Errorf("%w: %s: %.100q: %v", errMalformed, operation, c.in.Bytes(), err)
	}
	return nil
}

// Error is an error response from the server.
type Error struct {
	Status int
	// Code is the SQS error code, for example "AWS.SimpleQueueService.NonExistentQueue", or the status if the server gave no code.
	Code string
	// Text is the server's explanation.
	Text string
}

// Error gives the code, status and explanation.
func (e *Error) Error() string { return fmt.Sprintf("%s (HTTP %d): %s", e.Code, e.Status, e.Text) }

// BatchFailure reports that the server rejected some entries of a batch and accepted the rest.
type BatchFailure struct {
	// Failed is how many entries were rejected, Code the code of the first.
	Failed int
	Code   string
}

// Error gives the number and the first code.
func (e *BatchFailure) Error() string {
	return fmt.Sprintf("%d batch entries rejected: %s", e.Failed, e.Code)
}

var errMalformed = errors.New("malformed response")

// parseError reads an error response: a header has the code, up to a semicolon, and the body the shape's name and the text.
func parseError(status int, header string, body []byte) *Error {
	var said struct {
		Type    string `json:"__type"`
		Message string `json:"message"`
	}
	if err := json.Unmarshal(body, &said); err != nil {
		said.Message = fmt.Sprintf("%.200q", body)
	}

	code, _, _ := strings.Cut(header, ";")
	shape := said.Type[strings.IndexByte(said.Type, '#')+1:]
	return &Error{Status: status, Code: cmp.Or(code, shape, fmt.Sprintf("HTTP %d", status)), Text: said.Message}
}

// CodeOf names an error for counting: the SQS code of an error response, else "timeout", "malformed response" or "connection".
func CodeOf(err error) string {
	if rejected, ok := errors.AsType[*Error](err); ok {
		return rejected.Code
	}
	if batch, ok := errors.AsType[*BatchFailure](err); ok {
		return batch.Code
	}
	if errors.Is(err, os.ErrDeadlineExceeded) {
		return "timeout"
	}
	if errors.Is(err, errMalformed) {
		return errMalformed.Error()
	}
	return "connection"
}
