package model

import "sqsd/wire"

// Reading is the statistics of a shard as one replica reports them. The replica may lag.
type Reading struct {
	Node   uint64
	At     Position
	Sum    Status // over all queues, also those that were deleted
	Queues []QueueReading
	Tasks  []wire.MoveTaskResult // the latest of each queue, in order of the queues' names
	FanOut FanOutCounts
}

// FanOutCounts counts the messages of a shard's topics, and what has happened to their copies.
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
	Bytes           uint64 // an estimate
}

// Status is the current size and the cumulative counters of a queue.
type Status struct {
	Visible, InFlight, Delayed int
	Statistics
}

// Statistics holds cumulative message counters. Sent includes duplicates, and Received includes redeliveries.
type Statistics struct {
	Sent, SentBytes, Duplicates uint64
	Received, Deleted, Expired  uint64
	DeadLettered, Moved         uint64 // by redrive policies and by move tasks
}

// Add adds the counts of other to h.
func (h *Statistics) Add(other *Statistics) {
	h.Sent, h.SentBytes, h.Duplicates = h.Sent+other.Sent, h.SentBytes+other.SentBytes, h.Duplicates+other.Duplicates
	h.Received, h.Deleted, h.Expired = h.Received+other.Received, h.Deleted+other.Deleted, h.Expired+other.Expired
	h.DeadLettered, h.Moved = h.DeadLettered+other.DeadLettered, h.Moved+other.Moved
}
