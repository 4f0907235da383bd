package explain

import (
	"cmp"
	"fmt"
	"reflect"
	"regexp"
	"slices"
	"time"

	"sqsd/model"
	"sqsd/model/lists"
	"sqsd/node/topology"
	"sqsd/sim/world"
)

// failure holds the data of a failed run from which the page is built.
type failure struct {
	report    *world.Report
	violation *model.Violation
	history   *model.History
	events    []world.Event
	index     *index
	words     words
	steps     []step // the history of the message or queue, in chronological order
	homeQueue string // the queue that the message was sent to, or the queue that the page is about
	broken    int    // index of the step that violated the guarantee; -1 if none did
	brokenAt  time.Duration
	shards    []int         // the affected shards, most important first; empty if all are affected
	byID      map[int]int   // indexes of the history's operations, by ID
	drainers  map[int]bool  // clients that only drain queues at the end
	end       time.Duration // the end of the run
	clients   []int         // the clients involved, most important first

	published  *publication   // nil unless the message is from a topic
	topicTexts map[int]string // see topicSteps
}

// New builds the page of a failed run. The report must have a violation.
func New(report *world.Report, recording *Recording) (*Page, error) {
	f := newFailure(report, recording.Events)
	page := &Page{
		Title: fmt.Sprintf("%s violated, seed %d", f.violation.Guarantee, report.Plan.Seed), Guarantee: string(f.violation.Guarantee),
		GuaranteeName: f.violation.Guarantee.Name(), Statement: f.violation.Guarantee.Statement(),
		Facts: f.facts(), Lifecycle: f.lifecycle(), Cluster: f.cluster(), Background: f.background(),
		Timeline: f.timeline(), Scenario: f.violation.Scenario,
		Trace: f.excerpt(recording.Trace.Bytes()),
	}
	page.Sentence, page.Details = f.sentence()

	f.addFollowed(page, recording)
	if m := f.violation.Mismatch; m != nil {
		page.Lead = append([]Fact{{"Compared", m.Path}, {"Expected", m.Want}, {"Actual", m.Got}}, page.Lead...)
	}

	page.Lead = append(page.Lead, f.activeFaults()...)
	page.CallFlags = f.callFlags()

	for _, v := range report.Also {
		page.Also = append(page.Also, clip(f.words.plain(v.Show(plainTime)), 300))
	}
	err := f.addPorcupine(page)
	return page, err
}

// callFlags returns the flags with which replay prints the calls that precede the violation.
func (f *failure) callFlags() string {
	to := f.brokenAt
	if at := f.violation.Location; at != nil && at.Read && len(f.violation.Operations) == 0 {
		to = f.end // a backup or a repair is wrong about that position, but ran later
	}
	return fmt.Sprintf("--to %.3f --calls FUNCTION", (to + time.Millisecond).Seconds())
}

func newFailure(report *world.Report, events []world.Event) *failure {
	f := &failure{
		report: report, violation: report.Violation, history: new(report.History), events: events,
		index: newIndex(events), words: words{deliveries: map[string]delivery{}}, broken: -1, byID: map[int]int{},
		drainers: map[int]bool{}, end: report.Virtual,
	}
	f.addUnservedEvidence()

	for i := range f.history.Operations {
		o := &f.history.Operations[i]
		f.byID[o.ID] = i
		if _, seen := f.drainers[o.Client]; !seen { // its first call decides
			f.drainers[o.Client] = f.index.phase(time.Duration(o.Call)) == "drain"
		}
	}

	f.published = f.publication()
	f.topicTexts = f.topicSteps()
	f.addSteps()
	f.numberDeliveries()
	f.words.learn(f.history)
	f.findBroken()
	f.findShards()
	f.findClients()
	return f
}

// addUnservedEvidence adds the operations that the violation names and that the history omits, because they had no effect.
func (f *failure) addUnservedEvidence() {
	for _, id := range f.violation.Operations {
		has := slices.ContainsFunc(f.history.Operations, func(o model.Operation) bool { return o.ID == id })
		if o := f.index.calls[id].operation; o != nil && !has {
			f.history.Operations = append(slices.Clip(f.history.Operations), *o)
		}
	}
}

var shardName = regexp.MustCompile(`\bshard (\d+)`)

// findShards finds the shards that the violation names, or else the one that had its queue at that time.
func (f *failure) findShards() {
	if at := f.violation.Location; at != nil {
		f.shards = []int{int(at.Shard)}
	}
	f.shards = lists.AppendNew(f.shards, f.numbersInText(shardName)...)

	if len(f.shards) > 0 || f.violation.Queue == "" {
		return
	}
	for _, s := range slices.Backward(f.steps[:f.lastStep()+1]) {
		if at := s.position(); at != nil {
			f.shards = []int{int(at.Shard)}
			return
		}
	}
	f.shards = []int{int(f.history.Config.Sharding.First(f.violation.Queue))}
}

// concerns reports whether the page shows a shard in detail.
func (f *failure) concerns(shard topology.ShardID) bool {
	return len(f.shards) == 0 || slices.Contains(f.shards, int(shard))
}

// findBroken finds the step that violated the guarantee, and when it did.
func (f *failure) findBroken() {
	found := *f.violation
	found.Scenario = "" // the specification does not set it
	f.broken = slices.IndexFunc(f.steps, func(s step) bool { return reflect.DeepEqual(s.Violation, &found) })

	// Clients can name only the Publish of a wrong copy, but the log shows when the copy arrived.
	if f.broken < 0 && found.Guarantee == model.FanOut && found.Check == model.ByInvariants {
		f.broken = f.lastArrival()
	}
	if f.broken >= 0 {
		f.brokenAt = f.steps[f.broken].at
		return
	}

	f.brokenAt = cmp.Or(f.report.FailedAt, f.end)
	if found.Check != model.ByMonitor { // a check of the history names operations, and the last one to get a response exposed the violation
		f.brokenAt = cmp.Or(lists.Max(f.namedOperations(), seen), f.brokenAt)
	}
	f.findBrokenStep()
}

// findBrokenStep marks the step that the violation names as the violating one. If it names several, the last to get a response counts.
func (f *failure) findBrokenStep() {
	last := int64(-1)
	for i := range f.steps {
		s := &f.steps[i]
		if s.commit != nil && f.violation.Location != nil && s.commit.At.Location() == *f.violation.Location {
			f.broken = i
			break
		}
		if o := s.operation; o != nil && f.isEvidence(o) && o.Return > last {
			f.broken = i
			last = o.Return
		}
	}

	if f.broken >= 0 {
		f.brokenAt = max(f.brokenAt, f.steps[f.broken].at)
	}
}

// namedOperations returns the operations of the violation that the history has.
func (f *failure) namedOperations() (all []*model.Operation) {
	for _, id := range f.violation.Operations {
		if i, ok := f.byID[id]; ok {
			all = append(all, &f.history.Operations[i])
		}
	}
	return all
}

// isEvidence reports whether the violation names an operation.
func (f *failure) isEvidence(o *model.Operation) bool {
	return slices.Contains(f.violation.Operations, o.ID)
}

// client returns a client's display name.
func (f *failure) client(id int) string {
	if f.drainers[id] {
		return fmt.Sprintf("drainer %d", id)
	}
	return fmt.Sprintf("client %d", id)
}

// who returns the name of a step's actor.
func (f *failure) who(s *step) string {
	switch {
	case model.IsInternal(s.request()):
		return "cluster"
	case s.operation == nil:
		return "unknown client"
	}
	return f.client(s.operation.Client)
}

// most is the maximum number of clients on the timeline.
const most = 6

// findClients selects the clients to show: first those that the violation names, then those involved in the last steps before it.
func (f *failure) findClients() {
	add := func(client int) {
		if len(f.clients) < most && !slices.Contains(f.clients, client) {
			f.clients = append(f.clients, client)
		}
	}

	for _, o := range f.namedOperations() {
		add(o.Client)
	}
	if f.isStall() || (f.isAvailability() && len(f.clients) > 0) {
		return // the other clients got responses
	}

	last := f.lastStep()
	first := 0
	if f.violation.Message == "" {
		first = max(0, last-stepsOfQueue/2)
	}
	for i := last; i >= first; i-- {
		if f.steps[i].operation != nil {
			add(f.steps[i].operation.Client)
		}
	}

	if f.violation.Queue == "" { // only the requests in flight can be relevant
		for i := len(f.history.Operations) - 1; i >= 0; i-- {
			if o := &f.history.Operations[i]; o.Call <= int64(f.brokenAt) {
				add(o.Client)
			}
		}
	}

	slices.Sort(f.clients)
}
