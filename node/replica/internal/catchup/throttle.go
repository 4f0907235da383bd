package catchup

import (
	"time"

	"go.etcd.io/raft/v3/raftpb"
)

// Throttle limits the rate of a log replay. Raft sends more entries for each acknowledgement, so it holds the latest one until it is due.
type Throttle struct {
	held   *raftpb.Message
	due    time.Duration
	behind uint64 // the bytes that the member lacked at the previous release
}

// Hold keeps an acknowledgement, unless a later one is already held.
func (t *Throttle) Hold(ack *raftpb.Message) {
	if ack.GetIndex() > t.held.GetIndex() {
		t.held = ack
	}
}

// Held returns the held acknowledgement, or nil, and when it is due.
func (t *Throttle) Held() (*raftpb.Message, time.Duration) { return t.held, t.due }

// Release drops the held acknowledgement and returns true if raft may have it now. behind is the bytes that the member still lacks. Only
// what it gains on the leader causes a delay, so it catches up under any load that it can apply. urgent means that the quorum needs the
// member, and bypasses the delay.
func (t *Throttle) Release(now time.Duration, behind uint64, urgent bool, delay func(bytes int) time.Duration) bool {
	if !urgent && behind < t.behind {
		if now < t.due {
			return false
		}
		t.due = now + delay(int(t.behind-behind))
	}

	t.held = nil
	t.behind = behind
	return true
}
