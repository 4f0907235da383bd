package spec

import (
	"maps"
	"slices"

	"sqsd/model"
	"sqsd/model/lists"
	"sqsd/wire"
)

// A node validates the other queues that a request names, and gathers listings, with sequential linearizable reads. Each condition may
// therefore have been evaluated at a different instant of the request.

// definition is the state of a queue or topic that those reads observe, in any shard.
type definition struct {
	exists           bool
	allowPolicy      string
	deadLetterQueues []string // targets of the queue's redrive policy, or of the topic's subscriptions
	subscriptions    []string // subscription keys, as in a listing
	filters          []wire.Filter
}

func (a *admission) recordDefinition(s *Spec, c *model.Commit, at int) {
	var d definition
	switch c.Request.(type) {
	case *model.Rollback:
		a.rolledBack = min(a.rolledBack, at)
		return
	case *wire.CreateQueueRequest, *wire.SetQueueAttributesRequest, *wire.DeleteQueueRequest, *wire.TagQueueRequest, *wire.UntagQueueRequest:
		if q := s.queue(c.Request.Resource().Name); q != nil {
			d = definition{exists: true, allowPolicy: q.attribute(wire.AttrRedriveAllowPolicy)}
			d.deadLetterQueues = []string{DeadLetterQueue(q.attributes)}
		}
	case *wire.CreateTopicRequest, *wire.DeleteTopicRequest, *wire.SubscribeRequest, *wire.UnsubscribeRequest,
		*wire.SetSubscriptionAttributesRequest:
		if t := s.topics[c.Request.Resource().Name]; t != nil {
			d = definition{exists: true, subscriptions: t.subscriptionKeys(), filters: t.filters()}
			d.deadLetterQueues = lists.Map(t.sorted(), (*subscription).deadLetterQueue)
		}
	default:
		return
	}

	if key := c.Request.Resource().Key(); mayHaveChanged(c) && at < a.rolledBack {
		a.definitions[key] = a.definitions[key].with(at, d)
	}
}

// requirement is a condition without which a request is rejected.
type requirement struct {
	truth
	code    wire.Code
	queue   string
	problem string // what is wrong with the queue if the condition does not hold
}

// requirements evaluates what a request requires of the queues that it names.
func (a *admission) requirements(req wire.Request, w window) []requirement {
	exists := func(name string, code wire.Code) requirement {
		return requirement{a.definitions[name].holds(w, func(d definition) bool { return d.exists }), code, name, "did not exist"}
	}
	switch r := req.(type) {
	case *wire.CreateQueueRequest:
		return a.redriveRequirements(r.QueueName, r.Attributes, w)
	case *wire.SetQueueAttributesRequest:
		if all := a.redriveRequirements(r.Name, r.Attributes, w); all != nil {
			return slices.Insert(all, 0, exists(r.Name, wire.QueueDoesNotExist))
		}
	case *wire.ListDeadLetterSourceQueuesRequest:
		return []requirement{exists(r.Name, wire.QueueDoesNotExist)}
	case *wire.StartMessageMoveTaskRequest:
		var used truth
		for _, t := range a.definitions { // order: a disjunction
			by := t.holds(w, func(d definition) bool { return slices.Contains(d.deadLetterQueues, r.Source) })
			used = truth{used.ever || by.ever, used.always || by.always}
		}
		all := []requirement{exists(r.Source, wire.ResourceNotFound), {used, wire.InvalidParameterValue, r.Source, "was no dead-letter queue"}}
		if r.Destination != "" {
			all = append(all, exists(r.Destination, wire.ResourceNotFound), sameType(r.Source, r.Destination))
		}
		return all
	}
	return nil
}

func (a *admission) redriveRequirements(source string, attributes wire.Pairs, w window) []requirement {
	text, _ := attributes.Get(wire.AttrRedrivePolicy)
	if text == "" {
		return nil
	}

	policy, _ := wire.ParseRedrivePolicy(text)
	target := QueueOf(policy.TargetARN)
	config := &a.h.Config
	allows := a.definitions[target].holds(w, func(d definition) bool {
		if own, isSet := attributes.Get(wire.AttrRedriveAllowPolicy); isSet && target == source {
			d.allowPolicy = own
		}
		allow, _ := wire.ParseRedriveAllowPolicy(d.allowPolicy)
		return policy.TargetARN == wire.QueueARN(config.Region, config.Account, target) &&
			(target == source || d.exists) && allow.Allows(wire.QueueARN(config.Region, config.Account, source))
	})
	return []requirement{sameType(source, target), {allows, wire.InvalidParameterValue, target, "did not exist or did not allow it"}}
}

func sameType(source, target string) requirement {
	is := wire.IsFIFO(source) == wire.IsFIFO(target)
	return requirement{truth{is, is}, wire.InvalidParameterValue, target, "has another type"}
}

// checkValid checks that each requirement of an accepted request held at some instant.
func (a *admission) checkValid(req wire.Request, w window) *model.Violation {
	if w.to >= a.rolledBack || model.IsImport(req) {
		return nil
	}
	for _, r := range a.requirements(req, w) {
		if !r.ever {
			return violated(model.Linearizable, req.Resource().Key(), "", "%s was accepted, although queue %s %s", req.Action(), r.queue, r.problem)
		}
	}
	return nil
}

// checkGathered checks a response that no position in a single log explains. Only the first unmet requirement justifies an error.
func (a *admission) checkGathered(o *model.Operation) *model.Violation {
	_, listsSources := o.Request.(*wire.ListDeadLetterSourceQueuesRequest)
	if o.Unknown || (o.At != nil && !listsSources) || model.IsImport(o.Request) {
		return nil
	}

	switch w := a.windowOf(o); {
	case w.to >= a.rolledBack:
		return nil
	case o.Err != nil:
		for _, r := range a.requirements(o.Request, w) {
			if !r.always && r.code == o.Err.Code {
				return nil
			} else if !r.ever {
				break
			}
		}
		return violated(model.Linearizable, o.Request.Resource().Key(), "", "%s failed with %q, which no state during the request justifies",
			o.Request.Action(), o.Err.Error())
	case listsSources:
		return a.checkValid(o.Request, w)
	default:
		return a.checkTopicListing(o, w)
	}
}

// checkTopicListing checks that a page has the topics or subscriptions that existed throughout the request, and none that never did.
func (a *admission) checkTopicListing(o *model.Operation, w window) *model.Violation {
	got, isPage := o.Response.(*wire.Page)
	after := ""
	keysOf := func(_ string, d definition) []string { return d.subscriptions }
	switch r := o.Request.(type) {
	case *wire.ListTopicsRequest:
		after = r.After
		keysOf = func(topic string, _ definition) []string { return []string{topic} }
	case *wire.ListSubscriptionsRequest:
		after = r.After
	default:
		isPage = false
	}
	if !isPage {
		return nil
	}

	seen := map[string]int{}
	for _, name := range slices.Sorted(maps.Keys(a.definitions)) {
		topic := wire.ResourceOf(name)
		states := a.definitions[name].during(w)
		for _, d := range states {
			if topic.Kind != wire.TopicKind || !d.exists {
				continue
			}
			for _, key := range keysOf(topic.Name, d) {
				seen[key]++
				if seen[key] == len(states) && key > after && (got.Next == "" || key <= got.Next) && !slices.Contains(got.Keys, key) {
					return violated(model.Linearizable, name, "", "%s omits %q, which existed throughout the request", o.Request.Action(), key)
				}
			}
		}
	}

	for _, key := range got.Keys {
		if seen[key] == 0 || key <= after {
			return violated(model.Linearizable, "", "", "%s lists %q, which is out of order or did not exist", o.Request.Action(), key)
		}
		after = key
	}
	return nil
}
