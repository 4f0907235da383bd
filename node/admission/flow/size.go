package flow

import "sqsd/wire"

// SendBytes returns the size of the messages in a send or publish.
func SendBytes(req wire.Request) (bytes int) {
	switch req := req.(type) {
	case *wire.SendMessageRequest:
		bytes = newMessageBytes(&req.NewMessage)
	case *wire.SendMessageBatchRequest:
		for i := range req.Entries {
			bytes += newMessageBytes(&req.Entries[i].NewMessage)
		}
	case *wire.PublishRequest:
		for i := range req.Entries {
			bytes += newMessageBytes(&req.Entries[i].NewMessage)
		}
	}
	return bytes
}

// ResponseBytes returns the size of the messages in a response, or 0 if it has none.
func ResponseBytes(resp wire.Response) (bytes int) {
	switch resp := resp.(type) {
	case *wire.ReceiveMessageResponse:
		for i := range resp.Messages {
			bytes += messageBytes(&resp.Messages[i])
		}
	case *wire.PeekResponse:
		for i := range resp.Messages {
			bytes += messageBytes(&resp.Messages[i].Message)
		}
	}
	return bytes
}

func newMessageBytes(m *wire.NewMessage) int {
	return len(m.MessageBody) + attributeBytes(m.MessageAttributes) + attributeBytes(m.MessageSystemAttributes)
}

func messageBytes(m *wire.Message) int {
	bytes := len(m.Body) + attributeBytes(m.MessageAttributes)
	for _, p := range m.Attributes {
		bytes += len(p.Value)
	}
	return bytes
}

func attributeBytes(all wire.MessageAttributes) (bytes int) {
	for i := range all {
		a := &all[i]
		bytes += len(a.Name) + len(a.DataType) + len(a.StringValue) + len(a.BinaryValue)
	}
	return bytes
}
