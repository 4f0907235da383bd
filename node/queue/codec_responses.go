package queue

import (
	"fmt"
	"reflect"

	"sqsd/node/codec"
	"sqsd/wire"
)

// Result is the outcome of a command: a response or an error.
type Result struct {
	Response wire.Response
	Err      *wire.Error
	// Transferred covers the dead letters that a receive sent to another shard. It is not part of the encoded response.
	Transferred OutboxPosition
	// Copies covers the copies that a Publish has made. It is not encoded either.
	Copies []OutboxPosition
	// Unread lists the messages that are still blank in the response to a receive; see [ReadMessages].
	Unread []Unread
}

// responseType pairs a type of response with its encoding in frames. A code never changes its meaning.
type responseType struct {
	code   byte
	make   func() wire.Response
	layout func(*codec.Coder, wire.Response)
}

// codeError precedes an error; codeEmpty stands for a success without a result.
const (
	codeError = 1
	codeEmpty = 2
)

var responseTypes = [...]responseType{
	newResponseType(3, func(c *codec.Coder, r *wire.CreateQueueResponse) { c.String(&r.QueueURL) }),
	newResponseType(4, func(c *codec.Coder, r *wire.GetQueueURLResponse) { c.String(&r.QueueURL) }),
	newResponseType(5, func(c *codec.Coder, r *wire.ListQueuesResponse) { layoutPage(c, &r.QueueURLs, &r.NextToken) }),
	newResponseType(6, func(c *codec.Coder, r *wire.GetQueueAttributesResponse) { c.Pairs(&r.Attributes) }),
	newResponseType(7, layoutSent),
	newResponseType(8, func(c *codec.Coder, r *wire.SendMessageBatchResponse) {
		codec.List(c, &r.Successful, 6, wire.MaxBatchEntries, func(c *codec.Coder, e *wire.SendMessageBatchResult) {
			c.String(&e.ID)
			layoutSent(c, &e.SendMessageResponse)
		})
		layoutFailed(c, &r.Failed)
	}),
	newResponseType(9, func(c *codec.Coder, r *wire.ReceiveMessageResponse) {
		codec.List(c, &r.Messages, 7, wire.MaxReceiveMessages, layoutMessage)
	}),
	newResponseType(10, func(c *codec.Coder, r *wire.BatchResponse) {
		codec.List(c, &r.Successful, 1, wire.MaxBatchEntries, func(c *codec.Coder, e *wire.BatchResultEntry) { c.String(&e.ID) })
		layoutFailed(c, &r.Failed)
	}),
	newResponseType(11, func(c *codec.Coder, r *wire.ListQueueTagsResponse) { c.Pairs(&r.Tags) }),
	newResponseType(12, func(c *codec.Coder, r *wire.ListDeadLetterSourceQueuesResponse) {
		layoutPage(c, &r.QueueURLs, &r.NextToken)
	}),
	newResponseType(13, func(c *codec.Coder, r *AcceptResponse) {
		c.Uint(&r.Barrier)
		c.Uint(&r.First)
		codeOutcomes(c, &r.Outcomes)
	}),
	newResponseType(14, func(c *codec.Coder, r *wire.StartMessageMoveTaskResponse) { c.String(&r.TaskHandle) }),
	newResponseType(15, func(c *codec.Coder, r *wire.CancelMessageMoveTaskResponse) {
		c.Int(&r.ApproximateNumberOfMessagesMoved)
	}),
	newResponseType(16, func(c *codec.Coder, r *wire.ListMessageMoveTasksResponse) {
		codec.List(c, &r.Results, 9, wire.MaxMoveTaskResults, layoutTask)
	}),
	newResponseType(17, func(c *codec.Coder, r *wire.PeekResponse) {
		codec.List(c, &r.Messages, 10, wire.MaxPeekResults, layoutPeeked)
		if c.Marker(0x7f, r.EvictedThrough != 0) { // from codec.FormatKeptMessages
			c.Time(&r.EvictedThrough)
			if r.EvictedThrough == 0 {
				c.Fail(codec.ErrNumber)
			}
		}
		c.Bool(&r.More)
	}),
	newResponseType(18, layoutUsers),
	newResponseType(19, layoutNodes),
	newResponseType(20, func(c *codec.Coder, r *Redirect) { c.Uint(&r.Barrier) }),
	newResponseType(21, func(c *codec.Coder, r *Listing) {
		layoutPage(c, &r.Names, &r.Next)
		c.Uint32(&r.Shards)
	}),
	newResponseType(22, func(c *codec.Coder, r *IngestResponse) {
		c.Uint(&r.Barrier)
		c.Uint(&r.Ingested)
		c.String(&r.After)
	}),
	newResponseType(23, layoutNamespace),
	newResponseType(24, func(c *codec.Coder, r *wire.PairsResponse) { c.Pairs(&r.Pairs) }),
	newResponseType(25, func(c *codec.Coder, r *wire.Page) { layoutPage(c, &r.Keys, &r.Next) }),
	newResponseType(26, func(c *codec.Coder, r *wire.SubscribeResponse) { c.String(&r.ID) }),
	newResponseType(27, func(c *codec.Coder, r *wire.PublishResponse) {
		codec.List(c, &r.Messages, 2, wire.MaxBatchEntries, layoutSent)
	}),
	newResponseType(28, layoutFilters),
}

var (
	responsesByCode = map[byte]*responseType{}
	responsesByType = map[reflect.Type]*responseType{}
)

func init() {
	for i := range responseTypes {
		a := &responseTypes[i]
		responsesByCode[a.code] = a
		responsesByType[reflect.TypeOf(a.make())] = a
	}
}

func newResponseType[R any](code byte, layout func(*codec.Coder, *R)) responseType {
	return responseType{
		code: code, make: func() wire.Response { return new(R) },
		layout: func(c *codec.Coder, r wire.Response) { layout(c, r.(*R)) },
	}
}

// Code implements codec.Record.
func (r *Result) Code(c *codec.Coder) {
	code := r.code(c)
	c.Byte(&code)
	switch a := responsesByCode[code]; {
	case code == codeError:
		c.Error(&r.Err)
	case code == codeEmpty:
		if c.Reading() {
			r.Response = wire.Empty{}
		}
	case a == nil:
		c.Fail(fmt.Errorf("unknown response code %d", code))
	default:
		if c.Reading() {
			r.Response = a.make()
		}
		a.layout(c, r.Response)
	}
}

// code returns the type code that precedes the encoded result.
func (r *Result) code(c *codec.Coder) byte {
	a := responsesByType[reflect.TypeOf(r.Response)]
	switch {
	case r.Err != nil || c.Reading():
		return codeError
	case r.Response == wire.Empty{}:
		return codeEmpty
	case a == nil:
		panic(fmt.Sprintf("queue: no encoding for a %T", r.Response))
	}
	return a.code
}

func layoutPage(c *codec.Coder, names *[]string, next *string) {
	codec.Strings(c, names, wire.MaxListResults)
	c.String(next)
}

func layoutSent(c *codec.Coder, r *wire.SendMessageResponse) {
	c.String(&r.MessageID)
	c.String(&r.SequenceNumber)
}

func layoutFailed(c *codec.Coder, failed *[]wire.BatchResultError) {
	codec.List(c, failed, 4, wire.MaxBatchEntries, func(c *codec.Coder, e *wire.BatchResultError) {
		c.String(&e.ID)
		c.Bool(&e.SenderFault)
		c.String(&e.Code)
		c.String(&e.Message)
	})
}

func layoutMessage(c *codec.Coder, v *wire.Message) {
	c.String(&v.MessageID)
	c.String(&v.ReceiptHandle)
	c.String(&v.Body)
	c.Pairs(&v.Attributes)
	c.Attributes(&v.MessageAttributes)
}

func layoutPeeked(c *codec.Coder, v *wire.PeekedMessage) {
	const inBackoff = 0x7f // no state has this value
	c.Uint(&v.Position)
	if marked := c.Marker(inBackoff, v.InBackoff); c.Reading() { // from codec.FormatDeliveryLimits
		v.InBackoff = marked
	}
	c.Byte((*byte)(&v.State))
	if c.Reading() && (v.State < wire.Visible || v.State > wire.Deleted) {
		c.Fail(codec.ErrNumber)
		v.State = wire.Visible
	}
	c.Time(&v.Until)
	layoutMessage(c, &v.Message)
}

func layoutTask(c *codec.Coder, v *wire.MoveTaskResult) {
	c.String(&v.TaskHandle)
	c.String(&v.Status)
	c.String(&v.SourceARN)
	c.String(&v.DestinationARN)
	c.OptInt(&v.MaxNumberOfMessagesPerSecond)
	c.Int(&v.ApproximateNumberOfMessagesMoved)
	c.Int(&v.ApproximateNumberOfMessagesToMove)
	c.String(&v.FailureReason)
	c.Time(&v.StartedTimestamp)
}
