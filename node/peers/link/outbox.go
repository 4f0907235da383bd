package link

import (
	"slices"
	"time"

	"sqsd/node/replica"
	"sqsd/node/topology"
)

// Outbox holds the frames to one peer until they are written. It is not safe for concurrent use. Times are monotonic.
type Outbox struct {
	limits    limits
	connected bool
	lanes     [Lanes]queue
	inLog     map[topology.ShardID]*logUse // the shards whose appends use the Log lane

	dropped, droppedRequests uint64
}

// logUse is why a shard's appends use the Log lane.
type logUse struct {
	frames int           // in the lane
	until  time.Duration // see logLinger
}

// NewOutbox returns the outbox of a disconnected peer. Its sizes derive from the node's memory budget in bytes, which is 0 for the default.
func NewOutbox(budget int) *Outbox {
	return &Outbox{limits: limitsFor(budget), inLog: map[topology.ShardID]*logUse{}}
}

// SetConnected records whether the peer is connected. It releases the frames that were taken for the previous connection.
func (o *Outbox) SetConnected(connected bool, now time.Duration) {
	for lane := range Lanes {
		o.Written(lane, now)
	}
	o.expire(now)
	o.connected = connected
}

// Put queues a frame and returns its lane. A full outbox discards the new frame rather than an old one, since a follower could not use
// the appends after a gap.
func (o *Outbox) Put(f Frame, now time.Duration) Lane {
	if !o.connected {
		o.expire(now)
	}

	e := entry{f, replica.ClassifyFrame(f.Body), now}
	lane := o.laneOf(e)
	if o.isFull(lane, e.class) {
		o.countDropped(e)
		return lane
	}

	if lane == Log {
		o.useLog(f.Shard).frames++
	}
	o.lanes[lane].push(e)
	return lane
}

func (o *Outbox) laneOf(e entry) Lane {
	switch {
	case e.class == replica.ControlFrame:
		return Control
	case e.class == replica.AppendFrame && (o.isLarge(e) || o.staysInLog(e.Shard, e.queuedAt)):
		return Log
	case o.isLarge(e):
		return Bulk
	}
	return Small
}

func (o *Outbox) isLarge(e entry) bool { return e.Len() > o.limits.small }

func (o *Outbox) staysInLog(shard topology.ShardID, now time.Duration) bool {
	use := o.inLog[shard]
	if use != nil && use.frames == 0 && now >= use.until {
		delete(o.inLog, shard)
		return false
	}
	return use != nil
}

// useLog switches a shard's appends to the Log lane, including those that still wait in the Small lane.
func (o *Outbox) useLog(shard topology.ShardID) *logUse {
	if o.inLog[shard] == nil {
		moved := o.lanes[Small].moveTo(&o.lanes[Log], func(e entry) bool { return e.class == replica.AppendFrame && e.Shard == shard })
		o.inLog[shard] = &logUse{frames: moved}
	}
	return o.inLog[shard]
}

func (o *Outbox) isFull(lane Lane, class replica.FrameClass) bool {
	if *o.lanes[lane].bytes.of(class) < o.limits.reserved {
		return false
	}

	limit := o.limits.disconnected
	total := 0
	if o.connected {
		limit = o.limits.connected
	}
	for l := range Lanes {
		total += *o.lanes[l].bytes.of(class)
	}
	return total >= *limit.of(class)
}

// expire discards the frames that have waited too long for a connection.
func (o *Outbox) expire(now time.Duration) {
	for lane := range Lanes {
		for q := &o.lanes[lane]; len(q.waiting()) > 0 && now-q.waiting()[0].queuedAt > lane.backlogAge(); {
			o.countDropped(o.pop(lane, now))
		}
	}
}

func (o *Outbox) countDropped(e entry) {
	o.dropped++
	if e.class == replica.RequestFrame {
		o.droppedRequests++
	}
}

// Take appends a lane's next batch to frames, oldest first; it is empty only if nothing waits. The peer must be connected. The frames count
// against the limits until Written.
func (o *Outbox) Take(lane Lane, frames []Frame) []Frame {
	q := &o.lanes[lane]
	bytes := 0
	for _, e := range q.waiting() {
		frames = append(frames, e.Frame)
		q.taken++
		bytes += e.Len()
		if bytes >= o.limits.batch {
			break
		}
	}
	return frames
}

// Written releases the frames that were taken from a lane.
func (o *Outbox) Written(lane Lane, now time.Duration) {
	for q := &o.lanes[lane]; q.taken > 0; q.taken-- {
		o.pop(lane, now)
	}
}

func (o *Outbox) pop(lane Lane, now time.Duration) entry {
	e := o.lanes[lane].pop()
	if lane == Log {
		use := o.inLog[e.Shard]
		use.frames--
		if o.isLarge(e) {
			use.until = now + logLinger
		}
	}
	return e
}

// Stats holds the counters of one or more outboxes.
type Stats struct {
	QueuedBytes     int    // in frames that are not yet written
	Dropped         uint64 // frames discarded because a peer was slow or unreachable
	DroppedRequests uint64 // the requests and responses among them
}

// Add adds other counters to s.
func (s *Stats) Add(other Stats) {
	s.QueuedBytes += other.QueuedBytes
	s.Dropped += other.Dropped
	s.DroppedRequests += other.DroppedRequests
}

// Stats returns the outbox's counters.
func (o *Outbox) Stats() Stats {
	s := Stats{Dropped: o.dropped, DroppedRequests: o.droppedRequests}
	for _, q := range o.lanes {
		s.QueuedBytes += q.bytes.requests + q.bytes.retransmitted
	}
	return s
}

type entry struct {
	Frame
	class    replica.FrameClass
	queuedAt time.Duration
}

// queue holds the frames of one lane.
type queue struct {
	entries []entry
	head    int // the index of the oldest entry
	taken   int // how many entries from head on are being written
	bytes   usage
}

func (q *queue) waiting() []entry { return q.entries[q.head+q.taken:] }

func (q *queue) push(e entry) {
	q.entries = append(q.entries, e)
	*q.bytes.of(e.class) += e.Len()
}

func (q *queue) pop() entry {
	e := q.entries[q.head]
	q.entries[q.head] = entry{}
	*q.bytes.of(e.class) -= e.Len()

	q.head++
	if q.head > len(q.entries)/2 {
		q.entries = slices.Delete(q.entries, 0, q.head)
		q.head = 0
	}
	return e
}

// moveTo moves the waiting entries that match to another queue, and returns their number.
func (q *queue) moveTo(to *queue, match func(entry) bool) (moved int) {
	for _, e := range q.waiting() {
		if match(e) {
			to.push(e)
			*q.bytes.of(e.class) -= e.Len()
			moved++
		}
	}
	q.entries = q.entries[:q.head+q.taken+len(slices.DeleteFunc(q.waiting(), match))]
	return moved
}
