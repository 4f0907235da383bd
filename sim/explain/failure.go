package explain

import (
	"fmt"
	"reflect"
	"slices"
	"time"

	"sqsd/model"
	"sqsd/sim"
)

// failure is a failed run as the page sees it.
type failure struct {
	report    *sim.Report
	violation *model.Violation
	history   *model.History
	events    []sim.Event
	index     *index
	words     words
	steps     []step // the story of the message or queue, in order of time
	attribute string // that is wrong, empty if none is
	homeQueue string // the queue that the message was sent to, or the queue that the page is about
	broken    int    // index of the step that violated the guarantee; -1 if none did
	brokenAt  time.Duration
	shard     int           // that the queue lives in; -1 if it is not known
	byID      map[int]int   // indexes of the history's operations, by ID
	drainers  map[int]bool  // clients that only drain queues at the end
	end       time.Duration // of the run
	clients   []int         // those that take part, the most important first
}

// New builds the page of a failed run. The report must have a violation.
func New(report *sim.Report, recording *Recording) (*Page, error) {
	f := newFailure(report, recording.Events)
	page := &Page{
		Title: fmt.Sprintf("%s violated, seed %d", f.violation.Guarantee, report.Plan.Seed), Guarantee: string(f.violation.Guarantee),
		GuaranteeName: f.violation.Guarantee.Name(), Statement: f.violation.Guarantee.Statement(),
		Facts: f.facts(), Lifecycle: f.lifecycle(), Background: f.background(), Timeline: f.timeline(),
		Trace: f.excerpt(recording.Trace.Bytes()),
	}
	page.Sentence, page.Details = f.sentence()
	for _, v := range report.Also {
		page.Also = append(page.Also, clip(f.words.plain(v.Show(plainTime)), 300))
	}
	err := f.addPorcupine(page)
	return page, err
}

func newFailure(report *sim.Report, events []sim.Event) *failure {
	f := &failure{
		report: report, violation: report.Violation, history: &report.History, events: events,
		index: newIndex(events), words: words{deliveries: map[string]delivery{}}, broken: -1, shard: -1, byID: map[int]int{},
		drainers: map[int]bool{}, end: report.Virtual,
	}
	first := map[int]time.Duration{} // call of each client
	for i := range f.history.Operations {
		o := &f.history.Operations[i]
		f.byID[o.ID] = i
		if _, seen := first[o.Client]; !seen {
			first[o.Client] = time.Duration(o.Call)
			f.drainers[o.Client] = f.index.phase(first[o.Client]) == "drain"
		}
	}
	f.findShard()
	f.addSteps()
	f.numberDeliveries()
	f.words.learn(f.history)
	f.findBroken()
	f.findClients()
	return f
}

// findShard finds the shard that the violation is about.
func (f *failure) findShard() {
	if f.violation.Queue != "" {
		f.shard = int(f.history.Config.Sharding.First(f.violation.Queue))
		return
	}
	if f.violation.Location != nil {
		f.shard = int(f.violation.Location.Shard)
	}
	for _, e := range f.events {
		if e.Kind == sim.EventFail {
			f.shard = int(e.Shard)
		}
	}
}

// findBroken finds the step that violated the guarantee, and when it did.
func (f *failure) findBroken() {
	for i := range f.steps {
		s := &f.steps[i]
		if reflect.DeepEqual(s.Violation, f.violation) {
			f.broken, f.brokenAt = i, s.at
			f.shard = f.shardOf(s)
			return
		}
	}
	if at, running := f.index.violations[f.violation]; running {
		f.brokenAt = at
		f.findBrokenStep()
		return
	}
	// The check of what clients saw names operations: the last one that had an answer showed it.
	for _, id := range f.violation.Operations {
		if o := f.operation(id); o != nil {
			f.brokenAt = max(f.brokenAt, seen(o))
		}
	}
	f.findBrokenStep()
}

// findBrokenStep takes the step that the violation names, of several the one that was answered last, for the one that broke the
// promise.
func (f *failure) findBrokenStep() {
	last := int64(-1)
	for i := range f.steps {
		s := &f.steps[i]
		if s.commit != nil && f.violation.Location != nil && s.commit.At.Location() == *f.violation.Location {
			f.broken = i
			break
		}
		if o := s.operation; o != nil && f.isEvidence(o) && o.Return > last {
			f.broken, last = i, o.Return
		}
	}
	if f.broken >= 0 {
		f.brokenAt = max(f.brokenAt, f.steps[f.broken].at)
	}
}

func (f *failure) shardOf(s *step) int {
	switch {
	case s.commit != nil:
		return int(s.commit.At.Shard)
	case s.operation.At != nil:
		return int(s.operation.At.Shard)
	}
	return f.shard
}

// operation finds an operation by its ID; nil if there is none.
func (f *failure) operation(id int) *model.Operation {
	if i, ok := f.byID[id]; ok {
		return &f.history.Operations[i]
	}
	return nil
}

// isEvidence says that the violation names an operation.
func (f *failure) isEvidence(o *model.Operation) bool {
	return slices.Contains(f.violation.Operations, o.ID)
}

// client is a client by name.
func (f *failure) client(id int) string {
	if f.drainers[id] {
		return fmt.Sprintf("drainer %d", id)
	}
	return fmt.Sprintf("client %d", id)
}

// who did a step.
func (f *failure) who(s *step) string {
	switch s.request().(type) {
	case *model.Tick, *model.Release, *model.Accept, *model.Settle:
		return "cluster"
	}
	if s.operation == nil {
		return "unknown client"
	}
	return f.client(s.operation.Client)
}

// most is how many clients are drawn.
const most = 6

// findClients finds the clients whose operations show what happened: those that the violation names, then those that
// took part in the last steps before it broke.
func (f *failure) findClients() {
	add := func(client int) {
		if len(f.clients) < most && !slices.Contains(f.clients, client) {
			f.clients = append(f.clients, client)
		}
	}
	for _, id := range f.violation.Operations {
		if o := f.operation(id); o != nil {
			add(o.Client)
		}
	}
	if f.violation.Guarantee == model.Live && len(f.clients) > 0 {
		return // the others were answered
	}
	last, first := f.lastStep(), 0
	if f.violation.Message == "" {
		first = max(0, last-stepsOfQueue/2)
	}
	for i := last; i >= first; i-- {
		if f.steps[i].operation != nil {
			add(f.steps[i].operation.Client)
		}
	}
	if f.violation.Queue == "" { // nothing to go by but what was under way
		for i := len(f.history.Operations) - 1; i >= 0; i-- {
			if o := &f.history.Operations[i]; o.Call <= int64(f.brokenAt) {
				add(o.Client)
			}
		}
	}
	slices.Sort(f.clients)
}
