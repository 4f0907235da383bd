package backup

import (
	"strings"
	"testing"
	"time"

	"sqsd/node/queue"
	"sqsd/wire"
)

// wantNewOrderStored checks that a send is no duplicate of the restored message whose deduplication ID it reuses.
func (c *testCluster) wantNewOrderStored() {
	c.t.Helper()
	c.now = time.Now()
	c.sendOrder()
	if got := c.content(0, 1); strings.Count(got, `"body":"x"`) != 2 {
		c.t.Errorf("the new send was dropped: %s", got)
	}
}

func TestRestartOfAShortRetentionDoesNotRenewDeduplicationIDs(t *testing.T) {
	file, _ := agedBackup(t, day, "300")

	c := newTestCluster(t, 2)
	c.restore(file, Selection{RestartRetention: true})
	c.wantNewOrderStored()
}

func TestClockStepBeforeABackupDoesNotRenewDeduplicationIDs(t *testing.T) {
	c := newTestCluster(t, 2)
	c.now = c.now.Add(-day)
	c.fill("orders.fifo", 0)
	c.sendOrder()

	corrected := wire.Time(time.Now().UnixMilli())
	for _, m := range c.machines {
		m.Begin(queue.Stamp{Time: corrected, ExpiryDeferral: &queue.ExpiryDeferral{RestartedAt: corrected}})
		m.Flush()
	}

	restored := newTestCluster(t, 2)
	restored.restore(c.backup(Options{}, 0, 1), Selection{})
	restored.wantNewOrderStored()
}

func TestLeadOfTheSourceDoesNotRenewDeduplicationIDs(t *testing.T) {
	c := newTestCluster(t, 2)
	c.lead = 8 * time.Hour
	c.now = c.now.Add(-time.Hour)
	c.fill("orders.fifo", 0)
	c.sendOrder()

	c.now = time.Now()
	c.fill("orders.fifo", 0) // any entry advances the time

	restored := newTestCluster(t, 2)
	restored.restore(c.backup(Options{}, 0, 1), Selection{})
	restored.wantNewOrderStored()
}
