package queue

import (
	"cmp"
	"slices"
	"strconv"
	"strings"

	"sqsd/node/codec"
	"sqsd/wire"
)

// settings holds the parsed attributes that commands use. Durations that a request can override are in seconds, the others in milliseconds.
type settings struct {
	delay, visibility, wait int32 // seconds
	maximumSize             int   // bytes
	retention               wire.Time
	redrive                 redrive
	// contentBased and perGroup are a FIFO queue's ContentBasedDeduplication and DeduplicationScope.
	contentBased, perGroup bool
	extensions
}

func parseSettings(attributes wire.Pairs) (s settings, err *wire.Error) {
	number := func(name string) int32 {
		text, _ := attributes.Get(name)
		v, bad := strconv.ParseInt(text, 10, 32)
		if bad != nil && err == nil {
			err = wire.BadAttribute(name)
		}
		return int32(v)
	}

	target, bad := parseRedrive(attributes)
	if bad != nil {
		return s, bad
	}

	s = settings{
		redrive:     target,
		delay:       number(wire.AttrDelaySeconds),
		visibility:  number(wire.AttrVisibilityTimeout),
		wait:        number(wire.AttrReceiveMessageWaitTime),
		maximumSize: int(number(wire.AttrMaximumMessageSize)),
		retention:   wire.Time(number(wire.AttrMessageRetentionPeriod)) * second,
	}

	contentBased, _ := attributes.Get(wire.AttrContentBasedDedup)
	scope, _ := attributes.Get(wire.AttrDedupScope)
	s.contentBased = contentBased == "true"
	s.perGroup = scope == "messageGroup"
	return s, cmp.Or(err, s.parseExtensions(attributes))
}

// setQueueAttributes changes attributes atomically. A new retention period or FIFO delay also applies to existing messages.
func (m *Machine) setQueueAttributes(q *queue, req *wire.SetQueueAttributesRequest) Result {
	if err := m.changeAttributes(q, req); err != nil {
		return rejected(err)
	}

	if _, found := req.Attributes.Get(wire.AttrRetryNow); found {
		m.retryNow(q)
	}

	m.setBehind(q, false)
	if m.stopsClock {
		m.stepLegacy(q)
	} else {
		m.step(q, m.stepSize())
	}
	return done()
}

// changeAttributes stores new attributes, and leaves their effect on existing messages to the queue's next step.
func (m *Machine) changeAttributes(q *queue, req *wire.SetQueueAttributesRequest) *wire.Error {
	attributes := m.withPauseEnd(wire.MergeAttributes(q.attributes, req.Attributes))
	err := wire.CheckAttributes(attributes)
	if err != nil {
		return err
	}
	settings, err := parseSettings(attributes)
	if err != nil {
		return err
	}

	q.attributes = attributes
	m.changeSettings(q, settings)
	q.bucket.refill(q.rate, m.now) // a paused queue has no timer for it
	q.modified = m.now
	m.saveCatalog(q)

	if q.isFIFO {
		q.delayTo = q.next
	}
	return nil
}

// queueAttributes returns the stored and computed attributes of a queue, sorted by name.
func (m *Machine) queueAttributes(q *queue) wire.Pairs {
	all := slices.Concat(q.attributes, wire.Pairs{
		{Name: wire.AttrMessages, Value: strconv.FormatUint(q.visible, 10)},
		{Name: wire.AttrMessagesDelayed, Value: strconv.FormatUint(q.delayed.Len(), 10)},
		{Name: wire.AttrMessagesNotVisible, Value: strconv.Itoa(q.inFlight.len())},
		{Name: wire.AttrCreatedTimestamp, Value: strconv.FormatInt(int64(q.created/second), 10)},
		{Name: wire.AttrLastModifiedTimestamp, Value: strconv.FormatInt(int64(q.modified/second), 10)},
		{Name: wire.AttrQueueARN, Value: m.arn(q.name)},
	})
	if n := q.inFlight.inBackoff.Len(); n > 0 {
		all = append(all, wire.Pair{Name: wire.AttrMessagesInBackoff, Value: strconv.Itoa(n)})
	}

	slices.SortFunc(all, func(a, b wire.Pair) int { return strings.Compare(a.Name, b.Name) })
	return all
}

// tagQueue merges the request's tags into the queue's tags atomically.
func (m *Machine) tagQueue(q *queue, req *wire.TagQueueRequest) Result {
	tags, err := wire.MergeTags(q.tags, req.Tags)
	if err != nil {
		return rejected(err)
	}
	return m.setTags(q, tags, m.withSettingsOf(req, q.attributes, q.tags))
}

func (m *Machine) untagQueue(q *queue, req *wire.UntagQueueRequest) Result {
	attributes := q.attributes
	for _, name := range req.TagKeys {
		if wire.IsSettingTag(name) {
			attributes = attributes.Without(name)
		}
	}
	return m.setTags(q, wire.RemoveTags(q.tags, req.TagKeys), attributes)
}

// setTags stores the tags of a queue or topic, together with the attributes that result from them.
func (m *Machine) setTags(q *queue, tags, attributes wire.Pairs) Result {
	var e extensions
	if err := e.parseExtensions(attributes); err != nil {
		return rejected(err)
	}

	m.changeExtensions(q, e)
	q.tags = tags
	q.attributes = attributes
	m.saveCatalog(q)
	return done()
}

// addPermission adds a statement to the queue's policy.
func (m *Machine) addPermission(q *queue, req *wire.AddPermissionRequest) Result {
	text, err := wire.AddStatement(m.policyToEdit(q), m.arn(q.name), req, m.format < codec.FormatPolicyConditions)
	if err != nil {
		return rejected(err)
	}
	return m.setPolicy(q, text)
}

// removePermission removes a policy statement. Removing the last statement deletes the Policy attribute.
func (m *Machine) removePermission(q *queue, req *wire.RemovePermissionRequest) Result {
	text, err := wire.RemoveStatement(m.policyToEdit(q), req.Label)
	if err != nil {
		return rejected(err)
	}
	return m.setPolicy(q, text)
}

func (m *Machine) policyToEdit(q *queue) string {
	current, _ := q.attributes.Get(wire.AttrPolicy)
	if m.format < codec.FormatPolicyID {
		return current
	}
	return wire.WithPolicyID(current)
}

func (m *Machine) setPolicy(q *queue, text string) Result {
	q.attributes = wire.MergeAttributes(q.attributes, wire.Pairs{{Name: wire.AttrPolicy, Value: text}})
	q.modified = m.now
	m.saveCatalog(q)
	return done()
}
