package queue

import (
	"cmp"
	"fmt"
	"math/rand/v2"
	"slices"
	"strconv"
	"testing"

	"sqsd/node/codec"
	"sqsd/wire"
)

// tenantDay is a situation in which one tenant, the subject, shares consumers with rivals that always have a backlog.
type tenantDay struct {
	subject   string
	rivals    []string
	consumers int
	batch     int32 // a consumer works through its batch in order, and then receives the next
	// If isParallel, a consumer starts all jobs of its batch at once.
	isParallel bool
	abandoned  int32 // messages of the subject that a crashed consumer holds throughout
	// If isSlow, a rival's job takes 20 to 40 s, and the subject sends five jobs of 100 ms a second. Otherwise the subject has a backlog too,
	// and all jobs take 100 to 300 ms.
	isSlow  bool
	minutes int  // for which a slow day lasts; 0 means ten
	fails   bool // the rivals' jobs return to the queue
}

// tenantScore has the jobs that were started.
type tenantScore struct {
	waits  []wire.Time // of the subject's, sorted
	rivals int
	// reported counts the ticks after which the status reported a waiting tenant.
	reported, ticks int
}

const scoreTick, fastJobs = second / 10, 2000

// quietJobs returns how many jobs the subject sends on a slow day.
func (d tenantDay) quietJobs() int { return 5 * 60 * cmp.Or(d.minutes, 10) }

func (s tenantScore) median() wire.Time { return s.waits[len(s.waits)/2] }
func (s tenantScore) share() float64 {
	return 100 * float64(len(s.waits)) / float64(len(s.waits)+s.rivals)
}

// tenantRun plays a tenantDay in virtual time.
type tenantRun struct {
	tenantDay
	busyShard
	score  tenantScore
	random *rand.Rand
}

type tenantConsumer struct {
	waiting []wire.Message
	running []tenantJob
}

type tenantJob struct {
	message wire.Message
	ends    wire.Time
}

// play returns the score under a value of the wire.FairShareTag.
func (d tenantDay) play(t *testing.T, share string) tenantScore {
	return d.playIn(t, codec.Format9, share)
}

func (d tenantDay) playIn(t *testing.T, format codec.Format, share string) tenantScore {
	r := &tenantRun{tenantDay: d, busyShard: busyShard{openMachine(t), t}, random: rand.New(rand.NewPCG(1, 2))}
	r.passIn(format, second)
	r.share(share)
	backlog := d.consumers*int(d.batch) + int(d.abandoned) + 1
	if !d.isSlow {
		r.sendJobs(d.subject, backlog)
	}
	if d.abandoned > 0 {
		r.receive("a", d.abandoned, 3600)
	}
	for _, rival := range d.rivals {
		r.sendJobs(rival, backlog)
	}
	consumers := make([]tenantConsumer, d.consumers)
	for tick := 0; !r.isOver(tick); tick++ {
		r.passIn(format, scoreTick)
		if d.isSlow && tick%2 == 0 {
			r.sendJobs(d.subject, 1)
		}
		for i := range consumers {
			r.consume(&consumers[i])
		}
		r.score.ticks++
		if r.waitingTenantHolds() > 0 {
			r.score.reported++
		}
	}
	slices.Sort(r.score.waits)
	return r.score
}

func (r *tenantRun) isOver(tick int) bool {
	if r.isSlow {
		return tick == 2*r.quietJobs()
	}
	return len(r.score.waits)+r.score.rivals >= fastJobs
}

func (r *tenantRun) sendJobs(tenant string, n int) {
	r.fill("a", n, wire.NewMessage{MessageBody: fmt.Sprint(r.now), MessageGroupID: tenant})
}

func groupOf(m wire.Message) string {
	id, _ := m.Attributes.Get("MessageGroupId")
	return id
}

func (r *tenantRun) consume(c *tenantConsumer) {
	c.running = slices.DeleteFunc(c.running, r.attend)
	if len(c.running) > 0 {
		return
	}

	if len(c.waiting) == 0 {
		c.waiting = r.receive("a", r.batch, 3600)
	}
	n := 1
	if r.isParallel {
		n = len(c.waiting)
	}
	for _, m := range c.waiting[:n] {
		c.running = append(c.running, tenantJob{m, r.now + r.startJob(m)})
	}
	c.waiting = c.waiting[n:]
}

// attend ends a job that is due, and reports whether it did.
func (r *tenantRun) attend(j tenantJob) (hasEnded bool) {
	switch {
	case j.ends > r.now:
		return false
	case r.fails && groupOf(j.message) != r.subject:
		r.changeTo(j.message, 0)
	default:
		r.finish(j.message)
	}
	return true
}

// startJob scores a job, refills its backlog, and returns its duration.
func (r *tenantRun) startJob(m wire.Message) wire.Time {
	isSubject := groupOf(m) == r.subject
	if isSubject {
		sent, _ := strconv.Atoi(m.Body)
		r.score.waits = append(r.score.waits, r.now-wire.Time(sent))
	} else {
		r.score.rivals++
	}
	if r.isSlow && isSubject {
		return scoreTick
	}
	r.sendJobs(groupOf(m), 1)
	if r.isSlow {
		return 20*second + wire.Time(r.random.IntN(20_000))
	}
	return scoreTick * wire.Time(1+r.random.IntN(3))
}

func rivals(n int) (names []string) {
	for i := range n {
		names = append(names, tenant(i))
	}
	return names
}

// With -v, this test and the next print the tables of docs/reference/delivery.md: each figure for shared deliveries, and then for shared
// consumers.
func TestScoreBesideSlowTenants(t *testing.T) {
	for _, c := range []struct {
		name    string
		day     tenantDay
		percent int       // of the quiet tenant's jobs must start
		seconds wire.Time // bounds their median wait
	}{
		{"one slow tenant", tenantDay{subject: "q", rivals: rivals(1), consumers: 20, batch: 1}, 95, 5},
		{"its jobs fail", tenantDay{subject: "q", rivals: rivals(1), consumers: 20, batch: 1, fails: true}, 95, 5},
		{"it has no group ID", tenantDay{subject: "q", rivals: []string{""}, consumers: 20, batch: 1}, 95, 5},
		{"it has no group ID and fails", tenantDay{subject: "q", rivals: []string{""}, consumers: 20, batch: 1, fails: true}, 0, 600},
		{"the quiet one has no group ID", tenantDay{rivals: rivals(1), consumers: 20, batch: 1, fails: true}, 95, 5},
		{"batches of ten", tenantDay{subject: "q", rivals: rivals(1), consumers: 20, batch: 10}, 60, 200},
		{"batches of ten, for an hour", tenantDay{subject: "q", rivals: rivals(1), consumers: 20, batch: 10, minutes: 60}, 95, 15},
		{"batches of ten, in parallel", tenantDay{subject: "q", rivals: rivals(1), consumers: 20, batch: 10, isParallel: true}, 95, 5},
		{"four consumers", tenantDay{subject: "q", rivals: rivals(1), consumers: 4, batch: 1}, 95, 10},
		{"three consumers", tenantDay{subject: "q", rivals: rivals(1), consumers: 3, batch: 1}, 0, 600},
		{"five slow tenants", tenantDay{subject: "q", rivals: rivals(5), consumers: 20, batch: 1}, 95, 5},
		{"seven slow tenants", tenantDay{subject: "q", rivals: rivals(7), consumers: 20, batch: 1}, 0, 600},
		{"forty slow tenants", tenantDay{subject: "q", rivals: rivals(40), consumers: 20, batch: 1}, 0, 600},
	} {
		if c.day.minutes > 0 && testing.Short() {
			continue
		}
		c.day.isSlow = true
		turns, got := c.day.play(t, "deliveries"), c.day.play(t, "consumers")
		t.Logf("%-30s started %4d, then %4d; median wait %6d ms, then %6d; slow jobs %d, then %d; reported %d %%",
			c.name, len(turns.waits), len(got.waits), turns.median(), got.median(), turns.rivals, got.rivals, 100*got.reported/got.ticks)
		if least := max(c.day.quietJobs()*c.percent/100, len(turns.waits)); len(got.waits) < least || got.median() >= c.seconds*second {
			t.Errorf("%s: want %d jobs with a median wait under %d s", c.name, least, c.seconds)
		}
	}
}

func TestScoreOfOrdinaryDays(t *testing.T) {
	for _, c := range []struct {
		name    string
		day     tenantDay
		percent float64 // of the deliveries must go to the subject
	}{
		{"equal tenants", tenantDay{subject: "q", consumers: 20, batch: 1}, 48},
		{"batches of ten", tenantDay{subject: "q", consumers: 20, batch: 10}, 48},
		{"one consumer of batches", tenantDay{subject: "q", consumers: 1, batch: 10}, 48},
		{"two consumers", tenantDay{subject: "q", consumers: 2, batch: 1}, 48},
		{"no group ID beside a group", tenantDay{consumers: 20, batch: 10}, 48},
		{"one abandoned, 1 consumer", tenantDay{subject: "q", consumers: 1, batch: 1, abandoned: 1}, 48},
		{"one abandoned, 3 consumers", tenantDay{subject: "q", consumers: 3, batch: 1, abandoned: 1}, 40},
		{"one abandoned, 4 consumers", tenantDay{subject: "q", consumers: 4, batch: 1, abandoned: 1}, 40},
		{"one abandoned, 5 consumers", tenantDay{subject: "q", consumers: 5, batch: 1, abandoned: 1}, 40},
		{"one abandoned, 6 consumers", tenantDay{subject: "q", consumers: 6, batch: 1, abandoned: 1}, 40},
		{"one abandoned, 7 consumers", tenantDay{subject: "q", consumers: 7, batch: 1, abandoned: 1}, 40},
		{"one abandoned, 20 consumers", tenantDay{subject: "q", consumers: 20, batch: 1, abandoned: 1}, 45},
		{"one abandoned, 1 of batches", tenantDay{subject: "q", consumers: 1, batch: 10, abandoned: 1}, 40},
		{"three abandoned, 1 consumer", tenantDay{subject: "q", consumers: 1, batch: 1, abandoned: 3}, 0.4},
		{"ten abandoned, 1 consumer", tenantDay{subject: "q", consumers: 1, batch: 1, abandoned: 10}, 0.1},
		{"ten abandoned, 5 consumers", tenantDay{subject: "q", consumers: 5, batch: 1, abandoned: 10}, 0.1},
		{"ten abandoned, 20 consumers", tenantDay{subject: "q", consumers: 20, batch: 1, abandoned: 10}, 20},
		{"ten abandoned, 1 of batches", tenantDay{subject: "q", consumers: 1, batch: 10, abandoned: 10}, 0.1},
		{"ten abandoned, 4 of batches", tenantDay{subject: "q", consumers: 4, batch: 10, abandoned: 10}, 20},
	} {
		c.day.rivals = rivals(1)
		turns, got := c.day.play(t, "deliveries"), c.day.play(t, "consumers")
		t.Logf("%-30s share %4.1f %%, then %4.1f %%; reported %d %%", c.name, turns.share(), got.share(), 100*got.reported/got.ticks)
		if got.share() < c.percent || got.share() > 52 {
			t.Errorf("%s: want a share from %v to 52 %%", c.name, c.percent)
		}
		if turns.share() < 48 || turns.share() > 52 || turns.reported > 0 {
			t.Errorf("%s: want equal shares of the deliveries with the setting, and no report", c.name)
		}
		if isStarved := got.share() < 1; isStarved != (got.reported > 0) {
			t.Errorf("%s: the status reported a waiting tenant %d times", c.name, got.reported)
		}
	}
}

func TestSharedDeliveriesScoreLikeTheTurnsOfFormat7(t *testing.T) {
	day := tenantDay{subject: "q", rivals: []string{"a", ""}, consumers: 20, batch: 3, isSlow: true, minutes: 2, fails: true}
	got, want := day.play(t, "deliveries"), day.playIn(t, codec.Format7, "consumers")
	if !slices.Equal(got.waits, want.waits) || got.rivals != want.rivals {
		t.Errorf("got %+v, want %+v", got, want)
	}
}
