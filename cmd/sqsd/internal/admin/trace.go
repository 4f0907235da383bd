package admin

import (
	"context"
	"net/http"
	"net/http/pprof"
	"slices"
	"strconv"
	"time"

	"sqsd/cmd/sqsd/internal/host"
)

// maxTraced is how many calls are followed for one answer.
const maxTraced = 100_000

// Way is where the calls of an action spent their time.
type Way struct {
	Action string `json:"action"`
	Whole  Span   `json:"whole"`
	Stages []Span `json:"stages"` // in the order in which most calls come to them
}

// Span is a part of the way. Times are in seconds.
type Span struct {
	Stage  string  `json:"stage,omitempty"`
	Calls  int     `json:"calls"`
	Median float64 `json:"median"`
	P99    float64 `json:"p99"`
	Sum    float64 `json:"sum"`

	took []time.Duration
}

// trace follows one in some calls for a while.
func (o *Operator) trace(w http.ResponseWriter, r *http.Request) {
	every, err := strconv.ParseUint(param(r, "sample", "every"), 10, 32)
	long, late := time.ParseDuration(r.FormValue("for"))
	if err != nil || late != nil || every == 0 || long <= 0 || long > writeTimeout/2 {
		http.Error(w, "sample must be a positive integer and for must be a duration of up to 30s, as in ?sample=10&for=5s", http.StatusBadRequest)
		return
	}
	ctx, cancel := context.WithTimeout(r.Context(), long)
	defer cancel()
	ways, calls := []*Way{}, 0
	err = o.node.Host.Trace(ctx, every, func(c *host.Traced) {
		if calls++; calls <= maxTraced {
			ways = note(ways, c)
		}
	})
	if err != nil {
		http.Error(w, err.Error(), http.StatusConflict)
		return
	}
	for _, way := range ways {
		way.Whole.sum()
		for i := range way.Stages {
			way.Stages[i].sum()
		}
	}
	slices.SortFunc(ways, func(a, b *Way) int { return b.Whole.Calls - a.Whole.Calls })
	writeJSON(w, ways)
}

// note adds a call to the way of its action.
func note(ways []*Way, c *host.Traced) []*Way {
	i := slices.IndexFunc(ways, func(w *Way) bool { return w.Action == c.Action })
	if i < 0 {
		i, ways = len(ways), append(ways, &Way{Action: c.Action})
	}
	way, last := ways[i], len(c.Steps)-1
	way.Whole.took = append(way.Whole.took, c.Steps[last].At-c.Steps[0].At)
	for i, step := range c.Steps[:last] {
		s := slices.IndexFunc(way.Stages, func(s Span) bool { return s.Stage == step.Stage })
		if s < 0 {
			s, way.Stages = len(way.Stages), append(way.Stages, Span{Stage: step.Stage})
		}
		way.Stages[s].took = append(way.Stages[s].took, c.Steps[i+1].At-step.At)
	}
	return ways
}

func (s *Span) sum() {
	slices.Sort(s.took)
	s.Calls = len(s.took)
	s.Median, s.P99 = s.took[s.Calls/2].Seconds(), s.took[s.Calls*99/100].Seconds()
	for _, d := range s.took {
		s.Sum += d.Seconds()
	}
}

// profiles says where the node spends its time and memory, in the form that go tool pprof reads. There are no messages in it.
func profiles() http.Handler {
	all := http.NewServeMux()
	all.HandleFunc("GET /debug/pprof/", pprof.Index)
	all.HandleFunc("GET /debug/pprof/profile", pprof.Profile)
	all.HandleFunc("GET /debug/pprof/symbol", pprof.Symbol)
	all.HandleFunc("GET /debug/pprof/trace", pprof.Trace)
	return all
}
