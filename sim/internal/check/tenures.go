package check

import (
	"math"
	"sort"
	"time"

	"sqsd/model"
	"sqsd/node"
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
	machine node.NodeID
	term    uint64
	steps   []tenureStep
	end     time.Duration
}

type tenureStep struct {
	at    time.Duration
	entry uint64 // see model.Position.Entry
}

func followTenures(env *env, log *Log) *Tenures {
	t := &Tenures{env: env, log: log}
	env.on.Advanced.Subscribe(t.follow)
	env.on.Crashed.Subscribe(func(machine node.NodeID) {
		for shard := range t.all {
			if open := t.open(event.Replica{Machine: machine, Shard: node.ShardID(shard)}); open != nil {
				open.end = env.Now()
			}
		}
	})
	return t
}

func (t *Tenures) open(r event.Replica) *tenure {
	for _, l := range t.all[r.Shard] {
		if l.machine == r.Machine && l.end == engine.Forever {
			return l
		}
	}
	return nil
}

func (t *Tenures) follow(e event.Progress) {
	s, l, terms := e.Status, t.open(e.Replica), t.log.Terms[e.Shard]
	if l != nil && (!s.Leading || s.Term != l.term) {
		l.end, l = t.env.Now(), nil
	}
	if !s.Leading || s.Applied >= uint64(len(terms)) || terms[s.Applied] != s.Term {
		return
	}
	step := func(index uint64) tenureStep {
		return tenureStep{t.env.Now(), t.log.Position(node.Position{Shard: e.Shard, Index: index}).Entry()}
	}
	if l == nil {
		first := s.Applied
		for first > 0 && terms[first-1] == s.Term {
			first--
		}
		l = &tenure{e.Machine, s.Term, []tenureStep{step(first)}, engine.Forever}
		t.all[e.Shard] = append(t.all[e.Shard], l)
	}
	if now := step(s.Applied); now.entry != l.steps[len(l.steps)-1].entry {
		l.steps = append(l.steps, now)
	}
}

// LeaderEntry implements [model.Admission.LeaderEntry].
func (t *Tenures) LeaderEntry(shard uint32, id uint64, during model.Span) uint64 {
	least, from := uint64(math.MaxUint64), time.Duration(during.From)
	for _, l := range t.all[shard] {
		if l.end >= from && l.steps[0].at <= time.Duration(during.To) && (id == 0 || l.machine == t.env.MachineOf(node.NodeID(id))) {
			later := sort.Search(len(l.steps), func(i int) bool { return l.steps[i].at >= from })
			least = min(least, l.steps[max(0, later-1)].entry)
		}
	}
	return least
}
