package queue

import (
	"strconv"
	"strings"
	"testing"

	"sqsd/wire"
)

// BenchmarkFIFO measures a send, receive and delete of a 1 KiB message on an in-memory store, with a single group and
// with one group per message.
func BenchmarkFIFO(b *testing.B) {
	for _, groups := range []int{1, 1 << 30} {
		name := map[bool]string{true: "one-group", false: "many-groups"}[groups == 1]
		b.Run(name, func(b *testing.B) {
			m, err := Open(newMemoryStore(), Config{})
			if err != nil {
				b.Fatal(err)
			}
			applyRound(m, 1, createFIFO())
			receive := &wire.ReceiveMessageRequest{QueueRef: fifoRef}
			body := strings.Repeat("x", 1024)
			b.ReportAllocs()
			n := 0
			measure(b, m, func() {
				n++
				id := strconv.Itoa(n)
				send := sendToGroup(strconv.Itoa(n%groups), body)
				send.MessageDeduplicationID = id
				m.Apply(send, true)
				got := m.Apply(receive, true).Response.(*wire.ReceiveMessageResponse)
				m.Apply(&wire.DeleteMessageRequest{QueueRef: fifoRef, ReceiptHandle: got.Messages[0].ReceiptHandle}, true)
			})
		})
	}
}
