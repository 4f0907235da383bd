package sweep

import (
	"fmt"
	"io"
	"slices"
	"time"

	"sqsd/sim/world"
)

// The bands hold for the profiles of make sim and make sim-nightly, from bandSeeds seeds on. A rate outside its band means that the product
// has become less available, or that the simulator has changed. Only in the latter case, retune them from a sweep's output.
const bandSeeds = 300

var (
	// judgedBand is a percentage of the requests in runs with faults. It allows for the sampling error of bandSeeds seeds.
	judgedBand = world.Band{Low: 55, High: 80}
	// failoverBands are for the median failover, as a percentage of its limit.
	failoverBands = map[string]world.Band{"busy": {Low: 30, High: 48}, "idle": {Low: 32, High: 52}}
)

// availabilityTally sums up the excuses and failovers of a sweep.
type availabilityTally struct {
	excuses   map[world.Excuse]world.ExcuseCount
	failovers map[string][]world.Failover // by the keys of failoverBands
}

func newAvailabilityTally() availabilityTally {
	return availabilityTally{map[world.Excuse]world.ExcuseCount{}, map[string][]world.Failover{}}
}

func (t availabilityTally) add(excuses map[world.Excuse]world.ExcuseCount, f *world.Failover) {
	for excuse, n := range excuses { // order: only sums
		sum := t.excuses[excuse]
		t.excuses[excuse] = world.ExcuseCount{Covered: sum.Covered + n.Covered, Needed: sum.Needed + n.Needed}
	}

	if f == nil {
		return
	}
	state := "busy"
	if f.Idle {
		state = "idle"
	}
	t.failovers[state] = append(t.failovers[state], *f)
}

// summaryExcuse counts the requests that an excuse covered, and those of them that failed or were late.
type summaryExcuse struct {
	Name    world.Excuse `json:"name"`
	Covered int          `json:"covered"`
	Needed  int          `json:"needed"`
	Bound   string       `json:"bound"`
}

// summaryFailover is the distribution of the time from a leader's fault to the first success, in busy or idle shards.
type summaryFailover struct {
	State          string    `json:"state"`
	Count          int       `json:"count"`
	Milliseconds   quantiles `json:"milliseconds"`
	PercentOfLimit quantiles `json:"percentOfLimit"`
}

type quantiles struct {
	P50 int `json:"p50"`
	P90 int `json:"p90"`
	P99 int `json:"p99"`
	Max int `json:"max"`
}

func quantilesOf(values []int) quantiles {
	slices.Sort(values)
	n := len(values)
	return quantiles{values[n/2], values[n*90/100], values[n*99/100], values[n-1]}
}

// percent returns a number of requests as a percentage of all.
func (s *summary) percent(requests int) float64 {
	return 100 * float64(requests) / float64(max(1, s.Operations))
}

func (s *summary) judgedPercent() float64 {
	return 100 * float64(s.Judged) / float64(max(1, s.Judged+s.Excused))
}

// hasBands reports whether a sweep is like those for which the bands were recorded. A single profile has other rates.
func (s *summary) hasBands() bool {
	lacks := func(p world.Profile) bool { return !slices.Contains(s.Profiles, p) }
	mix := []world.Profile{world.Default, world.Moves, world.Corruption, world.Placement, world.Recovery}
	return s.Seeds >= bandSeeds && !slices.ContainsFunc(mix, lacks)
}

// addAvailability adds the excuses and failovers, and compares them with their bands.
func (s *summary) addAvailability(t availabilityTally) {
	check := func(what string, rate float64, b world.Band) {
		if s.hasBands() && (rate < b.Low || rate > b.High) {
			s.OutOfBand = append(s.OutOfBand, fmt.Sprintf("%s: %.2f %%, want %g to %g %%", what, rate, b.Low, b.High))
		}
	}

	check("judged requests", s.judgedPercent(), judgedBand)
	for _, b := range world.ExcuseRules() {
		n := t.excuses[b.Name]
		s.Excuses = append(s.Excuses, summaryExcuse{b.Name, n.Covered, n.Needed, b.Bound})
		check(fmt.Sprintf("requests that the excuse %q covered", b.Name), s.percent(n.Covered), b.Covered)
		check(fmt.Sprintf("requests that needed the excuse %q", b.Name), s.percent(n.Needed), b.Needed)
	}

	for _, state := range []string{"busy", "idle"} {
		var took, ofLimit []int
		for _, f := range t.failovers[state] {
			took = append(took, int(f.Took/time.Millisecond))
			ofLimit = append(ofLimit, int(100*f.Took/f.Limit))
		}
		f := summaryFailover{State: state, Count: len(took)}
		if f.Count > 0 {
			f.Milliseconds = quantilesOf(took)
			f.PercentOfLimit = quantilesOf(ofLimit)
			s.Failovers = append(s.Failovers, f)
		}
		check("median failover of "+state+" shards, relative to its limit", float64(f.PercentOfLimit.P50), failoverBands[state])
	}
}

func (s *summary) printAvailability(out io.Writer) {
	fmt.Fprintf(out, "judged:    %.1f %% of the requests in runs with faults had no excuse for a 503\n", s.judgedPercent())
	for _, f := range s.Failovers {
		ms := f.Milliseconds
		fmt.Fprintf(out, "failover:  %d %s shards: p50 %d, p90 %d, p99 %d, max %d ms; p50 %d %%, max %d %% of the limit\n", f.Count, f.State,
			ms.P50, ms.P90, ms.P99, ms.Max, f.PercentOfLimit.P50, f.PercentOfLimit.Max)
	}
}

func (s *summary) printExcuses(out io.Writer) {
	if slices.ContainsFunc(s.Excuses, func(e summaryExcuse) bool { return e.Covered > 0 }) {
		fmt.Fprintf(out, "%-28s %9s %9s  %s\n", "excuse", "covered", "needed", "bound")
	}
	for _, e := range s.Excuses {
		if e.Covered > 0 {
			fmt.Fprintf(out, "%-28s %7.3f %% %7.3f %%  %s\n", e.Name, s.percent(e.Covered), s.percent(e.Needed), e.Bound)
		}
	}
}
