package clocks

import (
	"testing"
	"time"

	"pgregory.net/rapid"

	"sqsd/node/queue"
	"sqsd/wire"
)

const (
	second = time.Second
	day    = 24 * time.Hour
)

// read returns the readings of a node whose own clock is the first.
func read(nodes int, clocks ...time.Duration) Readings {
	return Readings{At: time.Hour, Own: clocks[0], Peers: clocks[1:], Nodes: nodes, Precision: second / 2, SoleVoter: nodes == 1}
}

func TestDecide(t *testing.T) {
	confirmed := Decide(Time{}, read(3, 0, 0, 0))
	for name, c := range map[string]struct {
		before       Time
		readings     Readings
		source       Source
		offset, skew time.Duration
	}{
		"single node":                     {Time{}, read(1, day), OnlyClock, day, 0},
		"no peer responds":                {Time{}, read(3, day), Unknown, 0, 0},
		"small skew is shown":             {Time{}, read(3, second/5, 0), Majority, second / 5, second / 5},
		"two clocks seconds apart":        {Time{}, read(3, 3*second, 0), Majority, 0, 3 * second},
		"two against two":                 {Time{}, read(4, second, second, 0, 0), Majority, 0, second},
		"two clocks days apart":           {Time{}, read(3, day, 0), Unknown, 0, day},
		"three clocks days apart":         {Time{}, read(3, day, 0, -day), Majority, 0, day},
		"two wrong clocks of five":        {Time{}, read(5, 5*day, 9*day, 0, 0, 0), Majority, 0, 5 * day},
		"only two of five":                {Time{}, read(5, day, day), Minority, day, 0},
		"two against one of five":         {Time{}, read(5, day, day, 0), Minority, day, 0},
		"confirmed, then a minority":      {confirmed, read(5, day, day), Majority, 0, day},
		"confirmed, then one clock slips": {confirmed, read(3, -3*second, 0), Majority, 0, -3 * second},
	} {
		if got := Decide(c.before, c.readings); got.Source != c.source || got.Offset != c.offset || got.Skew != c.skew {
			t.Errorf("%s: got %+v, want source %d, offset %v and skew %v", name, got, c.source, c.offset, c.skew)
		}
	}
}

func TestPeersTimeHelpsOnlyANodeThatHasNeverKnownItExactly(t *testing.T) {
	for name, c := range map[string]struct {
		before     Time
		peer, want time.Duration
	}{
		"a start":                        {Time{}, 0, 0},
		"the peer's time arrives later":  {Decide(Time{}, read(3, -9*second, 0)), 0, 0},
		"the peer's time is implausible": {Time{}, day, 0},
		"the peer has started too":       {Time{}, -9 * second, -9 * second},
		"the peer has drifted ahead":     {Decide(Time{}, read(3, -9*second, -9*second)), 0, -9 * second},
	} {
		r := read(3, -9*second, 0)
		r.Confirmed = []time.Duration{c.peer}
		if got := Decide(c.before, r).Offset; got != c.want {
			t.Errorf("%s: the offset is %v, want %v", name, got, c.want)
		}
	}
}

func between(t *rapid.T, low, high time.Duration) time.Duration {
	return time.Duration(rapid.Int64Range(low.Milliseconds(), high.Milliseconds()).Draw(t, "ms")) * time.Millisecond
}

func TestSecondsOfSkewAlwaysYieldATime(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		clocks := make([]time.Duration, rapid.IntRange(2, 7).Draw(t, "reachable"))
		for i := range clocks {
			clocks[i] = between(t, 0, Agreement)
		}
		if got := Decide(Time{}, read(rapid.IntRange(len(clocks), 9).Draw(t, "nodes"), clocks...)); got.Source == Unknown {
			t.Fatalf("no time from %v", clocks)
		}
	})
}

func TestMinorityNeverConfirmsAWrongTime(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		nodes, now := rapid.IntRange(3, 8).Draw(t, "nodes"), Time{}
		for range 5 {
			clocks := make([]time.Duration, nodes)
			for i := range (nodes - 1) / 2 {
				clocks[i] = between(t, -day, day)
			}
			clocks = rapid.Permutation(clocks).Draw(t, "clocks")[:rapid.IntRange(1, nodes).Draw(t, "reachable")]
			if now = Decide(now, read(nodes, clocks...)); now.Source == Majority && (now.Offset.Abs() > Agreement || now.Latest < 0) {
				t.Fatalf("confirmed %+v from %v", now, clocks)
			}
		}
	})
}

func TestPostponeAfterDowntime(t *testing.T) {
	const written = 1000 * day
	ms := func(d time.Duration) wire.Time { return wire.Time(d.Milliseconds()) }
	for name, c := range map[string]struct {
		source   Source
		policy   Policy
		old      queue.ExpiryDeferral
		downtime time.Duration
		held     bool
	}{
		"cluster":                  {source: Majority, downtime: 7 * day},
		"cluster with a hold":      {source: Majority, policy: Policy{Hold: time.Hour}, downtime: 7 * day, held: true},
		"majority ends a hold":     {source: Majority, old: queue.ExpiryDeferral{HeldAt: ms(written)}},
		"minority":                 {source: Minority, downtime: 2 * time.Minute, held: true},
		"minority is not trusted":  {source: Minority, policy: Policy{TrustOnlyClock: true}, downtime: day, held: true},
		"single node":              {source: OnlyClock, downtime: 7 * day, held: true},
		"single node reboots":      {source: OnlyClock, downtime: 5 * time.Minute},
		"single node is trusted":   {source: OnlyClock, policy: Policy{TrustOnlyClock: true}, downtime: 7 * day},
		"the same wrong clock too": {source: OnlyClock, old: queue.ExpiryDeferral{Lead: ms(5 * day)}, held: true},
	} {
		now := written + c.downtime
		got := Postpone(Time{Source: c.source, Offset: now}, c.policy, Shard{ExpiryDeferral: c.old, Previous: ms(written), Next: ms(now)})
		if (got.HeldAt != 0) != c.held || got.RestartedAt != 0 || got.Lead != 0 {
			t.Errorf("%s: got %+v, want a hold: %t", name, got, c.held)
		}
	}
}

func TestSmallStepsOfAMinorityAddUpInABusyShard(t *testing.T) {
	for _, step := range []time.Duration{second, 7 * second, 50 * second} {
		var now Time
		s := Shard{At: time.Hour, Next: wire.Time(time.Hour.Milliseconds()), Stamped: true}
		for clock := time.Duration(0); clock <= largeError+step; clock += step {
			r := read(5, clock, clock)
			s.At += second
			r.At, s.Previous, s.Next = s.At, s.Next, wire.Time((s.At + clock).Milliseconds())
			now = Decide(now, r)
			if s.ExpiryDeferral = Postpone(now, Policy{}, s); (s.ExpiryDeferral.RestartedAt != 0) != (clock > largeError) {
				t.Errorf("after %v in steps of %v: %+v", clock, step, s.ExpiryDeferral)
			}
		}
		if s.Previous, s.Next = s.Next, s.Next+1; Postpone(now, Policy{}, s) != s.ExpiryDeferral {
			t.Errorf("steps of %v restart the retention twice", step)
		}
	}
}

func TestAdoptedLeadAgesNoMessage(t *testing.T) {
	now := Decide(Time{}, read(3, 0, 0, 0))
	for _, lead := range []wire.Time{11_000, 50_000, 90_000} {
		s := Shard{At: time.Hour, Previous: wire.Time(time.Hour.Milliseconds()), Stamped: true}
		s.Next, s.Adopted = s.Previous+lead, s.Previous+lead
		if got := Postpone(now, Policy{}, s).Lead; got != lead {
			t.Errorf("a jump of %d ms is recorded as a lead of %d", lead, got)
		}
	}
}

func TestLeapExpiresCredentialsAtOnceAndMessagesOnlyIfTrusted(t *testing.T) {
	for trusted, want := range map[bool]time.Duration{false: 0, true: 7 * day} {
		r := read(1, 7*day)
		r.At, r.Policy.TrustOnlyClock = 2*time.Hour, trusted
		before := read(1, 0)
		before.At = r.At - time.Second
		if got := Decide(Decide(Decide(Time{}, read(1, 0)), before), r); got.Offset != want || got.Latest != 7*day {
			t.Errorf("trusted: %t: got %+v", trusted, got)
		}
	}
}

func TestLeaderDoesNotRestartRetentionForItsOwnUnconfirmedEntries(t *testing.T) {
	for _, stamped := range []bool{false, true} {
		s := Shard{ExpiryDeferral: queue.ExpiryDeferral{Unconfirmed: true}, Previous: 1, Next: wire.Time(day.Milliseconds()), Stamped: stamped}
		if got := Postpone(Time{Source: Minority, Offset: day}, Policy{}, s); (got.RestartedAt == 0) != stamped {
			t.Errorf("stamped: %t: got %+v", stamped, got)
		}
	}
}
