package backup

import (
	"sqsd/node/queue"
	"sqsd/wire"
)

// A queue that has lost nothing must not get its messages twice, but one that has only newer messages needs the import. Message IDs tell
// the two apart. What a queue still has of a backup precedes all later sends, so its oldest messages suffice.

// sampleQueue reads the IDs of the oldest messages of a queue that serves, once. Scheduled messages have an order of their own.
func (r *restorer) sampleQueue(q *target) error {
	if q.oldest != nil || q.waits || !q.isRestored() || q.current.messages() == 0 {
		return nil
	}

	q.oldest = map[string]bool{}
	for _, after := range []uint64{0, wire.FirstScheduledPosition - 1} {
		res, err := r.call(&wire.PeekRequest{QueueRef: q.ref(), After: after, MaxResults: wire.Int(wire.MaxPeekResults)})
		if hasCode(err, wire.QueueDoesNotExist) {
			return nil
		} else if err != nil {
			return err
		}

		page := res.Response.(*wire.PeekResponse)
		for _, m := range page.Messages {
			q.oldest[m.Message.MessageID] = true
		}
		if !page.More {
			break
		}
	}
	return nil
}

// holds reports whether the queue is known to have a message already.
func (q *target) holds(t *queue.Transfer) bool { return len(q.oldest) > 0 && q.oldest[t.MessageID()] }
