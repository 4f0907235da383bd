package queue

import (
	"fmt"
	"slices"
	"testing"

	"sqsd/wire"
)

func TestRedeliveriesAndNewMessagesShareDeliveries(t *testing.T) {
	tenants := map[string]func(int) string{
		"no tenant":    func(int) string { return "" },
		"one tenant":   func(int) string { return "t" },
		"many tenants": func(i int) string { return fmt.Sprint("t", i) },
	}
	for failing, failingTenant := range tenants {
		for healthy, healthyTenant := range tenants {
			t.Run(failing+" beside "+healthy, func(t *testing.T) {
				s := newBusyShard(t)
				for i := range 1000 {
					s.fill("q", 1, wire.NewMessage{MessageBody: "failing", MessageGroupID: failingTenant(i)})
					s.receive("q", 1, 1)
				}
				for i := range 2000 {
					s.fill("q", 1, wire.NewMessage{MessageBody: "healthy", MessageGroupID: healthyTenant(i)})
				}
				s.pass(second)
				deliveries := map[string]int{}
				for range 1000 {
					m := s.receive("q", 1, 0)[0]
					if deliveries[m.Body]++; m.Body == "healthy" {
						s.Apply(&wire.DeleteMessageRequest{QueueRef: wire.QueueRef{Name: "q"}, ReceiptHandle: m.ReceiptHandle}, false)
					}
				}
				if deliveries["healthy"] != deliveries["failing"] {
					t.Errorf("the deliveries are %v, want equal shares", deliveries)
				}
			})
		}
	}
}

func TestTenantsTakeTurnsAmongRedeliveries(t *testing.T) {
	s := newBusyShard(t)
	s.fill("q", 99, wire.NewMessage{MessageBody: "noisy", MessageGroupID: "noisy"})
	s.fill("q", 1, wire.NewMessage{MessageBody: "quiet", MessageGroupID: "quiet"})
	for range 10 {
		s.receive("q", 10, 1)
	}
	s.pass(second)
	if !slices.ContainsFunc(s.receive("q", 2, 1), func(m wire.Message) bool { return m.Body == "quiet" }) {
		t.Error("the quiet tenant's redelivery waits behind those of the noisy one")
	}
}
