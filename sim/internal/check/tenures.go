package check

import (
	"math"
	"sort"
	"time"

	"sqsd/model"
	"sqsd/model/lists"
	"sqsd/node/replica"
	"sqsd/node/topology"
	"sqsd/sim/internal/engine"
	"sqsd/sim/internal/event"
)

// Tenures records how far each leader had applied its log at any time, and thus by which state it can have admitted a request.
type Tenures struct {
	env *env
	log *Log
	all [Groups][]*tenure
}

// tenure lasts from when a leader applies an entry of its own term until it notices that it no longer leads.
type tenure struct {
	machine      topology.NodeID
	term         uint64
	steps        []tenureStep
	acknowledged map[string][]tenureStep // by queue: the entries whose responses any node has sent
	end          time.Duration
}

type tenureStep struct {
	at    time.Duration
	entry uint64 // see model.Position.Entry
}

func followTenures(env *env, log *Log) *Tenures {
	t := &Tenures{env: env, log: log}
	env.on.Advanced.Subscribe(t.follow)
	env.on.Responded.Subscribe(t.noteResponse)
	env.on.Crashed.Subscribe(func(machine topology.NodeID) {
		for shard := range t.all {
			if open := t.open(event.Replica{Machine: machine, Shard: topology.ShardID(shard)}); open != nil {
				open.end = env.Now()
			}
		}
	})
	return t
}

func (t *Tenures) open(r event.Replica) *tenure {
	return lists.Find(t.all[r.Shard], func(l *tenure) bool { return l.machine == r.Machine && l.end == engine.Forever })
}

func (t *Tenures) follow(e event.Progress) {
	s := e.Status
	l := t.open(e.Replica)
	terms := t.log.Terms[e.Shard]
	if l != nil && (!s.Leading || s.Term != l.term) {
		l.end = t.env.Now()
		l = nil
	}
	if !s.Leading || s.Applied >= uint64(len(terms)) || terms[s.Applied] != s.Term {
		return
	}

	if l == nil {
		first := s.Applied
		for first > 0 && terms[first-1] == s.Term {
			first--
		}
		l = &tenure{e.Machine, s.Term, []tenureStep{t.stepTo(e.Shard, first)}, map[string][]tenureStep{}, engine.Forever}
		t.all[e.Shard] = append(t.all[e.Shard], l)
	}

	l.steps = withStep(l.steps, t.stepTo(e.Shard, s.Applied))
}

func (t *Tenures) noteResponse(e event.Response) {
	at := e.Result.At
	if at.Proposer == 0 || at.Read {
		return
	}

	l := t.open(event.Replica{Machine: t.env.MachineOf(at.Proposer), Shard: at.Shard})
	terms := t.log.Terms[at.Shard]
	if l != nil && at.Index < uint64(len(terms)) && terms[at.Index] == l.term {
		key := e.Op.Request.Resource().Key()
		l.acknowledged[key] = withStep(l.acknowledged[key], t.stepTo(at.Shard, at.Index))
	}
}

func (t *Tenures) stepTo(shard topology.ShardID, index uint64) tenureStep {
	return tenureStep{t.env.Now(), t.log.Position(replica.Position{Shard: shard, Index: index}).Entry()}
}

func withStep(steps []tenureStep, step tenureStep) []tenureStep {
	if len(steps) > 0 && step.entry <= steps[len(steps)-1].entry {
		return steps
	}
	return append(steps, step)
}

// entryBefore returns the entry of the last step before an instant, or 0.
func entryBefore(steps []tenureStep, at time.Duration) uint64 {
	later := sort.Search(len(steps), func(i int) bool { return steps[i].at >= at })
	if later == 0 {
		return 0
	}
	return steps[later-1].entry
}

// LeaderEntry implements [model.Admission.LeaderEntry].
func (t *Tenures) LeaderEntry(shard uint32, id uint64, queue string, during model.Span) uint64 {
	least := uint64(math.MaxUint64)
	from := time.Duration(during.From)
	for _, l := range t.all[shard] {
		if l.end >= from && l.steps[0].at <= time.Duration(during.To) && (id == 0 || l.machine == t.env.MachineOf(topology.NodeID(id))) {
			least = min(least, max(l.steps[0].entry, entryBefore(l.steps, from), entryBefore(l.acknowledged[queue], from)))
		}
	}
	return least
}
