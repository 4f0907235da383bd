package sweep

import (
	"errors"
	"strings"
	"testing"

	"sqsd/cmd/sqssim/internal/runner"
	"sqsd/model"
	"sqsd/sim/world"
)

var (
	late   = tolerable(model.Live, "node %d is late", 1)
	unsafe = violation(model.Live, "a voter is removed too early")
	lost   = model.NewViolation(model.ByInvariants, model.Durable, "", "", "lost")
)

func tolerable(g model.Guarantee, words string, values ...any) *model.Violation {
	v := violation(g, words, values...)
	v.Tolerable = true
	return v
}

// finished returns the outcome of a run with a trace hash and some violations, the headline first.
func finished(seed, hash uint64, violations ...*model.Violation) runner.Outcome {
	o := runner.Outcome{Job: runner.Job{Seed: seed, Profile: world.Lite}, Result: runner.Result{Seed: seed, Hash: hash}}
	if len(violations) > 0 {
		o.Result.Violation, o.Result.Also = violations[0], violations[1:]
	}
	return o
}

// judged returns a sweep with some outcomes, whose base has others.
func judged(t *testing.T, change, base []runner.Outcome) *sweeping {
	s := newSweep(t, 0)
	s.total = newTally()
	s.gate = &gate{runOnBase: func(jobs []runner.Job) (outcomes []runner.Outcome, _ error) {
		for _, j := range jobs {
			for _, o := range base {
				if o.Job == j {
					outcomes = append(outcomes, o)
				}
			}
		}
		return outcomes, nil
	}}
	for _, o := range change {
		for _, f := range s.total.add(o, true) {
			s.gate.judge(f)
		}
	}
	return s
}

func TestGateClassifiesFailures(t *testing.T) {
	type runs = []runner.Outcome
	once := func(hash uint64, v ...*model.Violation) runs { return runs{finished(1, hash, v...)} }
	twice := func(a, b uint64, v ...*model.Violation) runs {
		both := append(once(a, v...), once(b, v...)...)
		both[1].Job.Other = true
		return both
	}
	ended := func(err error) runs { return runs{{Job: finished(1, 0).Job, Err: err}} }
	by := func(c model.Checker) runs { return once(1, model.NewViolation(c, model.Live, "", "", "wrong")) }
	panicked := func(line, why string) *model.Violation {
		v := violation(model.NoSilentCorruption, "panic: %s\n%s", why, line)
		v.Panic = line
		return v
	}
	const inherited, other, strict = "inherited: ", "new: ", "new, strict: "
	for name, c := range map[string]struct {
		change, base runs
		want         string
	}{
		"same run":                {once(1, lost), once(1, lost), inherited + "the base fails in the same way, with the same trace"},
		"same cause":              {once(1, late), once(2, violation(model.Live, "node %d is late", 2)), inherited},
		"reworded check":          {once(1, late), once(1, violation(model.Live, "slow")), inherited},
		"other cause":             {once(1, late), once(2, violation(model.Live, "slow")), other + "the base fails in another way (slow)"},
		"other check, same trace": {once(1, lost), once(1, late), strict},
		"monitor":                 {by(model.ByMonitor), once(2), strict},
		"tolerable":               {once(1, late), once(2), other + "the base passes, with another trace"},
		"safety called tolerable": {once(1, tolerable(model.Linearizable, "revoked")), once(2), strict},
		"strict replaces outage":  {once(1, unsafe), once(1, late), strict},
		"base without tiers":      {once(1, late, unsafe), once(1, violation(model.Live, "node %d is late", 1)), strict},
		"loss only in the rerun":  {append(once(1, late), once(1, late, lost)...), once(1, late), strict},
		"loss seen by a monitor":  {once(1, late, violation(model.Durable, "gone")), once(2, late), strict},
		"final check":             {by(model.ByFinalCheck), once(1), strict},
		"invariants":              {by(model.ByInvariants), once(2), strict},
		"porcupine":               {by(model.BySearch), once(2), strict},
		"specification":           {by(model.ByReplay), once(2), strict},
		"checker without a tier":  {by("future"), once(2), strict},
		"loss behind new outage":  {once(1, late, lost), once(2), strict},
		"loss behind old outage":  {once(1, late, lost), once(1, late), strict},
		"old loss behind outage":  {once(1, late, lost), once(2, late, lost), inherited},
		"moved panic":             {once(1, panicked("a.go:1", "index 3")), once(2, panicked("a.go:9", "index 4")), inherited},
		"other panic":             {once(1, panicked("a.go:1", "index 3")), once(1, panicked("a.go:1", "nil map")), strict},
		"new hang":                {ended(runner.ErrHung), once(1, late), strict},
		"old hang":                {ended(runner.ErrHung), ended(runner.ErrHung), inherited},
		"crash instead of hang":   {ended(runner.ErrDied), ended(runner.ErrHung), strict},
		"new nondeterminism":      {twice(1, 2), twice(1, 1), strict},
		"old nondeterminism":      {twice(1, 2), twice(3, 4), inherited},
		"hidden nondeterminism":   {twice(1, 2, late), twice(1, 1, late), strict},
		"new profile":             {once(1, late), nil, other + "the base has no profile lite"},
	} {
		all := judged(t, c.change, c.base).total.failures
		if got := all[len(all)-1].onBase.Text; !strings.HasPrefix(got, c.want) {
			t.Errorf("%s: got %q, want %q", name, got, c.want)
		}
	}
}

func TestFailureIsNewIfBaseCannotRun(t *testing.T) {
	g := gate{runOnBase: func([]runner.Job) ([]runner.Outcome, error) { return nil, errors.New("syntax error") }}
	f := &failure{broken: late}
	if g.judge(f); !g.rejects() || !strings.Contains(f.onBase.Text, "syntax error") {
		t.Errorf("got %+v", f.onBase)
	}
}

func TestGateToleratesOnlyTheStatedFailures(t *testing.T) {
	three := []runner.Outcome{finished(1, 1, late), finished(2, 1, late), finished(3, 1, late)}
	for name, c := range map[string]struct {
		change, base []runner.Outcome
		passes       bool
	}{
		"three new":            {three, nil, false},
		"one inherited":        {three, three[:1], true},
		"two new, one rerun":   {[]runner.Outcome{three[0], three[1], three[1]}, nil, true},
		"one new, but strict ": {[]runner.Outcome{finished(1, 1, lost)}, nil, false},
	} {
		s := judged(t, c.change, c.base)
		if s.gate.Tolerate = 2; s.passes(s.summary()) != c.passes {
			t.Errorf("%s: got %+v, want passes = %t", name, s.gate, c.passes)
		}
	}
}

func TestInterruptedGateDoesNotPass(t *testing.T) {
	s := judged(t, nil, nil)
	if s.interrupted = true; s.passes(s.summary()) {
		t.Error("the gate passed")
	}
}

func TestGateWarnsIfMostTracesShift(t *testing.T) {
	for hash, warns := range map[uint64]bool{1: false, 2: true} {
		s := judged(t, []runner.Outcome{finished(1, 1, late), finished(2, 1), finished(3, 1)},
			[]runner.Outcome{finished(1, 2), finished(2, 2), finished(3, hash)})
		s.gate.sampleTraces(&s.total)
		var out strings.Builder
		if s.gate.print(&out); s.gate.Compared != 2 || strings.Contains(out.String(), "means little") != warns {
			t.Errorf("want warning = %t in\n%s", warns, &out)
		}
	}
}

func TestPreformattedTextsHaveCausesOfTheirOwn(t *testing.T) {
	cause := func(text string) string { return causeOf(violation(model.Live, "%s", text)) }
	if a, b, c := cause("node 1 campaigns"), cause("node 2 campaigns"), cause("node 1 lends credit"); a != b || a == c {
		t.Errorf("got the causes %q, %q and %q, want only the first two equal", a, b, c)
	}
}

func TestGateCountsOnlyInconclusiveSearchesBeyondTheBase(t *testing.T) {
	sweepWith := func(inconclusive ...int) (all []runner.Outcome) {
		for seed := range uint64(100) {
			all = append(all, finished(seed, 1))
		}
		for _, seed := range inconclusive {
			all[seed].Result.Inconclusive = 2
		}
		return all
	}
	for name, c := range map[string]struct {
		base   []runner.Outcome
		passes bool
	}{
		"same seeds":     {sweepWith(1, 2, 3), true},
		"shifted traces": {sweepWith(50, 99), true},
		"two more":       {sweepWith(1), false},
	} {
		s := judged(t, sweepWith(1, 2, 3), c.base)
		s.maxInconclusive = 1
		must(t, s.gate.compareSearches(&s.total, s.summary().excessInconclusive()))
		if s.passes(s.summary()) != c.passes {
			t.Errorf("%s: got %+v, want passes = %t", name, s.gate, c.passes)
		}
	}
}
