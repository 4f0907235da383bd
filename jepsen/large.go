package jepsen

import (
	"crypto/sha256"
	"encoding/base64"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"

	"sqsd/wire"
)

// A history holds only the label of a large body: its first line, from which the rest is derived. A client expands the label when it sends
// the message, and verifies and abbreviates the body when it receives it.
const largePrefix = "large: "

// largeBody returns the label of a body of the given size.
func largeBody(size int, text string) string {
	return fmt.Sprintf("%s%d bytes, %s", largePrefix, size, text)
}

func isLarge(body string) bool { return strings.HasPrefix(body, largePrefix) }

// expand returns the body that a label stands for, or "" if the label is invalid.
func expand(label string) string {
	var size int
	if _, err := fmt.Sscanf(label, largePrefix+"%d", &size); err != nil || size <= len(label) || size > wire.MaxMessageBytes {
		return ""
	}
	random := make([]byte, size*3/4)
	rand.NewChaCha8(sha256.Sum256([]byte(label))).Read(random)
	return (label + "\n" + base64.StdEncoding.EncodeToString(random))[:size]
}

// expandRequest returns a request as the server gets it.
func expandRequest(req wire.Request) wire.Request {
	send, ok := req.(*wire.SendMessageRequest)
	if !ok || !isLarge(send.MessageBody) {
		return req
	}
	expanded := *send
	expanded.MessageBody = expand(send.MessageBody)
	return &expanded
}

// abbreviate replaces the large bodies of a response with their labels. A wrong body or digest stays wrong, for the checkers to report.
func abbreviate(response wire.Response) {
	messages := messagesOf(response)
	for i, m := range messages {
		if !isLarge(m.Body) {
			continue
		}

		label, _, _ := strings.Cut(m.Body, "\n")
		if m.Body != expand(label) {
			label = fmt.Sprintf("%.100s (corrupt, %d bytes)", label, len(m.Body))
		}
		messages[i].Body = strings.Clone(label) // a substring would keep the whole body in memory
		if m.MD5OfBody == wire.BodyMD5(m.Body) {
			messages[i].MD5OfBody = wire.BodyMD5(label)
		}
	}
}

func receivedLarge(a *Attempt) bool {
	return slices.ContainsFunc(messagesOf(a.Response), func(m wire.Message) bool { return isLarge(m.Body) })
}

func messagesOf(response wire.Response) []wire.Message {
	if received, ok := response.(*wire.ReceiveMessageResponse); ok {
		return received.Messages
	}
	return nil
}
