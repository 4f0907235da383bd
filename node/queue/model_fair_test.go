package queue

import (
	"slices"
	"strconv"
	"testing"

	"pgregory.net/rapid"

	"sqsd/wire"
)

// TestSpecFairQueues is TestSpecStandardQueues with tenants, dead letters and move tasks. The number of tenants can
// exceed a set's cached page.
func TestSpecFairQueues(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		p := newPair(t, "a", "b")
		p.limits.MaxInFlight = rapid.SampledFrom([]int{p.limits.MaxInFlight, 1000}).Draw(t, "in-flight limit")
		p.resetSpec()
		retention := wire.Pair{Name: wire.AttrMessageRetentionPeriod, Value: "60"}
		policy := wire.Pair{Name: wire.AttrRedrivePolicy, Value: redriveTo("b", rapid.SampledFrom([]int{1, 2, 1000}).Draw(t, "receives"))}
		p.apply(t, &wire.CreateQueueRequest{QueueName: "b", Attributes: wire.Pairs{retention}})
		p.apply(t, &wire.CreateQueueRequest{QueueName: "a", Attributes: wire.Pairs{retention, policy}})
		t.Repeat(map[string]func(*rapid.T){
			"":                  p.checkCounters,
			"round":             p.endRound,
			"advance":           p.advance,
			"upgrade":           p.upgrade,
			"set":               p.set,
			"tag":               p.tag,
			"share":             p.share,
			"intervene":         p.intervene,
			"purge":             p.purge,
			"send backlog":      p.sendBacklog,
			"send many tenants": p.sendManyTenants,
			"one":               p.sendOne,
			"receive":           p.receive,
			"receive many":      p.receiveMany,
			"delete":            p.delete,
			"delete batch":      p.deleteBatch,
			"discard":           p.discard,
			"change":            p.change,
			"change batch":      p.changeBatch,
			"release":           p.release,
			"task":              p.task,
		})
		p.endRound(t)
	})
}

// share changes what the tenants of a queue share.
func (p *pair) share(t *rapid.T) {
	value := rapid.SampledFrom([]string{"consumers", "deliveries"}).Draw(t, "share")
	p.apply(t, &wire.TagQueueRequest{QueueRef: p.queueRef(t), Tags: wire.Pairs{{Name: wire.FairShareTag, Value: value}}})
}

func (p *pair) sendFor(t *rapid.T, ref wire.QueueRef, tenant string) {
	p.sent++
	req := &wire.SendMessageRequest{QueueRef: ref}
	req.MessageBody, req.MessageGroupID = "body "+strconv.Itoa(p.sent), tenant
	req.DelaySeconds = wire.Int(rapid.SampledFrom([]int32{0, 0, 0, 0, 0, 1, 2, 61}).Draw(t, "delay"))
	p.apply(t, req)
}

func (p *pair) sendOne(t *rapid.T) {
	p.sendFor(t, p.queueRef(t), rapid.SampledFrom([]string{"A", "B", "C", ""}).Draw(t, "tenant"))
}

// sendBacklog sends many messages for one tenant.
func (p *pair) sendBacklog(t *rapid.T) {
	ref, tenant := p.queueRef(t), rapid.SampledFrom([]string{"A", "B", ""}).Draw(t, "tenant")
	for range rapid.IntRange(2, 30).Draw(t, "messages") {
		p.sendFor(t, ref, tenant)
	}
}

// sendManyTenants occasionally sends one message each for many tenants.
func (p *pair) sendManyTenants(t *rapid.T) {
	if rapid.IntRange(0, 3).Draw(t, "skip") > 0 {
		return
	}
	ref := p.queueRef(t)
	for i := range rapid.IntRange(1, defaultPageKeys+10).Draw(t, "messages") {
		p.sendFor(t, ref, "T"+strconv.Itoa(i))
	}
}

func (p *pair) receiveMany(t *rapid.T) {
	req := &wire.ReceiveMessageRequest{QueueRef: p.queueRef(t), MaxNumberOfMessages: wire.Int(10)}
	req.VisibilityTimeout = wire.Int(rapid.SampledFrom([]int32{0, 2, 2, 60, 1000}).Draw(t, "timeout"))
	for range rapid.IntRange(1, 10).Draw(t, "receives") {
		if got, ok := p.apply(t, req).Response.(*wire.ReceiveMessageResponse); ok {
			for i := range got.Messages {
				p.handles = append(p.handles, got.Messages[i].ReceiptHandle)
			}
		}
	}
}

// task starts a move task between two queues, for all messages or for selected positions.
func (p *pair) task(t *rapid.T) {
	source, to := p.queues[0], p.queues[1]
	if rapid.Bool().Draw(t, "back") {
		source, to = to, source
	}
	req := &wire.StartMessageMoveTaskRequest{
		SourceARN: wire.QueueARN(pairRegion, pairAccount, source), Source: source,
		DestinationARN: wire.QueueARN(pairRegion, pairAccount, to), Destination: to,
		MaxNumberOfMessagesPerSecond: wire.Int(rapid.SampledFrom([]int32{1, 20, 500}).Draw(t, "rate")),
	}
	if q, ok := p.both[0].names.Get(source); ok && rapid.Bool().Draw(t, "some") {
		req.Positions = rapid.SliceOfNDistinct(rapid.Uint64Range(q.oldest.ordinal, q.next+1), 1, 3, rapid.ID).Draw(t, "places")
		slices.Sort(req.Positions)
	}
	p.apply(t, req)
}
