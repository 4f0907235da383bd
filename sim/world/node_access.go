package world

import (
	"cmp"
	"encoding/json"
	"net/netip"
	"strings"

	"sqsd/model"
	"sqsd/node/access/roles"
	"sqsd/sim/internal/engine"
	"sqsd/wire"
)

// The requests of a run's clients carry a principal and an address, which must reach the leader through every retry, redirect and fault.
// Those clients are administrators, so that no policy starves a workload. Only in a scenario do policies decide the requests.
//
// Blind spots: requests carry neither in runs that measure their size, which are those with load or limited bandwidth.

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

// roleDocument is the part of the user database that has the roles.
type roleDocument struct {
	Roles []*roles.Role `json:"roles"`
}

// roles returns the roles that a node knows.
func (p *process) roles() (roles.Index, []*roles.Role) {
	var d roleDocument
	_ = json.Unmarshal([]byte(p.users.Latest().Document), &d) // other documents have no roles
	index := roles.Index{}
	for _, r := range d.Roles {
		index.Add(r)
	}
	return index, d.Roles
}

// checkRole denies a request whose role the node knows to be revoked.
func (p *process) checkRole(req wire.Request) (err *wire.Error) {
	if identity := req.By().Identity; roles.IsKeyID(identity) {
		index, _ := p.roles()
		_, err = index.Resolve(identity)
	}
	return err
}
