package doctor

import (
	"testing"

	"sqsd/cmd/sqsd/internal/server/admin"
	"sqsd/wire"
)

// addDeliveryCases adds a case for each check of a queue's tags.
func addDeliveryCases(spoil map[string]func(*Facts, *admin.Report, *admin.Queue)) {
	add := func(problem string, change func(*admin.Queue)) {
		spoil[problem] = func(_ *Facts, _ *admin.Report, q *admin.Queue) { change(q) }
	}
	for _, tag := range wire.SettingTags() {
		add("a queue's tag "+tag+" is not in effect", func(q *admin.Queue) { q.TagFaults = map[string]string{tag: "x"} })
	}
	add("a queue has a tag that looks like a setting, but is not", func(q *admin.Queue) { q.UnknownTag = "sqsd:x" })
	add("failing messages can expire during their retry backoff", func(q *admin.Queue) { q.RetryBackoff = "2h" })
	add("messages will expire before the delivery rate lets them out", func(q *admin.Queue) { q.Rate = "3/h" })
	add("a queue delivers nothing, because it is at the quota of in-flight messages", func(q *admin.Queue) { q.BlockedBy = admin.ByQuota })
	add("a queue has messages that it is not delivering", func(q *admin.Queue) { q.BlockedBy = admin.ByShortPolls })
	add("a tenant of a fair queue waits while others are served", func(q *admin.Queue) { q.WaitingTenantHolds = 25 })
}

func TestBackoffIsReportedOnlyIfItsWaitsOutlastTheRetention(t *testing.T) {
	for _, c := range []struct {
		schedule    string
		maxReceives int
		isReported  bool
	}{
		{"", 1000, false}, {"10m max=12h", 0, false}, {"2h", 1, false}, {"10m max=12h", 3, false}, {"10m max=12h", 4, true},
		{"10m max=15m", 5, false}, {"10m max=15m", 6, true}, {"12h factor=100", 1000, true},
	} {
		q := &admin.Queue{Retention: 3600, MaxReceives: c.maxReceives, Delivery: admin.Delivery{RetryBackoff: c.schedule}}
		if got := longBackoff(nil, q); (got != "") != c.isReported {
			t.Errorf("%+v: got %q", c, got)
		}
	}
}

func TestLimitGetsANoticeOnlyWhileNothingIsDelivered(t *testing.T) {
	for _, limit := range []admin.Blocker{admin.ByRate, admin.ByInFlightLimit, admin.ByGroups} {
		f := well()
		f.QueueList[0].Delivery = admin.Delivery{Rate: "4/h", BlockedBy: limit, Remedy: "do this"}
		if found := Examine(f); len(found) > 0 {
			t.Errorf("while the queue delivers, found %v", found)
		}
		f.Idle["jobs"] = true
		if found := Examine(f); len(found) != 1 || !found[0].Notice || found[0].Where[0] != "jobs: "+limit.Text()+": do this" {
			t.Errorf("%s: found %v", limit, found)
		}
	}
}

func TestWaitingTenantIsOnlyANotice(t *testing.T) {
	f := well()
	f.QueueList[0].WaitingTenantHolds = 25
	if found := Examine(f); len(found) != 1 || !found[0].Notice {
		t.Errorf("found %v", found)
	}
}

func TestScheduledMessagesAreNoBacklogForTheRate(t *testing.T) {
	if got := slowRate(nil, &admin.Queue{Delayed: 20, Retention: 600, Delivery: admin.Delivery{Rate: "1/min"}}); got != "" {
		t.Errorf("got %q", got)
	}
}
