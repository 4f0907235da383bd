package backup

import (
	"slices"
	"time"

	"sqsd/node/queue"
	"sqsd/wire"
)

// A queue that has lost nothing must not get its messages twice, but one that has only newer messages needs the import. Message IDs tell
// the two apart, and a sample suffices: what a queue holds of the period that a backup covers is in that backup.

// sampleQueue reads the IDs of some messages of a queue that serves, once. Scheduled messages have an order of their own.
func (r *restorer) sampleQueue(q *target) error {
	if q.sample != nil || q.waits || !q.isRestored() || q.current.messages() == 0 {
		return nil
	}

	q.sample = map[string]bool{}
	more, err := r.sampleAfter(q, 0)
	if more {
		_, err = r.sampleAfter(q, wire.FirstScheduledPosition-1)
	}
	if hasCode(err, wire.QueueDoesNotExist) {
		return nil
	}
	return err
}

// sampleAfter adds the first page of messages after a position, and the first page that has any of the backup's period. They differ if an
// earlier import has put its messages behind newer ones. It reports whether it has left messages unread.
func (r *restorer) sampleAfter(q *target, position uint64) (more bool, err error) {
	until := wire.Time(r.header.Made.Add(time.Second).UnixMilli()) + q.Lead // Made is rounded down
	isOfPeriod := func(m wire.PeekedMessage) bool {
		sent := wire.Time(number(m.Message.Attributes, "SentTimestamp"))
		return q.firstSent <= sent && sent < until
	}

	for read := 0; read < q.current.messages(); { // producers could keep it from reaching the end
		res, err := r.call(&wire.PeekRequest{QueueRef: q.ref(), After: position, MaxResults: wire.Int(wire.MaxPeekResults)})
		if err != nil {
			return false, err
		}

		page := res.Response.(*wire.PeekResponse)
		found := slices.ContainsFunc(page.Messages, isOfPeriod)
		if found || read == 0 {
			for _, m := range page.Messages {
				q.sample[m.Message.MessageID] = true
			}
		}
		if found || !page.More {
			return page.More, nil
		}

		read += len(page.Messages)
		position = page.Messages[len(page.Messages)-1].Position
	}
	return true, nil
}

// holds reports whether the queue is known to have a message already.
func (q *target) holds(t *queue.Transfer) bool { return len(q.sample) > 0 && q.sample[t.MessageID()] }
