package sweep

import (
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"

	"sqsd/cmd/sqssim/internal/runner"
	"sqsd/model"
)

// ofAvailability has the guarantees about availability and timing.
var ofAvailability = []model.Guarantee{model.PromptDelivery, model.Live, model.GracefulOverload}

// isStrict holds unless the check has declared the violation tolerable, which it cannot do for a guarantee of safety.
func isStrict(v *model.Violation) bool {
	return !v.Tolerable || !slices.Contains(ofAvailability, v.Guarantee)
}

// strictCause returns the cause for which a failure is never tolerated, or "". It need not be the headline: an outage can precede the loss
// of a message. A run that hangs, crashes or is not deterministic is strict, because nothing has checked it reliably.
func (f *failure) strictCause() string {
	if f.broken == nil {
		return f.cause
	}
	all := f.violations()
	if i := slices.IndexFunc(all, isStrict); i >= 0 {
		return causeOf(all[i])
	}
	return ""
}

// traceSample is the number of passing seeds whose traces are compared with the base.
const traceSample = 10

// gate decides whether a change has caused the failures of a sweep. Its exported fields are part of the summary.
type gate struct {
	Base      string `json:"base"` // a commit
	Tolerate  int    `json:"tolerate"`
	Inherited int    `json:"inherited"`
	NewStrict int    `json:"newStrict"`
	NewOther  int    `json:"newOther"`
	// Compared counts the passing seeds that were run on the base, and Shifted those that had another trace there.
	Compared int `json:"compared"`
	Shifted  int `json:"shifted"`
	// Inconclusive counts the seeds with an inconclusive search on the base, as far as the verdict needs them.
	Inconclusive int `json:"inconclusive"`

	runOnBase func([]runner.Job) ([]runner.Outcome, error)
}

// comparison is the result of rerunning a failure on the base.
type comparison struct {
	Inherited bool   `json:"inherited"`
	SameTrace bool   `json:"sameTrace"`
	Text      string `json:"text"`
}

func (g *gate) rejects() bool { return g.NewStrict > 0 || g.NewOther > g.Tolerate }

// judge reruns a failure on the base, and counts it.
func (g *gate) judge(f *failure) {
	c := g.rerun(f)
	switch cause := f.strictCause(); {
	case c.Inherited:
		g.Inherited++
		c.Text = "inherited: " + c.Text
	case cause == "":
		g.NewOther++
		c.Text = "new: " + c.Text
	default:
		g.NewStrict++
		c.Text = "new, strict: " + c.Text
		if cause != f.cause {
			c.Text += "; a later violation is strict: " + cause
		}
	}
	f.onBase = c
}

// rerun treats a failure as new unless the base shows otherwise.
func (g *gate) rerun(f *failure) comparison {
	outcomes, err := g.runOnBase(f.jobs)
	if err != nil {
		return comparison{Text: fmt.Sprintf("cannot run the base: %v", err)}
	}
	if len(outcomes) == 0 {
		return comparison{Text: fmt.Sprintf("the base has no profile %s", f.job.Profile)}
	}

	there := newTally()
	for _, o := range outcomes {
		there.add(o, true)
	}

	hasTraces := f.broken != nil && outcomes[0].Err == nil
	c := comparison{SameTrace: hasTraces && outcomes[0].Result.Hash == f.hash, Text: "the base passes"}
	c.Inherited = slices.ContainsFunc(there.failures, func(old *failure) bool { return old.explains(f, c.SameTrace) })
	if c.Inherited {
		c.Text = "the base fails in the same way"
	} else if len(there.failures) > 0 {
		c.Text = fmt.Sprintf("the base fails in another way (%s)", there.failures[0].cause)
	}
	if c.SameTrace {
		c.Text += ", with the same trace"
	} else if hasTraces {
		c.Text += ", with another trace"
	}
	return c
}

// explains reports whether a failure on the base has the headline and every strict violation of a failure after the change.
func (f *failure) explains(after *failure, sameTrace bool) bool {
	if f.broken == nil || after.broken == nil {
		return f.cause == after.cause
	}

	for i, v := range after.violations() {
		matches := func(old *model.Violation) bool {
			return signature(old, sameTrace) == signature(v, sameTrace) && after.mayRestate(v, old)
		}
		if needsMatch := i == 0 || isStrict(v); needsMatch && !slices.ContainsFunc(f.violations(), matches) {
			return false
		}
	}
	return true
}

// mayRestate reports whether one of a failure's violations may come from the same check as one on the base. Different words may be a
// rewording, unless the old ones still occur or were tolerable.
func (f *failure) mayRestate(v, old *model.Violation) bool {
	isGraver := isStrict(v) && !isStrict(old)
	mayBeReworded := !isGraver && !slices.Contains(f.causes(), causeOf(old))
	return mayBeReworded || causeOf(v) == causeOf(old)
}

// signature identifies a violation across commits, which move lines and reword checks.
func signature(v *model.Violation, sameTrace bool) string {
	switch {
	case v.Panic != "":
		message, _, _ := strings.Cut(v.Error(), "\n")
		file, _, _ := strings.Cut(v.Panic, ":")
		return file + " " + generalize(message)
	case sameTrace:
		return fmt.Sprintln(v.Check, v.Guarantee, v.Queue, v.Message)
	}
	return causeOf(v)
}

// sampleTraces measures how many runs the change alters, if a failure is new. An altered run can meet an old bug by chance.
func (g *gate) sampleTraces(t *tally) {
	if g.NewStrict+g.NewOther == 0 {
		return
	}

	jobs := t.jobsOf(func(seed uint64) bool { return !t.failed[seed] })
	outcomes, err := g.runOnBase(jobs[:min(len(jobs), traceSample)])
	if err != nil {
		return // the verdict does not depend on the sample
	}

	for _, o := range outcomes {
		g.Compared++
		if o.Result.Hash != t.latest[o.Job.Seed].hash {
			g.Shifted++
		}
	}
}

// compareSearches runs seeds on the base until it has as many with an inconclusive search as the sweep has in excess. It begins with the
// sweep's inconclusive seeds. If the change shifts traces, those of the base are among the others.
func (g *gate) compareSearches(t *tally, excess int) error {
	const batchSize = 32
	batches := [][]runner.Job{t.jobsOf(func(seed uint64) bool { return t.undecided[seed] })}
	others := t.jobsOf(func(seed uint64) bool { return !t.undecided[seed] })

	for _, jobs := range slices.AppendSeq(batches, slices.Chunk(others, batchSize)) {
		if g.Inconclusive >= excess || g.rejects() {
			break
		}
		outcomes, err := g.runOnBase(jobs)
		if err != nil {
			return err
		}
		for _, o := range outcomes {
			g.Inconclusive += min(o.Result.Inconclusive, 1)
		}
	}
	return nil
}

// jobsOf returns the cheapest job with the same trace for some of the seeds that have finished.
func (t *tally) jobsOf(selects func(seed uint64) bool) (jobs []runner.Job) {
	for _, seed := range slices.Sorted(maps.Keys(t.latest)) {
		if j := t.latest[seed].job; selects(seed) {
			j.Other = false
			j.Pebble = false
			jobs = append(jobs, j)
		}
	}
	return jobs
}

func (g *gate) print(out io.Writer) {
	fmt.Fprintf(out, "base:      %.8s; failures: %d inherited, %d new and strict, %d other new (--tolerate %d)\n", g.Base, g.Inherited,
		g.NewStrict, g.NewOther, g.Tolerate)
	if g.Inconclusive > 0 {
		fmt.Fprintf(out, "inherited: at least %d seeds have inconclusive searches on the base\n", g.Inconclusive)
	}
	if g.Compared > 0 {
		fmt.Fprintf(out, "traces:    %d of %d passing seeds have another trace on the base\n", g.Shifted, g.Compared)
	}
	if 2*g.Shifted > g.Compared {
		fmt.Fprintln(out, "warning:   the change shifts most traces, so the comparison means little: a new failure may be an old bug")
	}
}
