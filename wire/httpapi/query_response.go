package httpapi

import (
	"encoding/base64"
	"strconv"

	"sqsd/wire"
	"sqsd/wire/internal/escape"
)

// xmlWriter encodes Query protocol results (sqs-semantics 1.5). It uses no XML attributes, and flattens lists into repeated elements.
type xmlWriter struct{ text []byte }

// isEmpty reports whether resp belongs to an action without output members.
func isEmpty(resp wire.Response) bool {
	switch resp.(type) {
	case wire.Empty, *wire.Empty:
		return true
	}
	return false
}

// result writes the content of an action's result element.
func (x *xmlWriter) result(operation string, resp wire.Response) {
	switch resp := resp.(type) {
	case xmlResult:
		x.text = append(x.text, resp...)
	case *wire.CreateQueueResponse:
		x.element("QueueUrl", resp.QueueURL)
	case *wire.GetQueueURLResponse:
		x.element("QueueUrl", resp.QueueURL)
	case *wire.ListQueuesResponse:
		x.page(resp.QueueURLs, resp.NextToken)
	case *wire.ListDeadLetterSourceQueuesResponse:
		x.page(resp.QueueURLs, resp.NextToken)
	case *wire.GetQueueAttributesResponse:
		x.pairs("Attribute", "Name", resp.Attributes)
	case *wire.ListQueueTagsResponse:
		x.pairs("Tag", "Key", resp.Tags)
	case *wire.SendMessageResponse:
		x.sent(resp)
	case *wire.SendMessageBatchResponse:
		for i := range resp.Successful {
			x.begin("SendMessageBatchResultEntry")
			x.element("Id", resp.Successful[i].ID)
			x.sent(&resp.Successful[i].SendMessageResponse)
			x.end("SendMessageBatchResultEntry")
		}
		x.failed(resp.Failed)
	case *wire.ReceiveMessageResponse:
		for i := range resp.Messages {
			x.message(&resp.Messages[i])
		}
	case *wire.BatchResponse:
		for i := range resp.Successful {
			x.begin(operation + "ResultEntry")
			x.element("Id", resp.Successful[i].ID)
			x.end(operation + "ResultEntry")
		}
		x.failed(resp.Failed)
	case *callerIdentityResponse:
		x.element("Arn", resp.ARN)
		x.element("UserId", resp.UserID)
		x.element("Account", resp.Account)
	case *exchangeResponse:
		x.exchanged(resp)
	case *wire.StartMessageMoveTaskResponse:
		x.element("TaskHandle", resp.TaskHandle)
	case *wire.CancelMessageMoveTaskResponse:
		x.number("ApproximateNumberOfMessagesMoved", resp.ApproximateNumberOfMessagesMoved)
	case *wire.ListMessageMoveTasksResponse:
		for i := range resp.Results {
			x.task(&resp.Results[i])
		}
	}
}

func (x *xmlWriter) page(urls []string, token string) {
	for _, url := range urls {
		x.element("QueueUrl", url)
	}
	x.optional("NextToken", token)
}

func (x *xmlWriter) pairs(element, name string, pairs wire.Pairs) {
	for _, p := range pairs {
		x.begin(element)
		x.element(name, p.Name)
		x.element("Value", p.Value)
		x.end(element)
	}
}

func (x *xmlWriter) sent(r *wire.SendMessageResponse) {
	x.element("MessageId", r.MessageID)
	x.element("MD5OfMessageBody", r.MD5OfMessageBody)
	x.optional("MD5OfMessageAttributes", r.MD5OfMessageAttributes)
	x.optional("MD5OfMessageSystemAttributes", r.MD5OfMessageSystemAttributes)
	x.optional("SequenceNumber", r.SequenceNumber)
}

func (x *xmlWriter) failed(list []wire.BatchResultError) {
	for i := range list {
		x.begin("BatchResultErrorEntry")
		x.element("Id", list[i].ID)
		x.element("SenderFault", strconv.FormatBool(list[i].SenderFault))
		x.element("Code", list[i].Code)
		x.optional("Message", list[i].Message)
		x.end("BatchResultErrorEntry")
	}
}

func (x *xmlWriter) message(m *wire.Message) {
	x.begin("Message")
	x.element("MessageId", m.MessageID)
	x.element("ReceiptHandle", m.ReceiptHandle)
	x.element("MD5OfBody", m.MD5OfBody)
	x.element("Body", m.Body)
	x.pairs("Attribute", "Name", m.Attributes)
	x.optional("MD5OfMessageAttributes", m.MD5OfMessageAttributes)

	for i := range m.MessageAttributes {
		a := &m.MessageAttributes[i]
		x.begin("MessageAttribute")
		x.element("Name", a.Name)
		x.begin("Value")
		if a.IsBinary() {
			x.element("BinaryValue", base64.StdEncoding.EncodeToString(a.BinaryValue))
		} else {
			x.element("StringValue", a.StringValue)
		}
		x.element("DataType", a.DataType)
		x.end("Value")
		x.end("MessageAttribute")
	}

	x.end("Message")
}

func (x *xmlWriter) task(t *wire.MoveTaskResult) {
	x.begin("ListMessageMoveTasksResultEntry")
	x.optional("TaskHandle", t.TaskHandle)
	x.element("Status", t.Status)
	x.element("SourceArn", t.SourceARN)
	x.optional("DestinationArn", t.DestinationARN)
	if t.MaxNumberOfMessagesPerSecond.Set {
		x.number("MaxNumberOfMessagesPerSecond", int64(t.MaxNumberOfMessagesPerSecond.Value))
	}
	x.number("ApproximateNumberOfMessagesMoved", t.ApproximateNumberOfMessagesMoved)
	x.number("ApproximateNumberOfMessagesToMove", t.ApproximateNumberOfMessagesToMove)
	x.optional("FailureReason", t.FailureReason)
	x.number("StartedTimestamp", int64(t.StartedTimestamp))
	x.end("ListMessageMoveTasksResultEntry")
}

func (x *xmlWriter) begin(name string) { x.text = append(append(append(x.text, '<'), name...), '>') }

// end closes an element. An empty element becomes a self-closing tag, as in SQS, because some clients match the literal text.
func (x *xmlWriter) end(name string) {
	begin := len(x.text) - len(name) - len("<>")
	if begin >= 0 && x.text[begin] == '<' && string(x.text[begin+1:len(x.text)-1]) == name {
		x.text = append(x.text[:len(x.text)-1], "/>"...)
		return
	}
	x.text = append(append(append(x.text, "</"...), name...), '>')
}

func (x *xmlWriter) element(name, value string) {
	x.begin(name)
	x.text = escape.XML.Append(x.text, value)
	x.end(name)
}

func (x *xmlWriter) optional(name, value string) {
	if value != "" {
		x.element(name, value)
	}
}

func (x *xmlWriter) number(name string, value int64) { x.element(name, strconv.FormatInt(value, 10)) }
