package spec

import (
	"cmp"
	"maps"
	"slices"
	"strconv"

	"sqsd/model"
	"sqsd/model/internal/describe"
	"sqsd/model/lists"
	"sqsd/wire"
)

// topicState is one incarnation of a topic.
type topicState struct {
	name             string
	attributes, tags wire.Pairs
	subscriptions    map[string]*subscription // by ID
	published        map[dedupKey]*publication
	lastSequence     string
}

func (t *topicState) key() string { return wire.Topic(t.name).Key() }

func (t *topicState) attribute(name string) string { return valueOf(t.attributes, name) }

// doTopic checks an SNS request.
func (s *Spec) doTopic(req wire.Request, a reply) *model.Violation {
	switch r := req.(type) {
	case *wire.CreateTopicRequest:
		return s.createTopic(r, a)
	case *wire.ListTopicsRequest:
		return checkKeys(r, &r.PageRequest, slices.Sorted(maps.Keys(s.topics)), a)
	case *wire.ListSubscriptionsRequest:
		var keys []string
		for _, t := range s.topics { // order: checkKeys sorts them
			keys = append(keys, t.subscriptionKeys()...)
		}
		return checkKeys(r, &r.PageRequest, keys, a)
	}

	t := s.topics[req.Resource().Name]
	key := req.Resource().Key()
	if t != nil {
		return s.doExistingTopic(t, req, a)
	}

	code := wire.NotFound
	switch req.(type) {
	case *wire.DeleteTopicRequest, *wire.UnsubscribeRequest:
		return a.wantSuccess(model.Linearizable, key, "", req.Action())
	case *wire.TagTopicRequest, *wire.UntagTopicRequest, *wire.ListTopicTagsRequest:
		code = wire.ResourceNotFound
	}
	return a.wantError(code, model.Linearizable, key, req.Action(), "the topic does not exist")
}

func (s *Spec) doExistingTopic(t *topicState, req wire.Request, a reply) *model.Violation {
	arn := wire.TopicARN(s.config.Region, s.config.Account, t.name)
	policy := cmp.Or(t.attribute(wire.AttrPolicy), wire.DefaultTopicPolicy(arn))
	var err *wire.Error

	switch r := req.(type) {
	case *wire.PublishRequest:
		return s.publish(t, r, a)
	case *wire.SubscribeRequest:
		return t.subscribe(r, a)
	case *wire.GetSubscriptionAttributesRequest:
		return t.getSubscription(r, a)
	case *wire.ListSubscriptionsByTopicRequest:
		return checkKeys(r, &r.PageRequest, t.subscriptionKeys(), a)
	case *wire.GetTopicAttributesRequest:
		return checkPairs(r, t.attributes.With("SubscriptionsConfirmed", strconv.Itoa(len(t.subscriptions))), a)
	case *wire.ListTopicTagsRequest:
		return checkPairs(r, t.tags, a)
	case *wire.DeleteTopicRequest:
		delete(s.topics, t.name)
	case *wire.UnsubscribeRequest:
		delete(t.subscriptions, r.ID)
	case *wire.SetSubscriptionAttributesRequest:
		err = t.setSubscription(r)
	case *wire.SetTopicAttributesRequest:
		err = s.setTopicAttribute(t, r)
	case *wire.AddTopicPermissionRequest:
		if s.format < formatRepeatedGrants || !hasGrant(policy, r) {
			err = t.setPolicy(r.AddTo(policy, arn))
		}
	case *wire.RemoveTopicPermissionRequest:
		err = t.setPolicy(r.RemoveFrom(policy))
	case *wire.TagTopicRequest:
		if tags, tooMany := wire.MergeTags(t.tags, r.Tags); tooMany == nil {
			t.tags = tags
		} else {
			err = wire.TooManyTopicTags()
		}
	case *wire.UntagTopicRequest:
		t.tags = wire.RemoveTags(t.tags, r.TagKeys)
	default:
		return violated(model.Linearizable, t.key(), "", "the specification does not define the action %s", req.Action())
	}

	return a.wantResult(req, err)
}

// wantResult checks that a request failed with the code of err, or succeeded if err is nil.
func (a reply) wantResult(req wire.Request, err *wire.Error) *model.Violation {
	if err != nil {
		return a.wantError(err.Code, model.Linearizable, req.Resource().Key(), req.Action(), "%s", err.Text)
	}
	return a.wantSuccess(model.Linearizable, req.Resource().Key(), "", req.Action())
}

func (s *Spec) createTopic(req *wire.CreateTopicRequest, a reply) *model.Violation {
	switch t := s.topics[req.Name]; {
	case t == nil:
		s.topics[req.Name] = &topicState{
			name: req.Name, attributes: wire.SetAttributes(nil, req.Attributes...), tags: req.Tags,
			subscriptions: map[string]*subscription{}, published: map[dedupKey]*publication{},
		}
	case !wire.Agrees(t.attributes, req.Attributes) || !wire.Agrees(t.tags, req.Tags):
		return a.wantResult(req, wire.Invalid("Attributes", "the topic exists with other attributes or tags"))
	}
	return a.wantResult(req, nil)
}

func (s *Spec) setTopicAttribute(t *topicState, req *wire.SetTopicAttributesRequest) *wire.Error {
	perGroup := wire.Pair{Name: wire.AttrFIFOThroughputScope, Value: "MessageGroup"}
	after := wire.SetAttributes(t.attributes, req.Attribute)
	goesBack := slices.Contains(t.attributes, perGroup) && !slices.Contains(after, perGroup)
	if goesBack && s.format >= formatFinalThroughputScope && !model.IsImport(req) {
		return wire.Invalid(perGroup.Name, "it cannot go back from MessageGroup")
	}

	t.attributes = after
	return nil
}

// hasGrant reports whether a policy has a statement with the label, the accounts and the actions of a request.
func hasGrant(policy string, req *wire.AddTopicPermissionRequest) bool {
	same := func(stored []wire.PolicyWord, given wire.Names, prefix, suffix string) bool {
		words := lists.Map(given, func(name string) wire.PolicyWord { return wire.PolicyWord(prefix + name + suffix) })
		slices.Sort(stored)
		slices.Sort(words)
		return slices.Equal(slices.Compact(stored), slices.Compact(words))
	}

	p, _ := wire.ReadPolicy(policy)
	return slices.ContainsFunc(p.Statement, func(s wire.PolicyStatement) bool {
		return s.Sid == req.Label && s.Principal != nil && same((*s.Principal)["AWS"], req.AWSAccountIDs, "arn:aws:iam::", ":root") &&
			same(s.Action, req.Actions, "SNS:", "")
	})
}

func (t *topicState) setPolicy(policy string, err *wire.Error) *wire.Error {
	if err == nil {
		t.attributes = t.attributes.With(wire.AttrPolicy, policy)
	}
	return err
}

// checkPairs checks a response with attributes or tags.
func checkPairs(req wire.Request, want wire.Pairs, a reply) *model.Violation {
	key := req.Resource().Key()
	got, v := accepted[wire.PairsResponse](a, model.Linearizable, key, req.Action())
	if v == nil && !slices.Equal(got.Pairs, want) {
		v = violated(model.Linearizable, key, "", "%s returned%s, want%s", req.Action(), describe.Pairs(got.Pairs), describe.Pairs(want))
	}
	return v
}

// checkKeys checks a page of a listing, given all its keys.
func checkKeys(req wire.Request, p *wire.PageRequest, keys []string, a reply) *model.Violation {
	got, v := accepted[wire.Page](a, model.Linearizable, "", req.Action())
	slices.Sort(keys)
	want, next := page(slices.DeleteFunc(keys, func(key string) bool { return key <= p.After }), p.Size)
	return cmp.Or(v, checkPage(req.Action(), got.Keys, got.Next, want, next))
}
