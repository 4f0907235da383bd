package queue

import (
	"strconv"
	"strings"
	"testing"

	"sqsd/wire"
)

// BenchmarkTenants measures a send, receive and delete of a 1 KiB message behind a backlog, on an in-memory store. The messages have no
// message group ID, all the same one, or all different ones.
func BenchmarkTenants(b *testing.B) {
	const backlog = 1000
	for name, tenant := range map[string]func(n int) string{
		"none": func(int) string { return "" },
		"one":  func(int) string { return "t" },
		"many": strconv.Itoa,
	} {
		b.Run(name, func(b *testing.B) {
			m := openMachine(b)
			applyRound(m, 1, &wire.CreateQueueRequest{QueueName: "a"})
			receive := &wire.ReceiveMessageRequest{QueueRef: testRef}
			body := strings.Repeat("x", 1024)
			b.ReportAllocs()
			n := 0
			for ; n < backlog; n++ {
				applyRound(m, 1, sendForTenant(tenant(n), body))
			}
			measure(b, m, func() {
				n++
				m.Apply(sendForTenant(tenant(n), body), true)
				got := m.Apply(receive, true).Response.(*wire.ReceiveMessageResponse)
				m.Apply(&wire.DeleteMessageRequest{QueueRef: testRef, ReceiptHandle: got.Messages[0].ReceiptHandle}, true)
			})
		})
	}
}
