package triage

import (
	"cmp"
	"fmt"
	"strconv"
	"strings"
	"time"

	"sqsd/wire"
)

// PeekDeleted is like [Do.Peek] for the messages that consumers deleted in a period, and that the queue has kept.
func (do Do) PeekDeleted(queue string, p Period) Peek {
	return Do(func(req wire.Request) (wire.Response, *wire.Error) {
		p.Restrict(req.(*wire.PeekRequest))
		return do(req)
	}).Peek(queue)
}

// Deleter is the consumer that has deleted a message. Without authentication it has only an address.
type Deleter struct {
	User      string `json:"user,omitzero"`
	AccessKey string `json:"accessKey,omitzero"`
	Address   string `json:"address,omitzero"`
}

// DeletionOf returns when a kept message was deleted, and by whom.
func DeletionOf(m *wire.Message) (at time.Time, by Deleter) {
	by.User, _ = m.Attributes.Get(wire.AttrDeletedBy)
	by.AccessKey, _ = m.Attributes.Get(wire.AttrDeletedWith)
	by.Address, _ = m.Attributes.Get(wire.AttrDeletedFrom)
	return timeIn(m, wire.AttrDeletedAt), by
}

// DeadLetteredAt returns when a peeked dead letter entered its queue, or the zero time for another message.
func DeadLetteredAt(m *wire.Message) time.Time { return timeIn(m, wire.AttrDeadLetteredAt) }

func timeIn(m *wire.Message, attribute string) time.Time {
	text, _ := m.Attributes.Get(attribute)
	millis, err := strconv.ParseInt(text, 10, 64)
	if err != nil {
		return time.Time{}
	}
	return time.UnixMilli(millis).UTC()
}

// String names the consumer for people.
func (d Deleter) String() string {
	text := cmp.Or(d.User, d.AccessKey, "an anonymous client")
	if d.User != "" && d.AccessKey != "" && d.AccessKey != d.User {
		text += " (key " + d.AccessKey + ")"
	}
	if d.Address != "" {
		text += " from " + d.Address
	}
	return text
}

// clone returns a copy that does not retain its page of messages.
func (d Deleter) clone() Deleter {
	return Deleter{strings.Clone(d.User), strings.Clone(d.AccessKey), strings.Clone(d.Address)}
}

// Keeper is a queue that may keep deleted messages.
type Keeper struct {
	Name       string
	Attributes wire.Pairs // including the extensions; nil if the user may not read them
}

// KeepsFor returns how long the queue keeps the messages that are deleted now, or "" if it does not.
func (q Keeper) KeepsFor() string {
	period, _ := q.Attributes.Get(wire.KeepDeletedTag)
	return period
}

// ExplainNothingKept says why a queue has no kept messages.
func (q Keeper) ExplainNothingKept() string {
	if period := q.KeepsFor(); period != "" {
		return fmt.Sprintf("%s keeps deleted messages for %s, but has none now", q.Name, period)
	}
	return fmt.Sprintf("%s keeps no deleted messages; to keep those of future deletes, run sqsd queue set %[1]s --keep-deleted 24h", q.Name)
}

// NeedsPause reports whether the queue is known to refuse an undelete until it is paused.
func (q Keeper) NeedsPause() bool {
	pause, _ := q.Attributes.Get(wire.AttrPaused)
	return wire.IsFIFO(q.Name) && q.Attributes != nil && pause == ""
}

// retention returns the queue's retention period, or 0 if it is unknown.
func (q Keeper) retention() time.Duration {
	text, _ := q.Attributes.Get(wire.AttrMessageRetentionPeriod)
	seconds, _ := strconv.Atoi(text)
	return time.Duration(seconds) * time.Second
}
