package world

import (
	"strings"
	"testing"

	"sqsd/node/admission/flow"
	"sqsd/wire"
)

func TestCapacityCheckNamesTheLeakingPool(t *testing.T) {
	const leaked = 1000
	send := &wire.SendMessageRequest{QueueRef: refTo("q"), NewMessage: wire.NewMessage{MessageBody: strings.Repeat("x", leaked)}}
	publish := &wire.PublishRequest{TopicRef: topicRef("t"), Entries: []wire.PublishEntry{{NewMessage: send.NewMessage}}}
	for _, c := range []struct {
		pool string
		leak func(*flow.Controller)
	}{
		{"", func(c *flow.Controller) { c.ResponseMemory().Charge("q", leaked).Release() }},
		{"request memory", func(c *flow.Controller) { c.NewClient(fillerConn{}).Admit(t.Context(), "q", leaked) }},
		{"response memory", func(c *flow.Controller) { c.ResponseMemory().Charge("q", leaked) }},
		{"response window for node 2", func(c *flow.Controller) { c.ResponseWindow(2).Charge("q", leaked) }},
		{"send window for node 3", func(c *flow.Controller) { c.SetLeader(0, 3); c.AdmitSend(t.Context(), 0, send) }},
		{"send window for leaderless", func(c *flow.Controller) { c.SetLeader(0, 0); c.AdmitSend(t.Context(), 0, send) }},
		{"filter memory", func(c *flow.Controller) { c.NewClient(fillerConn{}).AdmitFilters(t.Context(), "q", leaked) }},
		{"publish window for node 3", func(c *flow.Controller) { c.SetLeader(0, 3); c.AdmitSend(t.Context(), 0, publish) }},
		{"transfer window for node 3", func(c *flow.Controller) { c.SetLeader(0, 3); c.TransferWindow(0).Charge("q", leaked) }},
		{"copy window", func(c *flow.Controller) { c.CopyWindow(0).Charge("another", 8*leaked) }}, // beyond the express allowance
	} {
		t.Run(c.pool, func(t *testing.T) {
			plan := testClusterPlan(3, 1, 1<<20, 4096)
			plan.scaleDown(32<<20, 0)
			plan.load.heavy = []string{"q"}
			s := startTestCluster(t, plan)
			p := s.processes[0]
			c.leak(p.flow)
			v := s.guard(func() { p.tasks.begin(func() { checkCapacity(p) }) })
			if (v == nil) != (c.pool == "") || (v != nil && !strings.Contains(v.Text.String(), c.pool)) {
				t.Errorf("the violation is %v, but the leaking pool is %q", v, c.pool)
			}
		})
	}
}
