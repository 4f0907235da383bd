package inspect

import (
	"fmt"
	"strings"

	"sqsd/model/lists"
	"sqsd/wire"
)

// Padding is the character that fills large bodies.
const Padding = "~"

// abbreviate replaces each run of padding with its length.
func abbreviate(text string) string {
	before, after, found := strings.Cut(text, Padding)
	if !found {
		return text
	}
	rest := strings.TrimLeft(after, Padding)
	return fmt.Sprintf("%s(+%d bytes)%s", before, 1+len(after)-len(rest), abbreviate(rest))
}

// SentBytes returns the size of the message bodies in a request.
func SentBytes(req wire.Request) (bytes int) {
	if send, ok := req.(wire.SendRequest); ok {
		send.MapMessages(func(m *wire.NewMessage) { bytes += len(m.MessageBody) })
	}
	return bytes
}

// ReturnedBytes returns the size of the message bodies in a response.
func ReturnedBytes(resp wire.Response) (bytes int) {
	bytes = lists.Sum(Received(resp), func(m wire.Message) int { return len(m.Body) })
	if page, ok := resp.(*wire.PeekResponse); ok {
		bytes += lists.Sum(page.Messages, func(m wire.PeekedMessage) int { return len(m.Message.Body) })
	}
	return bytes
}

// Received returns the messages in the response to a receive, or nil for any other response.
func Received(resp wire.Response) []wire.Message {
	if got, ok := resp.(*wire.ReceiveMessageResponse); ok {
		return got.Messages
	}
	return nil
}
