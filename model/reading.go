package model

import (
	"sqsd/wire"
	"sqsd/wire/units"
)

// Reading is the statistics of a shard as one replica reports them. The replica may lag.
type Reading struct {
	Node   uint64
	At     Position
	Sum    Status // total over all queues, including deleted ones
	Queues []QueueReading
	Tasks  []wire.MoveTaskResult // the latest task of each queue, sorted by queue name
	FanOut FanOutCounts
	// Subscriptions are sorted by topic and ID.
	Subscriptions []SubscriptionReading `json:",omitempty"`
}

// SubscriptionReading is the statistics of one subscription.
type SubscriptionReading struct {
	Topic, ID, Queue string
	CopyCounts
}

// CopyCounts counts each of a subscription's copies once, by its final outcome. It also describes the latest copy that the subscribed queue
// rejected, and the latest that was dropped.
type CopyCounts struct {
	Delivered, Filtered, DeadLettered, Dropped uint64

	RefusedAt, DroppedAt wire.Time
	Refusal, DropCause   Cause
	DroppedAsDeadLetter  bool
}

// FanOutCounts counts the messages published to a shard's topics, and the outcomes of their copies.
type FanOutCounts struct {
	Published                                  uint64
	Filtered, Delivered, DeadLettered, Dropped uint64
}

// QueueReading is the statistics of one queue.
type QueueReading struct {
	Name string
	Status
	Next            uint64    // position of the next message
	Oldest          wire.Time // when the oldest message was sent; 0 if there is none
	Retention       wire.Time
	DeadLetterQueue string
	Bytes           uint64     // an estimate
	MaxReceives     int        `json:",omitzero"`
	Rate            units.Rate `json:",omitzero"`
	MaxInFlight     int        `json:",omitzero"`
	Throttled       bool       `json:",omitzero"` // the queue is not paused, but its rate allows no delivery
}

// Status is the current size and the cumulative counters of a queue.
type Status struct {
	Visible, InFlight, Delayed int
	Statistics
	InBackoff int `json:",omitzero"` // a part of InFlight
}

// Statistics holds cumulative message counters. Sent includes duplicates, and Received includes redeliveries.
type Statistics struct {
	Sent, SentBytes, Duplicates uint64
	Received, Deleted, Expired  uint64
	DeadLettered, Moved         uint64 // moved by redrive policies and by move tasks, respectively
}

// Add adds the counts of other to h.
func (h *Statistics) Add(other *Statistics) {
	h.Sent += other.Sent
	h.SentBytes += other.SentBytes
	h.Duplicates += other.Duplicates
	h.Received += other.Received
	h.Deleted += other.Deleted
	h.Expired += other.Expired
	h.DeadLettered += other.DeadLettered
	h.Moved += other.Moved
}
