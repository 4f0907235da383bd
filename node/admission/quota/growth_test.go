package quota

import (
	"testing"
	"time"
)

func (c *cluster) change(edit func(*Report)) {
	c.mu.Lock()
	edit(&c.report)
	c.mu.Unlock()
	time.Sleep(lag)
}

func TestEachPeriodOfLowSpaceCountsItsOwnGrowth(t *testing.T) {
	withMeter(t, []Quota{{Prefix: "a", MaxBytes: 1000}}, func(t *testing.T, c *cluster, m *Meter) {
		for _, before := range []uint64{100, 500} {
			c.set("a1", "", before, 0)
			c.change(func(r *Report) { r.LowNode = 0 })
			c.change(func(r *Report) { r.LowNode = 1 })
			c.set("a1", "", before+30, 0)
			time.Sleep(time.Hour)

			if growth := m.GrowthOnLowSpace(m.SizeOf("a1")); growth != 30 {
				t.Errorf("the queue has grown by 30 bytes from %d, not by %d", before, growth)
			}
		}
	})
}

func TestNodeThatStartsOnLowSpaceCountsFromItsFirstMeasurement(t *testing.T) {
	withMeter(t, []Quota{{Prefix: "a", MaxBytes: 1000}}, func(t *testing.T, c *cluster, m *Meter) {
		c.change(func(r *Report) { r.LowNode = 1 })
		c.set("a1", "", 500, 0)
		time.Sleep(lag)

		if growth := m.GrowthOnLowSpace(m.SizeOf("a1")); growth != 0 {
			t.Errorf("the queue has not grown by %d bytes", growth)
		}
	})
}

// withReplay starts a test with a full dead-letter queue that a client receives from, and a source with a backlog.
func withReplay(t *testing.T, test func(*testing.T, *cluster, *Meter)) {
	withMeter(t, nil, func(t *testing.T, c *cluster, m *Meter) {
		c.set("jobs", "failed", 50*replayAllowance, 0)
		c.set("failed", "", 90*replayAllowance, 10*replayAllowance)
		m.SizeOf("failed")
		c.change(func(r *Report) { r.Full = []FullQueue{{Name: "failed", InFlightBytes: 1}} })
		test(t, c, m)
	})
}

func TestReplayNeedsNoConsumer(t *testing.T) {
	withReplay(t, func(t *testing.T, c *cluster, m *Meter) {
		for moved := range uint64(80) {
			c.set("failed", "", (90-moved)*replayAllowance, 10*replayAllowance)
			c.set("jobs", "failed", (50+moved)*replayAllowance, 0)
			time.Sleep(lag)
			if !m.AdmitsReplay("failed") {
				t.Fatalf("the replay stops after %d MiB", moved)
			}
		}
	})
}

func TestMonitorOfDeadLettersRenewsTheAllowanceOncePerPeriod(t *testing.T) {
	withReplay(t, func(t *testing.T, c *cluster, m *Meter) {
		const periods = 10
		var sent uint64
		for range periods * replayPeriod / lag {
			if m.AdmitsReplay("failed") {
				sent++
				c.set("failed", "", (90+2*sent)*replayAllowance, 10*replayAllowance)
			}
			time.Sleep(lag)
		}

		if sent < periods || sent > periods+1 {
			t.Errorf("a producer has sent %d times in %d periods", sent, periods)
		}
	})
}

func TestAllowanceCoversTheBatchThatAReplayHolds(t *testing.T) {
	withReplay(t, func(t *testing.T, c *cluster, m *Meter) {
		c.change(func(r *Report) { r.Full = []FullQueue{{Name: "failed", InFlightBytes: 5 * replayAllowance}} })
		time.Sleep(replayPeriod)
		c.set("jobs", "failed", 55*replayAllowance, 0)
		time.Sleep(lag)

		if !m.AdmitsReplay("failed") {
			t.Error("the script cannot send its whole batch")
		}
	})
}

func TestAllowanceLapsesUntilTheNextReceive(t *testing.T) {
	withReplay(t, func(t *testing.T, c *cluster, m *Meter) {
		c.change(func(r *Report) { r.Full = []FullQueue{{Name: "failed", Received: 1}} })
		time.Sleep(2 * replayPeriod)
		if m.AdmitsReplay("failed") {
			t.Error("the source accepts sends long after the last receive")
		}

		c.change(func(r *Report) { r.Full = []FullQueue{{Name: "failed", Received: 2}} })
		if !m.AdmitsReplay("failed") {
			t.Error("a receive without a visibility timeout gives no allowance")
		}
	})
}
