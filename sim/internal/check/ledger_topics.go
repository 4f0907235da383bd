package check

import (
	"maps"
	"slices"

	"sqsd/model"
	"sqsd/model/spec"
	"sqsd/node/queue"
	"sqsd/sim/internal/engine"
	"sqsd/sim/internal/inspect"
	"sqsd/wire"
)

// The audit of topics follows each copy by its message and its queue. A Publish that was kept must have offered a copy to every queue whose
// subscription, among the commands that were kept, accepted the message. A queue may store it twice only if the topic's shard was recovered
// before the copy was settled. Once stored, a copy is audited like a sent message.

// copyKey identifies a copy of a published message.
type copyKey struct{ id, queue string }

// auditedSubscription is a subscription according to the commands that were kept.
type auditedSubscription struct {
	topic, queue string
	attributes   wire.Pairs
}

// auditCopies checks the deliveries of topics, and returns the copies that queues have stored.
func (a *audit) auditCopies() (stored []auditedCopy) {
	offered, accepted, next := map[copyKey]bool{}, map[copyKey]int{}, map[route]uint64{}
	for i, e := range a.entries {
		cmd, _ := e.cmd.(*queue.AcceptCommand)
		got, ok := e.response.(*queue.AcceptResponse)
		if !ok || !cmd.HasDeliveries() {
			continue
		}
		r := route{cmd.From, cmd.To}
		for n := max(next[r], cmd.First); n < min(got.First+uint64(len(got.Outcomes)), cmd.First+uint64(len(cmd.Transfers))); n++ {
			t, outcome := &cmd.Transfers[n-cmd.First], got.Outcomes[n-got.First]
			key := copyKey{t.MessageID(), t.Target}
			offered[key] = offered[key] || outcome != queue.Forwarded
			if e.discarded {
				continue
			}
			if next[r] = n + 1; outcome != queue.Accepted {
				continue
			}
			stored = append(stored, auditedCopy{t.Target, key.id + " for " + key.queue, t.Body(), i})
			if accepted[key]++; accepted[key] > 1 && !a.mayReturn[t.Body()] && !a.fanOut.isDeadLetterTarget(t.Source, t.Target) {
				engine.Violate(model.FanOut, t.Target,
					"message %s of topic %s arrived twice, although no recovery has discarded its delivery",
					key.id, t.Source)
			}
		}
	}
	a.checkOffered(offered)
	return stored
}

func (a *audit) checkOffered(offered map[copyKey]bool) {
	subscriptions, seen := map[string]*auditedSubscription{}, map[string]bool{} // by ID
	for _, e := range a.entries {
		if e.discarded {
			continue
		}
		switch r := e.cmd.(type) {
		case *wire.SubscribeRequest:
			if id := e.response.(*wire.SubscribeResponse).ID; subscriptions[id] == nil || r.ID != "" {
				s := &auditedSubscription{r.Name, spec.QueueOf(r.Endpoint), wire.SetAttributes(nil, r.Attributes...)}
				maps.DeleteFunc(subscriptions, func(_ string, old *auditedSubscription) bool { return old.topic == s.topic && old.queue == s.queue })
				subscriptions[id] = s
			}
		case *wire.SetSubscriptionAttributesRequest:
			subscriptions[r.ID].attributes = wire.SetAttributes(subscriptions[r.ID].attributes, r.Attributes...)
		case *wire.UnsubscribeRequest:
			delete(subscriptions, r.ID)
		case *wire.DeleteTopicRequest:
			maps.DeleteFunc(subscriptions, func(_ string, s *auditedSubscription) bool { return s.topic == r.Name })
		case *wire.PublishRequest:
			got, ok := e.response.(*wire.PublishResponse)
			for i := 0; ok && i < len(got.Messages); i++ {
				id := got.Messages[i].MessageID
				for _, key := range slices.Sorted(maps.Keys(subscriptions)) {
					if s := subscriptions[key]; !seen[id] && s.topic == r.Name && s.accepts(&r.Entries[i]) && !offered[copyKey{id, s.queue}] {
						engine.Violate(model.FanOut, s.queue,
							"message %s of topic %s never arrived, although no recovery has discarded its Publish",
							id, r.Name)
					}
				}
				seen[id] = true // a FIFO topic acknowledges a duplicate with the original's ID
			}
		}
	}
}

func (s *auditedSubscription) accepts(e *wire.PublishEntry) bool {
	filter := wire.Filter{
		Policy: inspect.Attribute(s.attributes, wire.AttrFilterPolicy),
		OnBody: inspect.Attribute(s.attributes, wire.AttrFilterPolicyScope) != "",
	}
	return spec.Matches(filter, &e.NewMessage) && (!e.EnvelopeOnly || inspect.Attribute(s.attributes, wire.AttrRawDelivery) == "")
}
