package backup

import (
	"strings"
	"testing"
	"time"

	"sqsd/wire"
)

// scheduledBackup has one message with a delay of seven days, in a queue that no longer allows that.
func scheduledBackup(t *testing.T, sent time.Time) []byte {
	c, ref := newTestCluster(t, 2), wire.QueueRef{Name: jobs}
	c.now = sent
	c.do(&wire.CreateQueueRequest{QueueName: jobs, Tags: pairs(wire.MaxDelayTag, "7d")})
	c.do(&wire.SendMessageRequest{QueueRef: ref, NewMessage: wire.NewMessage{MessageBody: "m", DelaySeconds: wire.Int(7 * 24 * 60 * 60)}})
	c.do(&wire.UntagQueueRequest{QueueRef: ref, TagKeys: wire.Names{wire.MaxDelayTag}})
	return c.backup(Options{}, 0, 1)
}

func TestImportedLongDelayEndsOnTimeAndStartsRetention(t *testing.T) {
	for name, want := range map[string]struct {
		age, wait         time.Duration
		restarts, expired bool
	}{
		"waiting":                     {age: 6 * day, wait: day},
		"waiting, restarted":          {age: 7*day - 10*time.Minute, restarts: true, wait: 10 * time.Minute},
		"due":                         {age: 10 * day},
		"expired":                     {age: 12 * day, expired: true},
		"expired, restarted":          {age: 12 * day, restarts: true},
		"from a clock that was ahead": {age: -5 * day, wait: 7 * day},
	} {
		t.Run(name, func(t *testing.T) {
			c := newTestCluster(t, 2)
			got := c.restore(scheduledBackup(t, c.now.Add(-want.age)), Selection{RestartRetention: want.restarts})
			stored := c.do(&wire.PeekRequest{QueueRef: wire.QueueRef{Name: jobs}}).(*wire.PeekResponse).Messages
			if (got.Expired == 1) != want.expired || len(stored) != 1-got.Expired {
				t.Fatalf("got %+v and %d messages", got, len(stored))
			}
			for _, m := range stored {
				wait := time.Duration(max(0, int64(m.Until)-c.now.UnixMilli())) * time.Millisecond
				if wait != want.wait || wire.IsScheduled(m.Position) != (wait > 0) {
					t.Errorf("the message waits for %v at position %d", wait, m.Position)
				}
			}
		})
	}
}

func TestBackupOfLongDelaysHasAFieldThatEarlierReleasesReject(t *testing.T) {
	if file := scheduledBackup(t, newTestCluster(t, 2).now); !strings.Contains(string(file), `"longDelays":true`) {
		t.Errorf("got %s", file)
	}
}

func TestImportFindsAScheduledMessageBehindNewerOnes(t *testing.T) {
	c := newTestCluster(t, 2)
	c.restore(scheduledBackup(t, c.now), Selection{})
	file := c.backup(Options{}, 0, 1)
	c.fill(jobs, wire.MaxPeekResults+1)
	wantNote(t, c.restore(file, Selection{DryRun: true}).Problems, "would deliver them twice")
}
