package queue

import (
	"crypto/sha256"
	"encoding/binary"
	"fmt"
	"slices"
	"strings"

	"sqsd/node/codec"
	"sqsd/node/queue/internal/keys"
	"sqsd/wire"
	"sqsd/wire/filter"
)

// subscription connects a topic to a queue, which need not exist. A topic has at most one for each queue.
type subscription struct {
	id        string
	endpoint  string // the queue's ARN, as the subscriber gave it
	principal string // the subscriber's ARN; empty if it had none, or before FormatSubscriptionPrincipal
	wire.SubscriptionChange
	// filterRules is the result of [Machine.filterRules] when a client set the filter policy, and FormatTopics after an import. The policy
	// may have been written for the rules of that format.
	filterRules codec.Format

	// Derived from the above.
	queue, deadLetterQueue string
	shard                  uint32 // the queue's entry shard
	raw                    bool
	filter                 wire.Filter
	filterDigest           uint64 // 0 without a filter
	filterChange           string
}

// Code implements codec.Record.
func (s *subscription) Code(c *codec.Coder) {
	const extended = codec.FormatSubscriptionPrincipal
	layout := s.filterRules // until that format, the first byte doubled as this field
	if s.principal != "" {
		layout = extended
	}
	c.Byte((*byte)(&layout))

	if layout == extended {
		c.String(&s.principal)
		c.Byte((*byte)(&s.filterRules))
	} else if c.Reading() {
		s.filterRules = layout
	}
	if layout == extended && s.principal == "" && s.filterRules != extended {
		c.Fail(codec.ErrNumber)
	}
	if !slices.Contains([]codec.Format{codec.FormatTopics, codec.FormatSelectedFilterRules, codec.FormatExistingKeys}, s.filterRules) {
		c.Fail(fmt.Errorf("unknown format version %d", s.filterRules))
	}

	c.String(&s.id)
	c.String(&s.endpoint)
	layoutSubscriptionChange(c, &s.SubscriptionChange)
}

func subscriptionKey(dst []byte, keyspace uint64, id string) []byte {
	return append(keys.Prefix(dst, keyspace, keys.Subscription), id...)
}

// derive fills in the fields that are not stored.
func (m *Machine) derive(s *subscription) {
	_, _, s.queue, _ = wire.ParseARN(s.endpoint)
	_, _, s.deadLetterQueue, _ = wire.ParseARN(wire.DeadLetterARN(s.Attributes))
	s.shard = m.entryShard(s.queue)
	_, s.raw = s.Attributes.Get(wire.AttrRawDelivery)

	policy, _ := s.Attributes.Get(wire.AttrFilterPolicy)
	scope, onBody := s.Attributes.Get(wire.AttrFilterPolicyScope)
	s.filter = wire.Filter{Policy: policy, OnBody: onBody}
	s.filterDigest = 0
	if policy != "" {
		sum := sha256.Sum256([]byte(s.id + scope + policy))
		s.filterDigest = binary.BigEndian.Uint64(sum[:])
	}

	switch {
	case policy == "" || s.filterRules >= codec.FormatExistingKeys:
		s.filterChange = ""
	case s.filterRules >= codec.FormatSelectedFilterRules:
		s.filterChange = filter.RecentChange(policy, onBody)
	default:
		s.filterChange = filter.Change(policy, onBody)
	}
}

// filterRules returns the latest format, up to the entry's, that records a change in what filter policies match.
func (m *Machine) filterRules() codec.Format {
	switch {
	case m.format >= codec.FormatExistingKeys:
		return codec.FormatExistingKeys
	case m.format >= codec.FormatSelectedFilterRules:
		return codec.FormatSelectedFilterRules
	}
	return codec.FormatTopics
}

// storedSubscriptions reads the subscriptions in a keyspace, by ID.
func (m *Machine) storedSubscriptions(keyspace uint64) (all []*subscription) {
	lo, hi := keys.Prefix(nil, keyspace, keys.Subscription), keys.Prefix(nil, keyspace, keys.Subscription+1)
	m.each(lo, hi, func(_, value []byte) (bool, error) {
		s := &subscription{}
		err := m.coder.Read(string(value), s)
		m.derive(s)
		all = append(all, s)
		return true, err
	})
	return all
}

func (m *Machine) loadSubscriptions(t *queue) {
	t.subscriptions = m.storedSubscriptions(t.keyspace)
	if uint64(len(t.subscriptions)) != t.subscribed {
		m.failInvariant("%s counts %d subscriptions, but the store has %d", t.resource(), t.subscribed, len(t.subscriptions))
	}
	for _, s := range t.subscriptions {
		m.indexSubscription(t, s)
	}
}

func (t *queue) listingKey(s *subscription) string {
	return wire.SubscriptionKey(t.resource().Name, s.id, s.endpoint)
}

func (t *queue) findSubscription(id string) (index int, found bool) {
	return slices.BinarySearchFunc(t.subscriptions, id, func(s *subscription, id string) int { return strings.Compare(s.id, id) })
}

// filterFormat returns the format that a validated filter policy needs, or 0. Only the node that received the request knows it. That
// suffices, because that node forwards nothing before the shard has the format.
func filterFormat(change wire.SubscriptionChange) codec.Format {
	if change.CaselessFilter {
		return codec.FormatCaselessAffixes
	}
	return 0
}

// subscriptionLimit bounds the copies of a Publish.
func subscriptionLimit(fifo bool, s *settings) int {
	if fifo || s.maximumSize > wire.DefaultTopicMessageSize {
		return wire.MaxFIFOSubscriptions
	}
	return wire.MaxSubscriptions
}

func (m *Machine) subscribe(t *queue, req *wire.SubscribeRequest) Result {
	s := &subscription{id: req.ID, endpoint: req.Endpoint, SubscriptionChange: req.SubscriptionChange, filterRules: codec.FormatTopics}
	s.principal = req.Principal
	s.Attributes = wire.SetAttributes(nil, req.Attributes...)
	if s.id == "" {
		s.id = m.newSubscriptionID()
		s.filterRules = m.filterRules()
	}
	m.derive(s)

	var old *subscription
	if i := slices.IndexFunc(t.subscriptions, func(other *subscription) bool { return other.queue == s.queue }); i >= 0 {
		old = t.subscriptions[i]
	}

	switch _, taken := t.findSubscription(s.id); {
	case taken && (old == nil || old.id != s.id):
		return rejected(wire.Invalid("SubscriptionArn", "The ID %s belongs to the subscription of another queue.", s.id))
	case old == nil || req.ID != "":
		if err := m.putSubscription(t, old, s); err != nil {
			return rejected(err)
		}
	case m.agrees(old, req.Attributes):
		s = old
	default:
		return rejected(wire.Invalid("Attributes", "Subscription already exists with different attributes"))
	}
	return Result{Response: &wire.SubscribeResponse{ID: s.id}}
}

// agrees reports whether a subscription already has the given attributes.
func (m *Machine) agrees(s *subscription, given wire.Pairs) bool {
	policy, hasPolicy := given.Get(wire.AttrFilterPolicy)
	return wire.Agrees(s.Attributes, given) && (!hasPolicy || m.format < codec.FormatExactFilters || filter.Equal(s.filter.Policy, policy))
}

// newSubscriptionID depends only on the command's position, so a repair's replay assigns the IDs that later commands name.
func (m *Machine) newSubscriptionID() string {
	return newUUID(deriveToken(&m.seed, m.command, 0), deriveToken(&m.seed, m.command, 1)).String()
}

// putSubscription stores a subscription in place of old, which may be nil, unless that breaks a rule or a limit. The subscription inherits
// old's counts of copies. t.copies holds those in the order of t.subscriptions, but is empty until the topic counts its first
// copy. [Machine.run] marks the topic as changed, which stores t.copies and t.subscribed.
func (m *Machine) putSubscription(t *queue, old, s *subscription) *wire.Error {
	filters, bytes := 0, 0
	for _, each := range append(slices.Clip(t.subscriptions), s) {
		if each != old && each.filter.Policy != "" {
			filters++
			bytes += len(each.filter.Policy)
		}
	}

	switch limit := subscriptionLimit(t.isFIFO, &t.settings); {
	case old == nil && len(t.subscriptions) >= limit:
		return wire.Errorf(wire.SubscriptionLimitExceeded, "This topic can have at most %d subscriptions.", limit)
	case filters > wire.MaxFilterPolicies || bytes > wire.MaxTopicFilterBytes:
		return wire.Errorf(wire.FilterPolicyLimitExceeded, "A topic can have at most %d filter policies, with %d bytes in total.",
			wire.MaxFilterPolicies, wire.MaxTopicFilterBytes)
	}
	if err := wire.CheckSubscription(t.resource().Name, s.endpoint, s.SubscriptionChange); err != nil {
		return err
	}

	counted := Copies{}
	hasCounts := len(t.copies) > 0
	if old != nil {
		counted = m.removeSubscription(t, old.id)
	}

	i, _ := t.findSubscription(s.id)
	if hasCounts {
		t.copies = slices.Insert(t.copies, i, counted)
	}
	t.subscriptions = slices.Insert(t.subscriptions, i, s)
	t.subscribed++
	m.indexSubscription(t, s)
	m.put(subscriptionKey(m.key[:0], t.keyspace, s.id), s)
	return nil
}

// removeSubscription deletes a subscription, if it exists, and returns its counts of copies.
func (m *Machine) removeSubscription(t *queue, id string) (counted Copies) {
	if i, found := t.findSubscription(id); found {
		m.unindexSubscription(t, t.subscriptions[i])
		if len(t.copies) > 0 {
			counted = t.copies[i]
			t.copies = slices.Delete(t.copies, i, i+1)
		}
		t.subscriptions = slices.Delete(t.subscriptions, i, i+1)
		t.subscribed--
		m.store.Delete(subscriptionKey(m.key[:0], t.keyspace, id))
	}
	return counted
}

func (m *Machine) unsubscribe(t *queue, req *wire.UnsubscribeRequest) Result {
	m.removeSubscription(t, req.ID)
	return done()
}

func (m *Machine) getSubscriptionAttributes(t *queue, req *wire.GetSubscriptionAttributesRequest) Result {
	i, found := t.findSubscription(req.ID)
	if !found {
		return rejected(wire.NoSuchSubscription())
	}
	s := t.subscriptions[i]
	all := s.Attributes.With(wire.AttrEndpoint, s.endpoint)
	if s.principal != "" {
		all = all.With(wire.AttrPrincipal, s.principal)
	}
	return Result{Response: &wire.PairsResponse{Pairs: all}}
}

func (m *Machine) setSubscriptionAttributes(t *queue, req *wire.SetSubscriptionAttributesRequest) Result {
	i, found := t.findSubscription(req.ID)
	if !found {
		return rejected(wire.NoSuchSubscription())
	}

	s := *t.subscriptions[i]
	s.Attributes = wire.SetAttributes(s.Attributes, req.Attributes...)
	if _, changesFilter := req.Attributes.Get(wire.AttrFilterPolicy); changesFilter {
		s.NestedFilter = req.NestedFilter
		s.filterRules = m.filterRules()
	}

	m.derive(&s)
	if err := m.putSubscription(t, t.subscriptions[i], &s); err != nil {
		return rejected(err)
	}
	return done()
}

func (m *Machine) listSubscriptions(req *wire.ListSubscriptionsRequest) Result {
	return m.subscriptionPage("", &req.PageRequest)
}

func (m *Machine) listSubscriptionsByTopic(_ *queue, req *wire.ListSubscriptionsByTopicRequest) Result {
	return m.subscriptionPage(req.Name+" ", &req.PageRequest)
}

func (m *Machine) subscriptionPage(prefix string, req *wire.PageRequest) Result {
	p := page{prefix: prefix, after: req.After, size: req.Size}
	m.indexes.subscriptions.Ascend(p.start(), p.add)
	return Result{Response: &wire.Page{Keys: p.keys, Next: p.next}}
}
