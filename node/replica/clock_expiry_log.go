package replica

import "time"

const (
	// expiryLogInterval keeps the log quiet for queues whose messages expire routinely.
	expiryLogInterval = time.Minute
	// massExpiry is the number of expired messages from which the line is a warning.
	massExpiry = 100
)

// expiryLog counts the messages that expired in this replica's own entries, so that the cluster logs each of them once.
type expiryLog struct {
	messages  uint64        // since the previous line
	lastQueue string        // where the latest of them expired
	next      time.Duration // the earliest time for the next line
}

// countExpired is called after each entry.
func (r *Replica) countExpired(isOwn bool) {
	if n, name := r.machine.TakeExpired(); n > 0 && isOwn {
		r.expired.messages += n
		r.expired.lastQueue = name
	}
}

// logExpired logs the messages that have expired since the previous line. It is called at every tick, and when the replica closes.
func (r *Replica) logExpired(closing bool) {
	e := r.expired
	isDue := closing || r.elapsed() >= e.next
	if e.messages == 0 || !isDue {
		return
	}

	log := r.env.Host.Logf
	if e.messages >= massExpiry {
		log = r.env.Host.Warnf
	}
	log(r.cfg.Shard, "deleted messages at the end of their retention period: %d, most recently in queue %s", e.messages, e.lastQueue)
	r.expired = expiryLog{next: r.elapsed() + expiryLogInterval}
}
