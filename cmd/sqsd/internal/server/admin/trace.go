package admin

import (
	"context"
	"net/http"
	"net/http/pprof"
	"slices"
	"strconv"
	"time"

	"sqsd/node/host"
	"sqsd/wire/units"
)

// maxTraced limits the requests that one trace records.
const maxTraced = 100_000

// ActionTrace is the latency of one action's sampled requests, in total and by stage.
type ActionTrace struct {
	Action string `json:"action"`
	Total  Span   `json:"whole"`
	Stages []Span `json:"stages"` // in the order in which they were first seen
}

// Span is the latency distribution of one stage, or of whole requests. Times are in seconds.
type Span struct {
	Stage    string  `json:"stage,omitempty"`
	Requests int     `json:"calls"`
	Median   float64 `json:"median"`
	P99      float64 `json:"p99"`
	Sum      float64 `json:"sum"`

	took []time.Duration
}

// trace samples requests for a while and responds with their latency by action and stage.
func (o *Server) trace(w http.ResponseWriter, r *http.Request) {
	every, err := strconv.ParseUint(r.FormValue("sample"), 10, 32)
	long, late := units.ParseDuration(r.FormValue("for"))
	if err != nil || late != nil || every == 0 || long <= 0 || long > writeTimeout/2 {
		http.Error(w, "sample must be a positive integer and for must be a duration of up to 30s, as in ?sample=10&for=5s", http.StatusBadRequest)
		return
	}

	ctx, cancel := context.WithTimeout(r.Context(), long)
	defer cancel()
	traces := []*ActionTrace{}
	calls := 0
	err = o.node.Host.Trace(ctx, every, func(c *host.Traced) {
		calls++
		if calls <= maxTraced {
			traces = addTrace(traces, c)
		}
	})
	if err != nil {
		http.Error(w, err.Error(), http.StatusConflict)
		return
	}

	for _, trace := range traces {
		trace.Total.sum()
		for i := range trace.Stages {
			trace.Stages[i].sum()
		}
	}
	slices.SortFunc(traces, func(a, b *ActionTrace) int { return b.Total.Requests - a.Total.Requests })
	writeJSON(w, traces)
}

// addTrace adds a sampled request to the trace of its action.
func addTrace(traces []*ActionTrace, c *host.Traced) []*ActionTrace {
	i := slices.IndexFunc(traces, func(w *ActionTrace) bool { return w.Action == c.Action })
	if i < 0 {
		i = len(traces)
		traces = append(traces, &ActionTrace{Action: c.Action})
	}

	trace := traces[i]
	last := len(c.Steps) - 1
	trace.Total.took = append(trace.Total.took, c.Steps[last].At-c.Steps[0].At)
	for i, step := range c.Steps[:last] {
		s := slices.IndexFunc(trace.Stages, func(s Span) bool { return s.Stage == step.Stage })
		if s < 0 {
			s = len(trace.Stages)
			trace.Stages = append(trace.Stages, Span{Stage: step.Stage})
		}
		trace.Stages[s].took = append(trace.Stages[s].took, c.Steps[i+1].At-step.At)
	}
	return traces
}

func (s *Span) sum() {
	slices.Sort(s.took)
	s.Requests = len(s.took)
	s.Median, s.P99 = s.took[s.Requests/2].Seconds(), s.took[s.Requests*99/100].Seconds()
	for _, d := range s.took {
		s.Sum += d.Seconds()
	}
}

// profiles serves the pprof profiles, which contain no message data.
func profiles() http.Handler {
	all := http.NewServeMux()
	all.HandleFunc("GET /debug/pprof/", pprof.Index)
	all.HandleFunc("GET /debug/pprof/profile", pprof.Profile)
	all.HandleFunc("GET /debug/pprof/symbol", pprof.Symbol)
	all.HandleFunc("GET /debug/pprof/trace", pprof.Trace)
	return all
}
