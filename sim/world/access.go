package world

import (
	"cmp"
	"net/netip"
	"strings"

	"sqsd/model"
	"sqsd/sim/internal/engine"
	"sqsd/sim/internal/timed"
	"sqsd/wire"
)

// The requests of a run's clients carry a principal and an address, which must reach the leader through every retry, redirect and fault.
// Those clients are administrators, so that no policy starves a workload. In the trial of access, policies decide the requests.
//
// Blind spots: requests carry neither in runs that measure their size, which are those with load or limited bandwidth.

var accessWorkload = workload{
	stream: "access",
	draw: func(p *Plan, r engine.Random) {
		if p.Profile.hasTrials() {
			p.accessRounds = r.Between(5, 15)
		}
	},
	end:    accessPhase,
	probes: rarities{timed.ProbeAllowed: {Default: 2}, timed.ProbeDenied: {Default: 2}},
}

func accessPhase(w *World) {
	if w.plan.accessRounds > 0 {
		timed.Trial{Seed: w.plan.environment(), Trace: w.Trace, Probe: w.probe}.CheckAccess(w.plan.accessRounds)
	}
}

// accessOf returns what a node's front end knows about the holder of an access key, or nil.
func (p *Plan) accessOf(key string) *wire.Access {
	isClient := strings.HasPrefix(key, clientPrefix) || strings.HasPrefix(key, keyPrefix)
	if !isClient || p.hasLoad() || p.link.Bandwidth > 0 || p.link.Narrow > 0 {
		return nil
	}

	r := engine.NewRandom(p.environment(), "access of "+key)
	host := byte(r.IntN(256))
	return &wire.Access{
		Principal: "arn:aws:iam::" + account + ":user/" + key, Secure: r.Chance(50), Allowed: r.Chance(50),
		Address: oneOf(r, netip.AddrFrom4([4]byte{10, 3: host}), netip.AddrFrom16([16]byte{0xfd, 15: host})),
	}
}

// authorize implements the node's Config.Authorize.
func (p *process) authorize(req wire.Request, _ string) *wire.Error {
	_, listsSources := req.(*wire.ListDeadLetterSourceQueuesRequest)
	if req.Resource().Name != "" && !listsSources { // the front end authorizes listings
		p.checkCaller(req)
	}
	return cmp.Or(p.checkKey(req), p.checkRole(req))
}

func (p *process) checkCaller(req wire.Request) {
	got, want := req.By().Access, p.world.plan.accessOf(req.By().Identity)
	isIntact := got != nil && want != nil && *got == *want
	if want != nil && !isIntact {
		engine.Violate(model.Linearizable, req.Resource().Key(), "node %d authorizes %s for another caller than its client: %v", p.id,
			req.Action(), model.Compare("Access", got, want))
	}
}
