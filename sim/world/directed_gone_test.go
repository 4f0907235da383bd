package world

import (
	"testing"
	"time"

	"sqsd/node/replica"
	"sqsd/wire"
)

// A client disconnects while its receive is being committed.
func TestDisconnectDuringReceiveReleasesOrKeepsMessagesForRetry(t *testing.T) {
	for _, test := range []struct {
		name, queue, attempt, next, again string
		probe                             replica.Probe
	}{
		{"standard queue releases them to the next client", "q", "", "m", "", replica.ProbeMessagesReleased},
		{"FIFO queue keeps them for the retry", "q.fifo", "a", "", "m", replica.ProbeKeptForRetry},
	} {
		t.Run(test.name, func(t *testing.T) {
			s := newTestCluster(t, 3, 1, 1<<20, 4096, test.queue)
			ref := wire.QueueRef{QueueURL: test.queue, Name: test.queue}
			create, send := &wire.CreateQueueRequest{QueueName: test.queue}, &wire.SendMessageRequest{QueueRef: ref}
			send.MessageBody = "m"
			if wire.IsFIFO(test.queue) {
				create.Attributes = wire.Pairs{{Name: wire.AttrFIFOQueue, Value: "true"}}
				send.MessageGroupID, send.MessageDeduplicationID = "g", "d"
			}
			s.call(t, create)
			s.call(t, send)
			receive := func(attempt string) *operation {
				return s.askAt(int(s.leader().id)-1, &wire.ReceiveMessageRequest{
					QueueRef: ref, WaitTimeSeconds: wire.Int(0), ReceiveRequestAttemptID: attempt,
				})
			}
			gone := receive(test.attempt)
			s.Until(s.Now()+time.Second, func() bool { return gone.submits > 0 })
			s.Until(s.Now()+100*time.Microsecond, nil) // it is proposed, but not committed yet
			gone.cancel()
			s.Until(s.Now()+time.Second, nil)
			body := func(op *operation) string {
				s.Until(s.Now()+recoveryTime, func() bool { return op.ended })
				if got := op.Response.(*wire.ReceiveMessageResponse).Messages; len(got) > 0 {
					return got[0].Body
				}
				return ""
			}
			if got := body(receive("other")); got != test.next {
				t.Errorf("another client gets %q, want %q", got, test.next)
			}
			if got := body(receive(test.attempt)); got != test.again {
				t.Errorf("the same one gets %q, want %q", got, test.again)
			}
			if gone.unavailable == nil || s.probes[test.probe] != 1 {
				t.Errorf("its call was given up: %v, %d receives were given up in time", gone.unavailable, s.probes[test.probe])
			}
		})
	}
}
