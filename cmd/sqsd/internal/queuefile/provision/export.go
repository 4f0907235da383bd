package provision

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"sqsd/cmd/sqsd/internal/inorder"
	"sqsd/cmd/sqsd/internal/queuefile"
	"sqsd/node/access/iam"
	"sqsd/wire"
	"sqsd/wire/filter"
)

// derivedAttributes are reported by SQS and SNS, and are not settings. The same holds for those that start with Approximate.
var derivedAttributes = []string{
	wire.AttrCreatedTimestamp, wire.AttrLastModifiedTimestamp, wire.AttrQueueARN, wire.AttrFIFOQueue, wire.AttrFIFOTopic, wire.AttrEndpoint,
	"BeginningArchiveTime", "ConfirmationWasAuthenticated", "EffectiveDeliveryPolicy", "Owner", "PendingConfirmation", "Protocol",
	"ReplayStatus", "SubscriptionArn", wire.AttrPrincipal, "SubscriptionsConfirmed", "SubscriptionsDeleted", "SubscriptionsPending",
	"TopicArn",
}

// portable returns the attributes and tags that sqsd accepts and that are not at their default. It explains the others to warn. It also
// keeps an invalid policy that may deny something, so that the list fails instead of widening access.
func portable(d *queuefile.Definition, warn func(string)) *queuefile.Definition {
	kept := &queuefile.Definition{ID: d.ID}
	var defaults wire.Pairs
	if d.IsQueue() {
		defaults = wire.DefaultAttributes(true) // some servers report the FIFO defaults for every queue
	}

	for _, p := range d.Attributes {
		if isImplied(d, p, defaults) {
			continue
		}
		switch value, err := d.Canonical(p.Name, p.Value); {
		case err != nil && p.Name == wire.AttrPolicy && iam.MayDeny(p.Value):
			warn(fmt.Sprintf("edit the Policy of %s before you apply the list: %s", d.ID, err.Text))
			kept.Attributes = append(kept.Attributes, p)
		case err != nil:
			warn(fmt.Sprintf("omitting %s of %s: %s", p.Name, d.ID, err.Text))
		case value != "":
			kept.Attributes = append(kept.Attributes, wire.Pair{Name: p.Name, Value: value})
		}
	}

	for _, tag := range d.Tags {
		set := &wire.TagQueueRequest{QueueRef: wire.QueueRef{Name: d.Queue}, Tags: kept.Tags.With(tag.Name, unambiguous(d, tag))}
		err := wire.Validate(set)
		if err == nil && d.IsQueue() {
			err = wire.CheckNewTags(set, nil)
		}

		if err != nil {
			warn(fmt.Sprintf("omitting tag %s of %s: %s", tag.Name, d.ID, err.Text))
		} else {
			kept.Tags = set.Tags
		}
	}
	return kept
}

// unambiguous returns a tag's value. It replaces a stored setting that a file may not have, such as 1h30, with its meaning.
func unambiguous(d *queuefile.Definition, tag wire.Pair) string {
	s, isSetting := wire.LookupSetting(tag.Name)
	if !isSetting || !d.IsQueue() || s.Check(d.Queue, tag.Value) == nil {
		return tag.Value
	}
	meaning, _ := s.Parse(d.Queue, tag.Value)
	return cmp.Or(meaning, tag.Value)
}

// isImplied reports whether an attribute of d need not be written to a queue list.
func isImplied(d *queuefile.Definition, p wire.Pair, defaults wire.Pairs) bool {
	switch {
	case p.Value == "", slices.Contains(defaults, p): // unset, or at its default
		return true
	case slices.Contains(derivedAttributes, p.Name), strings.HasPrefix(p.Name, "Approximate"): // not a setting
		return true
	case p == wire.Pair{Name: wire.AttrManagedSSE, Value: "false"}: // sqsd reports it without keys; on AWS it would turn encryption off
		return true
	}
	return p.Name == wire.AttrPolicy && hasDefaultPolicy(d)
}

type exporter struct {
	server   Server
	account  iam.Account
	parsed   *iam.Cache
	warn     func(string)
	omit     func(string)
	queues   []*queuefile.Definition
	topics   []*entry
	policies map[string]string   // of the queues that have been read, by name
	grants   map[string][]string // the topic ARNs that the list will allow, by queue name
}

// Export returns the queue list for some queues, followed by topics, each followed by its subscriptions. It calls omit for a queue or
// subscription that sqsd would reject, and warn for whatever else the list does not reproduce. failed returns nil to omit what cannot be
// read, or the error that ends Export.
func Export(
	ctx context.Context, server Server, account iam.Account, ids []queuefile.ID, omit, warn func(string),
	failed func(queuefile.ID, error) error,
) (List, error) {
	e := &exporter{
		server: server, account: account, parsed: iam.NewCache(account), warn: warn, omit: omit,
		policies: map[string]string{}, grants: map[string][]string{},
	}
	err := inorder.Each(ids, server.AtOnce(), func(id queuefile.ID) func() error {
		d, err := server.Get(ctx, id, true)
		return func() error {
			switch {
			case err != nil:
				return failed(id, err)
			case d == nil: // it was deleted meanwhile
			case id.IsQueue():
				e.addQueue(d)
			case id.IsTopic():
				e.topics = append(e.topics, newEntry(e.settings(d)))
			case len(e.topics) > 0 && e.topics[len(e.topics)-1].Topic == id.Topic:
				e.addSubscription(ctx, e.topics[len(e.topics)-1], d)
			}
			return nil
		}
	})
	if err != nil {
		return nil, err
	}

	list := List{}
	for _, q := range e.queues {
		if dead := q.DeadLetterQueue(); dead != "" {
			e.policyOfTarget(ctx, q.ID, dead)
		}

		// Leaving out what the subscriptions imply keeps the list free of ARNs, and valid for any account.
		implied, _ := wire.GrantTopics("", e.queueARN(q.Queue), e.grants[q.Queue])
		if wire.SamePolicyText(implied, q.Get(wire.AttrPolicy)) {
			q.Attributes = q.Attributes.Without(wire.AttrPolicy)
		}
		list = append(list, newEntry(q))
	}
	return append(list, e.topics...), nil
}

func (e *exporter) queueARN(name string) string {
	return wire.QueueARN(e.account.Region, e.account.ID, name)
}

func (e *exporter) settings(d *queuefile.Definition) *queuefile.Definition {
	d = portable(d, e.warn)
	if policy := d.Get(wire.AttrPolicy); policy != "" {
		if _, err := e.account.QueuePolicy(policy); err != nil { // omitting it could drop a Deny
			e.warn(fmt.Sprintf("edit the Policy of %s before you apply it to a server that evaluates policies: %v", d.ID, err))
		}
	}
	return d
}

func (e *exporter) addQueue(q *queuefile.Definition) {
	if !wire.IsQueueName(q.Queue) {
		e.omit(fmt.Sprintf("omitting queue %q: SQS does not allow that name", q.Queue))
		return
	}
	if q.Get(wire.AttrFIFOQueue) == "true" && !wire.IsFIFO(q.Queue) {
		e.warn(fmt.Sprintf("omitting FifoQueue of %s: the name of a FIFO queue must end in .fifo", q.ID))
	}
	for _, tag := range q.InactiveTags {
		e.warn(fmt.Sprintf("the tag %s of %s is not in effect, but applying the list activates it if it is valid", tag, q.ID))
	}

	e.policies[q.Queue] = q.Get(wire.AttrPolicy)
	hasBothKeys := q.Get(wire.AttrKMSMasterKeyID) != "" && q.Get(wire.AttrManagedSSE) == "true"
	q = e.settings(q)

	omit := func(name, reason string) {
		e.warn(fmt.Sprintf("omitting %s of %s: %s", name, q.ID, reason))
		q.Attributes = q.Attributes.Without(name)
	}
	if dead := q.DeadLetterQueue(); dead != "" && wire.IsFIFO(dead) != wire.IsFIFO(q.Queue) {
		omit(wire.AttrRedrivePolicy, "its dead-letter queue "+dead+" is of another type")
	}
	if hasBothKeys { // Version 0.1.0 allowed this. Setting either attribute now clears the other, so apply cannot reproduce it.
		omit(wire.AttrManagedSSE, "SQS does not allow it together with "+wire.AttrKMSMasterKeyID)
	}
	if err := wire.CheckAttributes(q.Attributes); err != nil {
		omit(wire.AttrFIFOThroughputLimit, err.Text)
	}

	e.queues = append(e.queues, q)
}

// policyOfTarget returns the policy of a queue that source sends to, and warns once if the list does not declare that queue.
func (e *exporter) policyOfTarget(ctx context.Context, source queuefile.ID, name string) string {
	if _, known := e.policies[name]; !known {
		reason := "is not exported"
		e.policies[name] = ""
		if q, err := e.server.Get(ctx, queuefile.ID{Queue: name}, false); q != nil {
			e.policies[name] = q.Get(wire.AttrPolicy)
		} else if err == nil {
			reason = "does not exist"
		}
		e.warn(fmt.Sprintf("%s uses queue %s, which %s: where it is missing, the list creates it without its settings", source, name, reason))
	}
	return e.policies[name]
}

func (e *exporter) addSubscription(ctx context.Context, topic *entry, s *queuefile.Definition) {
	var err error
	if text := s.Get(wire.AttrFilterPolicy); text != "" { // without its filter, the queue would get other messages
		_, err = filter.Parse(text)
	}
	if err == nil {
		s = portable(s, e.warn)
		if _, invalid := s.SubscribeRequest(e.account); invalid != nil {
			err = invalid
		} else if len(topic.Subscriptions) == wire.MaxSubscriptions {
			err = fmt.Errorf("a topic can have %d subscriptions", wire.MaxSubscriptions)
		}
	}

	if err != nil {
		e.omit(fmt.Sprintf("omitting the %s, which sqsd would reject: %v", s.ID, err))
		return
	}

	item := newEntry(s)
	topicARN := wire.TopicARN(e.account.Region, e.account.ID, s.Topic)
	topic.Subscriptions = append(topic.Subscriptions, item)
	for _, name := range s.Targets() {
		policy := e.policyOfTarget(ctx, s.ID, name)
		if !e.parsed.AllowsCopy(s.Topic, name, policy, time.Now()) {
			item.Grant = new(false) // applying the list must not widen access
		}
	}

	if item.Grant == nil {
		for _, name := range s.Targets() {
			e.grants[name] = append(e.grants[name], topicARN)
		}
	}
}
