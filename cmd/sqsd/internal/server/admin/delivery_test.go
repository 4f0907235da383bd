package admin

import (
	"os"
	"regexp"
	"strconv"
	"testing"

	"sqsd/node/queue"
	"sqsd/node/replica"
	"sqsd/wire"
	"sqsd/wire/units"
)

func TestBlockerAndDemandFollowFromTheStatus(t *testing.T) {
	rate, _ := units.ParseRate("10/s")
	for name, c := range map[string]struct {
		status  queue.Status
		blocker Blocker
		demand  int
	}{
		"empty":                 {queue.Status{Delayed: 5}, "", 0},
		"unlimited":             {queue.Status{Visible: 100, InFlight: 7, InBackoff: 4}, "", 103},
		"paused":                {queue.Status{Visible: 100, InFlight: 2, MaxInFlight: 2, PauseEnd: wire.Forever}, ByPause, 2},
		"all in backoff":        {queue.Status{InFlight: 7, InBackoff: 7}, ByBackoff, 0},
		"FIFO behind backoff":   {queue.Status{Visible: 100, InFlight: 1, InBackoff: 1, GroupsBlocked: true}, ByBackoff, 0},
		"some in backoff":       {queue.Status{InFlight: 7, InBackoff: 6}, "", 1},
		"below the limit":       {queue.Status{Visible: 100, InFlight: 7, InBackoff: 4, MaxInFlight: 5}, "", 5},
		"above the limit":       {queue.Status{Visible: 100, InFlight: 7, MaxInFlight: 5}, ByInFlightLimit, 7},
		"nothing waits":         {queue.Status{InFlight: 5, MaxInFlight: 5, Rate: rate, Throttled: true}, "", 5},
		"at the rate":           {queue.Status{Visible: 100, Rate: rate, Throttled: true}, ByRate, 1},
		"at the quota":          {queue.Status{Visible: 100, InFlight: 9, InBackoff: 9, AtQuota: true}, ByQuota, 0},
		"FIFO behind consumers": {queue.Status{Visible: 100, InFlight: 2, InBackoff: 1, GroupsBlocked: true}, ByGroups, 1},
		"FIFO with open groups": {queue.Status{Visible: 100, InFlight: 1, ReadyGroups: 2}, "", 3},
		"a rate, short polls":   {queue.Status{Visible: 100, Rate: rate, ThrottledPoll: true}, ByShortPolls, 1},
		"a rate, no consumer":   {queue.Status{Visible: 100, Rate: rate}, "", 10},
		"a rate, slow consumer": {queue.Status{Visible: 100, InFlight: 30, Rate: rate}, "", 60},
	} {
		q, isPaused := &replica.QueueStatus{Status: c.status}, c.status.PauseEnd != 0
		if blocker, n := DeliveryOf(q, isPaused).BlockedBy, demand(q, isPaused); blocker != c.blocker || n != c.demand {
			t.Errorf("%s: got %q and %d, want %q and %d", name, blocker, n, c.blocker, c.demand)
		}
	}
}

func TestIdleConsumersDemandOnlyOne(t *testing.T) {
	if n := demand(&replica.QueueStatus{Status: queue.Status{Visible: 100, InFlight: 1, InBackoff: 1}, Polls: 1}, false); n != 1 {
		t.Errorf("the demand is %d", n)
	}
}

func TestScalerAddsWorkersUntilTheyReachALowRate(t *testing.T) {
	scaler, err := os.ReadFile("../../../../../docs/deploy/keda.yml")
	if err != nil {
		t.Fatal(err)
	}
	threshold, _ := strconv.Atoi(regexp.MustCompile(`threshold: "(\d+)"`).FindStringSubmatch(string(scaler))[1])
	rate, _ := units.ParseRate("2/s")
	const needed = 10 // for jobs of 5 s, one at a time
	workers := 0
	for range 10 {
		busy := min(workers, needed)
		q := &replica.QueueStatus{Status: queue.Status{Visible: 1000, InFlight: busy, Rate: rate}, Polls: workers - busy}
		workers = (demand(q, false) + threshold - 1) / threshold
	}
	if workers != needed+1 {
		t.Errorf("the scaler settled on %d workers, want %d and a spare", workers, needed)
	}
}
