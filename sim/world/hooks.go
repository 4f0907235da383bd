package world

import (
	"context"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"sqsd/node/replica"
	"sqsd/node/task/hook"
	"sqsd/node/topology"
	"sqsd/sim/internal/engine"
	"sqsd/sim/internal/event"
	"sqsd/wire"
)

// Hooks force legal but rare branches (package hook), hold tasks (hooks_hold.go) and fail their calls. A run enables a random subset until
// its faults end. A forced branch is not a fault and excuses nothing, so those that cost time are rate-limited.

var hookWorkload = workload{
	stream: "hooks", draw: (*Plan).drawHooks, probes: hookProbes(),
	setUp: func(w *World) { w.hooks = newHooks(w) },
}

// hookKind describes how the simulator uses a point.
type hookKind struct {
	point hook.Point
	most  int // firings in a shard within Plan.hookPeriod
	cost  hookCost
	// rarity is the number of runs in which it fires at least once; 0 for defaultRarity.
	rarity int
	// awaits lists the conflicts that the delayed work may meet.
	awaits []*conflict
}

// hookCost is the delay that one firing adds.
type hookCost int

const (
	costsNothing hookCost = iota
	costsRoundTrip
	costsTicks
)

// pipelineHooks are usually enabled together, because a full pipeline needs several of them.
var pipelineHooks = []hookKind{
	{point: hook.ShortEntry, most: 3, cost: costsRoundTrip},
	{point: hook.FillPipeline, most: 100},
	{point: hook.ExtraTick, most: 1, cost: costsRoundTrip},
}

var hookKinds = slices.Concat(pipelineHooks, []hookKind{
	{point: hook.DropProposal, most: 1, cost: costsRoundTrip},
	{point: hook.RestartRead, most: 1, cost: costsRoundTrip},
	{point: hook.RejectForward, most: 1, cost: costsTicks},
	{point: hook.ForgetCalls, most: 100},
	{point: hook.ParkChecked, most: 1, cost: costsTicks, rarity: 60, awaits: []*conflict{queueChange}},
	{point: hook.ShortListing, most: 3, cost: costsRoundTrip},
	{point: hook.FilterMiss, most: 3, cost: costsRoundTrip, rarity: 60},
	{point: hook.FullWindow, most: 100},
	{point: hook.WithholdCredit, most: 100},
	{point: hook.EarlySave, most: 5},
	{point: hook.EarlyCheckpoint, most: 3, cost: costsTicks},
	{point: hook.TruncateLog, most: 3, cost: costsTicks},
	{point: hook.ResendSnapshotChunk, most: 2, cost: costsRoundTrip},
	{point: hook.ShortSplitChunk, most: 1, cost: costsTicks, rarity: 100},
	{point: hook.RestartSplitStep, most: 1, cost: costsTicks, rarity: 100},
	{point: hook.ShortTransfer, most: 1, cost: costsRoundTrip, rarity: 60},
	{point: hook.RestartTransfer, most: 1, cost: costsRoundTrip, rarity: 60},
	{point: lateAcks, most: 2, cost: costsTicks},
}, requestHolds, taskHooks)

// taskHooks disturb the tasks that serve no request.
var taskHooks = slices.Concat(taskHolds, []hookKind{
	{point: failCall, most: 4, cost: costsTicks},
	{point: hook.EarlySplit, most: 100, rarity: 5000},
})

func (k *hookKind) probe() replica.Probe { return replica.Probe("hook: " + k.point) }

func hookProbes() rarities {
	probes := rarities{}
	for _, k := range hookKinds {
		runs := max(k.rarity, defaultRarity)
		probes[k.probe()] = rarity{Default: runs, Moves: runs}
		if k.point == holdRecovery {
			probes[k.probe()] = rarity{Recovery: runs}
		}
		for _, c := range k.awaits {
			probes[c.probe()] = rarity{Default: c.rarity, Moves: c.rarity}
		}
	}
	return probes
}

// enabledHook is an element of a plan's setting, such as short-entry:20.
type enabledHook struct {
	*hookKind
	percent int
}

func (e enabledHook) text() string { return fmt.Sprintf("%s:%d", e.point, e.percent) }

func parseHook(text string) (enabledHook, error) {
	name, rate, _ := strings.Cut(text, ":")
	i := slices.IndexFunc(hookKinds, func(k hookKind) bool { return string(k.point) == name })
	if i < 0 {
		return enabledHook{}, unknownWord("hook", name, hookKinds, func(k hookKind) string { return string(k.point) })
	}

	percent, err := strconv.Atoi(rate)
	if err != nil || percent < 1 || percent > 100 {
		return enabledHook{}, fmt.Errorf("want a percentage from 1 to 100, as in %s:20", name)
	}
	return enabledHook{&hookKinds[i], percent}, nil
}

// drawHooks enables hooks in most runs. A run with load has no time to spare, and a solo period needs a constant queue time.
func (p *Plan) drawHooks(r engine.Random) {
	const runPercent = 65
	if p.Profile == Lite || p.solo.until != 0 || !r.Chance(runPercent) {
		return
	}

	// The percentage of each group of hooks that is enabled.
	branches := oneOf(r, 25, 50, 80)
	pipeline := oneOf(r, 25, 100)
	tasks := oneOf(r, 0, 70)
	for i := range hookKinds {
		k := &hookKinds[i]
		share := branches
		if i < len(pipelineHooks) {
			share = pipeline
		} else if i >= len(hookKinds)-len(taskHooks) {
			share = tasks
		}
		if r.Chance(share) && (k.cost == costsNothing || !p.hasLoad()) {
			p.hooks = append(p.hooks, enabledHook{k, oneOf(r, 5, 25, 75)})
		}
	}
}

// hookSimplifications disable one hook each. A hook that remains is then tried at 100 percent, which needs fewer steps to fire.
func hookSimplifications() []func(*Plan) {
	var disable, raise []func(*Plan)
	for _, k := range hookKinds {
		is := func(e enabledHook) bool { return e.point == k.point }
		disable = append(disable, func(p *Plan) { p.hooks = slices.DeleteFunc(slices.Clone(p.hooks), is) })
		raise = append(raise, func(p *Plan) {
			if i := slices.IndexFunc(p.hooks, is); i >= 0 {
				p.hooks = slices.Clone(p.hooks)
				p.hooks[i].percent = 100
			}
		})
	}
	return append(disable, raise...)
}

// hookPeriod is long enough for the delays of one period to fit within the bounds that the checks allow a healthy cluster.
func (p *Plan) hookPeriod(cost hookCost) time.Duration {
	if cost == costsTicks {
		return p.cluster.callTimeout / 2
	}
	return max(p.promptness(), p.cluster.tick)
}

// hooks decides when the hooks of a run fire.
type hooks struct {
	world   *World
	enabled map[hook.Point]*hookState
	latest  map[event.Replica]firing
	failed  map[site]bool // the sites that failCall has failed
	holds
}

type hookState struct {
	enabledHook
	random engine.Random // a separate stream, so that shrinking can remove other hooks
	recent map[topology.ShardID][]time.Duration
}

type firing struct {
	point hook.Point
	at    time.Duration
}

func newHooks(w *World) *hooks {
	h := &hooks{world: w, enabled: map[hook.Point]*hookState{}, latest: map[event.Replica]firing{}, failed: map[site]bool{}}
	for _, e := range w.plan.hooks {
		h.enabled[e.point] = &hookState{e, w.Jitter("hook " + string(e.point)), map[topology.ShardID][]time.Duration{}}
	}
	h.startHolds()
	return h
}

// of returns the hooks of a replica. The code above the replicas uses those of shard 0.
func (h *hooks) of(r event.Replica) hook.Func {
	if len(h.enabled) == 0 {
		return nil
	}

	return func(point hook.Point) bool {
		s := h.enabled[point]
		if s == nil || !h.fires(s, r) {
			return false
		}

		h.report(r, string(point))
		if len(s.awaits) > 0 {
			h.began.Publish(&hold{awaits: oneOf(s.random, s.awaits...), name: h.checkedQueue(r.Machine)})
		}
		return true
	}
}

// chainPercent is the rate of all hooks for a round trip after another one has fired in the replica, so that rare branches combine.
const chainPercent = 85

func (h *hooks) fires(s *hookState, r event.Replica) bool {
	w := h.world
	if w.faults.stopped || !w.Jitter(string(s.point), int(r.Machine), int(r.Shard)).Chance(h.rate(s, r)) {
		return false
	}

	s.recent[r.Shard] = appendBounded(s.recent[r.Shard], w.Now(), s.most)
	h.latest[r] = firing{s.point, w.Now()}
	w.probe(s.probe())
	return true
}

// rate returns the percentage with which a hook fires now.
func (h *hooks) rate(s *hookState, r event.Replica) int {
	w := h.world
	recent := s.recent[r.Shard]
	last := h.latest[r]
	roundTrip := 2*w.plan.link.Latency + w.plan.disk.latency

	switch {
	case s.point == hook.FullWindow && h.firedWithin(0, s.point, r.Shard): // nothing overtakes those that wait for a window
		return 100
	case len(recent) == s.most && w.Now() < recent[0]+w.plan.hookPeriod(s.cost):
		return 0
	case last.point != s.point && w.Now() <= last.at+roundTrip:
		return max(s.percent, chainPercent)
	}
	return s.percent
}

func (h *hooks) firedWithin(d time.Duration, point hook.Point, shard topology.ShardID) bool {
	s := h.enabled[point]
	return s != nil && len(s.recent[shard]) > 0 && h.world.Now() <= s.recent[shard][len(s.recent[shard])-1]+d
}

func (h *hooks) report(r event.Replica, text string) {
	if h.world.Trace.Writing() {
		h.world.machine(r.Machine).printf("shard %d: hook %s", r.Shard, text)
	}
	h.world.record(Event{Kind: EventHook, Node: r.Machine, Shard: r.Shard, Text: text})
}

// Fault model of failed calls: any call that a background task or an admin command makes to a shard or a node may fail, before or after it
// has taken effect. Most callers retry until their timeout, so that may pass too. Random faults usually fail the first call of a sequence;
// this hook fails each call site at most once in a run, so that the retries of a command reach its later steps.
//
// A failed call is a fault of its node's control plane, which excuses no request.

const failCall = "fail-call"

var errFailedCall = wire.Errorf(wire.ServiceUnavailable, "The service is not available: hook %s.", failCall)

// callFailure describes how a call fails.
type callFailure struct{ executes, timesOut bool }

// failureOfCall decides whether the call that the running task is about to make fails.
func (h *hooks) failureOfCall(p *process) (f callFailure, fails bool) {
	w := h.world
	s := h.enabled[failCall]
	if s == nil || w.plan.faultFree || !h.mayDisturbTask(p) {
		return f, false
	}

	at := h.currentSite(callSiteDepth)
	if at.lines == "" || h.failed[at] || !h.fires(s, p.replica(0)) {
		return f, false
	}

	h.failed[at] = true
	f = callFailure{executes: s.random.Chance(35), timesOut: s.random.Chance(50)}
	text := failCall + ": a call at " + at.lines + " fails"
	if f.executes {
		text += " after its execution"
	}
	if f.timesOut {
		text += ", and its caller times out"
	}

	h.report(p.replica(0), text)
	w.causes.add(cause{what: controlCause, at: p, from: w.Now(), to: w.Now()})
	return f, true
}

// submit hands a call to a replica, or only responds to it. Its task sees an error in both cases.
func (f callFailure) submit(r *replica.Replica, c *replica.Call) {
	done := c.Done
	c.Done = func(replica.Result) { done(replica.Result{Err: errFailedCall}) }
	if f.executes {
		r.Submit(c)
	} else {
		c.Done(replica.Result{})
	}
}

// timeoutKey is the context key of the function that ends the innermost timeout.
type timeoutKey struct{}

// withExpiry lets the hook end a timeout early. Timeouts of up to a second are left alone, because the manual's limits rely on them.
func (h *hooks) withExpiry(ctx context.Context, timeout time.Duration, expire func()) context.Context {
	if h.enabled[failCall] == nil {
		return ctx
	}
	if timeout <= time.Second {
		expire = func() {}
	}
	return context.WithValue(ctx, timeoutKey{}, expire)
}

// end is called with the caller's context when the call has failed.
func (f callFailure) end(ctx context.Context) {
	if !f.timesOut {
		return
	}
	if expire, ok := ctx.Value(timeoutKey{}).(func()); ok {
		expire()
	}
}
