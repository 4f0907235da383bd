package backup

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"sqsd/node/queue"
	"sqsd/node/topology"
	"sqsd/wire"
)

const day = 24 * time.Hour

func (c *testCluster) sendOrder() {
	c.do(&wire.SendMessageRequest{
		QueueRef:   wire.QueueRef{Name: "orders.fifo"},
		NewMessage: wire.NewMessage{MessageBody: "x", MessageGroupID: "g", MessageDeduplicationID: "d"},
	})
}

// agedBackup has a standard and a FIFO queue with one message each.
func agedBackup(t *testing.T, age time.Duration, retention string) (file []byte, sent int64) {
	c, attributes := newTestCluster(t, 2), pairs(wire.AttrMessageRetentionPeriod, retention)
	c.now = c.now.Add(-age)
	c.fill(jobs, 1, attributes...)
	c.fill("orders.fifo", 0, attributes...)
	c.sendOrder()
	return c.backup(Options{}, 0, 1), c.now.UnixMilli()
}

func TestLongerRetentionOfExistingQueueAdmitsOldMessages(t *testing.T) {
	file, _ := agedBackup(t, 5*day, "345600")
	c := newTestCluster(t, 2)
	c.fill(jobs, 0, pairs(wire.AttrMessageRetentionPeriod, "1209600")...)
	if got := c.restore(file, Selection{}); got.Counts != (Counts{Messages: 1, Expired: 1, Stored: 1}) {
		t.Errorf("got %+v", got)
	}
}

func TestRestartedRetentionRestoresOldMessagesWithTheirSendTime(t *testing.T) {
	for _, retention := range []string{"60", "600", "1209600"} {
		file, sent := agedBackup(t, 400*day, retention)
		c := newTestCluster(t, 2)
		got := c.restore(file, Selection{RestartRetention: true})
		if got.Counts != (Counts{Messages: 2, Stored: 2}) || strings.Count(c.content(0, 1), fmt.Sprint(`"firstSent":`, sent)) != 2 {
			t.Errorf("retention %s: got %+v and %s", retention, got, c.content(0, 1))
		}
	}
}

func TestRestartedRetentionDoesNotRenewDeduplicationIDs(t *testing.T) {
	file, _ := agedBackup(t, 20*day, "345600")
	c := newTestCluster(t, 2)
	c.restore(file, Selection{RestartRetention: true})
	c.now = time.Now()
	if c.sendOrder(); strings.Count(c.content(0, 1), `"body":"x"`) != 2 {
		t.Errorf("the new send was dropped: %s", c.content(0, 1))
	}
}

func TestImportWarnsOfFIFOOrderUnlessTheQueueWaits(t *testing.T) {
	file, _ := agedBackup(t, 0, "345600")
	for _, waiting := range [][]topology.ShardID{nil, allLost} {
		for _, dryRun := range []bool{true, false} {
			got := newTestCluster(t, 2, waiting...).restore(file, Selection{DryRun: dryRun}).Warnings
			if strings.Contains(fmt.Sprint(got), "in queue orders.fifo, messages sent before") != (waiting == nil) {
				t.Errorf("waiting shards %v, dry run %t: got %q", waiting, dryRun, got)
			}
		}
	}
}

func TestShorterRetentionOfExistingQueueIsAProblemIfItDropsMessages(t *testing.T) {
	for age, isProblem := range map[time.Duration]bool{3 * day: false, 5 * day: true, 14*day + time.Hour: false} {
		file, _ := agedBackup(t, age, "1209600")
		c := newTestCluster(t, 2)
		c.fill(jobs, 0)
		got := c.restore(file, Selection{DryRun: true}).Problems
		if strings.Contains(fmt.Sprint(got), "--restart-retention or --overwrite-settings") != isProblem {
			t.Errorf("age %v: got %q", age, got)
		}
		for _, s := range []Selection{{DryRun: true, OverwriteSettings: true}, {RestartRetention: true}} {
			if got := c.restore(file, s); got.Problems != nil || (isProblem && got.Messages != 2) {
				t.Errorf("age %v, %+v: got %+v", age, s, got)
			}
		}
	}
}

func TestRestoreKeepsARetentionPeriodThatAClockStepHasRestarted(t *testing.T) {
	c := newTestCluster(t, 2)
	c.now = c.now.Add(-7 * day)
	c.fill(jobs, 1)
	sent := c.machines[0].Now()

	corrected := wire.Time(time.Now().UnixMilli())
	c.machines[0].Begin(queue.Stamp{Time: corrected, ExpiryDeferral: &queue.ExpiryDeferral{RestartedAt: corrected}})
	c.machines[0].Flush()

	restored := newTestCluster(t, 2)
	got := restored.restore(c.backup(Options{}, 0, 1), Selection{})
	if got.Counts != (Counts{Messages: 1, Stored: 1}) || !strings.Contains(restored.content(0), fmt.Sprint(`"firstSent":`, sent)) {
		t.Errorf("got %+v and %s", got.Counts, restored.content(0))
	}
}

// An export of a stopped server, or a backup during a hold, is much newer than its messages.
func TestLongExpiredMessagesAreAProblemEvenInANewBackup(t *testing.T) {
	for age, isProblem := range map[time.Duration]bool{4*day + time.Hour: false, 5*day + time.Hour: true} {
		file, _ := agedBackup(t, age, "345600")
		if got := newTestCluster(t, 2).restore(file, Selection{DryRun: true}); (got.Problems != nil) != isProblem || got.Expired != 2 {
			t.Errorf("age %v: got %+v", age, got)
		}
	}
}
