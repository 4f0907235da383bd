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
		c.set("jobs", "failed", 50*replayRoom, 0)
		c.set("failed", "", 90*replayRoom, 10*replayRoom)
		m.SizeOf("failed")
		c.change(func(r *Report) { r.Full = []FullQueue{{Name: "failed", InFlightBytes: 1}} })
		test(t, c, m)
	})
}

func TestReplayNeedsNoConsumer(t *testing.T) {
	withReplay(t, func(t *testing.T, c *cluster, m *Meter) {
		for moved := range uint64(80) {
			c.set("failed", "", (90-moved)*replayRoom, 10*replayRoom)
			c.set("jobs", "failed", (50+moved)*replayRoom, 0)
			time.Sleep(lag)
			if !m.AdmitsReplay("failed") {
				t.Fatalf("the replay stops after %d MiB", moved)
			}
		}
	})
}

func TestMonitorOfDeadLettersRenewsTheRoomOncePerPeriod(t *testing.T) {
	withReplay(t, func(t *testing.T, c *cluster, m *Meter) {
		const periods = 10
		var sent uint64
		for range periods * replayPeriod / lag {
			if m.AdmitsReplay("failed") {
				sent++
				c.set("failed", "", (90+2*sent)*replayRoom, 10*replayRoom)
			}
			time.Sleep(lag)
		}

		if sent < periods || sent > periods+1 {
			t.Errorf("a producer has sent %d times in %d periods", sent, periods)
		}
	})
}

func TestReplayHasRoomForTheBatchThatItHolds(t *testing.T) {
	withReplay(t, func(t *testing.T, c *cluster, m *Meter) {
		c.change(func(r *Report) { r.Full = []FullQueue{{Name: "failed", InFlightBytes: 5 * replayRoom}} })
		time.Sleep(replayPeriod)
		c.set("jobs", "failed", 55*replayRoom, 0)
		time.Sleep(lag)

		if !m.AdmitsReplay("failed") {
			t.Error("the script cannot send its whole batch")
		}
	})
}

func TestRoomLapsesUntilTheNextReceive(t *testing.T) {
	withReplay(t, func(t *testing.T, c *cluster, m *Meter) {
		c.change(func(r *Report) { r.Full = []FullQueue{{Name: "failed", Received: 1}} })
		time.Sleep(2 * replayPeriod)
		if m.AdmitsReplay("failed") {
			t.Error("the source accepts sends long after the last receive")
		}

		c.change(func(r *Report) { r.Full = []FullQueue{{Name: "failed", Received: 2}} })
		if !m.AdmitsReplay("failed") {
			t.Error("a receive without a visibility timeout gives no room")
		}
	})
}
