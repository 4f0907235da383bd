package queue

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"sqsd/node/codec"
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

func TestRejectedTransfersReturnToTheirLine(t *testing.T) {
	for _, c := range []struct{ name, fill, want string }{
		{"new messages", "send d body=m times=4", "m-1 m-2 m-3 m-4"},
		{"new messages of a tenant", "send d body=m times=4 group=g", "m-1 m-2 m-3 m-4"},
		{"dead letters", "send a body=m times=4; receive a max=4 timeout=0; receive a", "m-1 m-2 m-3 m-4"},
		{"redeliveries", "send d body=m times=4; receive d max=2 timeout=0", "m-1 m-3 m-2 m-4"},
	} {
		t.Run(c.name, func(t *testing.T) {
			s := newScript(t, map[string]bool{})
			s.format = byte(codec.FormatReturnAsNew)
			const moveTwo = "start d to=far-missing rate=20; advance 100; pack x; accept x; reopen; settle x"
			for line := range strings.SplitSeq("create d; create a dlq=d:1;"+c.fill+";"+moveTwo, ";") {
				s.line(strings.Fields(line))
			}
			if !s.probes[ProbeReturned] {
				t.Fatal("no message has returned")
			}
			var bodies []string
			for line := range strings.Lines(s.line([]string{"receive", "d", "max=4"})) {
				body, _, _ := strings.Cut(line, "#")
				bodies = append(bodies, body)
			}
			if got := strings.Join(bodies, " "); got != c.want {
				t.Errorf("received %s, want %s", got, c.want)
			}
		})
	}
}
