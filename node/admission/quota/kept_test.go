package quota

import (
	"math"
	"testing"
)

func TestLargestKeepersGiveWayToAQuota(t *testing.T) {
	report := Report{
		Catalog: []Entry{{Key: "other"}, {Key: "shop-large"}, {Key: "shop-medium"}, {Key: "shop-small"}},
		Bytes:   []uint64{0, 0, 0, 0},
		Kept:    []KeptQueue{{"other", 5000}, {"shop-large", 600}, {"shop-medium", 300}, {"shop-small", 100}},
	}
	for live, want := range map[uint64]uint64{0: math.MaxUint64, 100: 500, 500: 200, 850: 50, 2000: 0} {
		report.Bytes[3] = live
		u := newUsage([]Quota{{Prefix: "shop-", MaxBytes: 1000}}, history{}.with([]Report{report}, 0))
		if got := u.keptLimit("shop-large"); got != want || u.keptLimit("other") != math.MaxUint64 {
			t.Errorf("with %d live bytes, the limit is %d, want %d; all limits: %v", live, got, want, u.keptLimits)
		}
	}
}

func TestDeletesSinceTheMeasurementFreeTheirOwnSpace(t *testing.T) {
	report := Report{Catalog: []Entry{{Key: "q"}}, Bytes: []uint64{990}, Kept: []KeptQueue{{"q", 20}}}
	var m Meter
	m.latest.Store(newUsage([]Quota{{MaxBytes: 1000}}, history{}.with([]Report{report}, 0)))
	if got := m.KeptLimit("q", 590); got != 410 {
		t.Errorf("got the limit %d, want 410", got)
	}
}

func TestQuotaSparesWhatAnOutsideDeadLetterQueueKeeps(t *testing.T) {
	report := Report{
		Catalog: []Entry{{Key: "dead"}, {Key: "shop-jobs", DeadLetterQueue: "dead"}}, Bytes: []uint64{1, 1000}, Kept: []KeptQueue{{"dead", 20}},
	}
	if u := newUsage([]Quota{{Prefix: "shop-", MaxBytes: 1000}}, history{}.with([]Report{report}, 0)); len(u.keptLimits) > 0 {
		t.Errorf("got the limits %v", u.keptLimits)
	}
}
