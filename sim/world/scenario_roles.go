package world

import (
	"context"
	"encoding/json"
	"slices"
	"time"

	"sqsd/model"
	"sqsd/model/lists"
	"sqsd/node/access/roles"
	"sqsd/node/queue"
	"sqsd/node/replica"
	"sqsd/sim/internal/engine"
	"sqsd/sim/internal/event"
	"sqsd/wire"
)

// Some runs end with the revocation of a role while one node is bad (G15). That node still knows the old role, so it accepts the role's
// sessions and even starts new ones. None of their requests may take effect, during the fault or while the node catches up.
//
// Blind spots: tokens and signatures are not simulated, so the scenario starts where the front end has verified them.

var roleWorkload = workload{
	end:    func(w *World) { w.runScenario(rolePhase) },
	probes: rarities{probeRoleRevoked: {Default: 40}, probeStaleRole: {Default: 60}},
}

const (
	probeRoleRevoked replica.Probe = "scenario: role revoked beside a bad node"
	probeStaleRole   replica.Probe = "scenario: a bad node passes on the request of a revoked role"
)

const keptSubject, droppedSubject = "system:serviceaccount:shop:api", "system:serviceaccount:shop:batch"

type roleScenario struct {
	world  *World
	random engine.Random
	shard  int
	role   roles.Role
}

func rolePhase(w *World) {
	const scenarioPercent = 15
	r := w.stream("roles")
	if !w.plan.scenarios || !w.plan.hasFailoverPhase() || !r.Chance(scenarioPercent) || !w.operator.isRedundant() {
		return
	}

	shard := r.IntN(w.shards())
	voters := w.having(shard)
	leader := lists.Find(voters, func(p *process) bool { return p.leads(shard) })
	if len(voters) < 3 || leader == nil {
		return
	}

	w.phase("roles")
	s := &roleScenario{world: w, random: r, shard: shard, role: roles.Role{Name: "shop"}}
	s.trust(leader, keptSubject, droppedSubject)
	session := s.mustExchange(leader, droppedSubject)
	s.wantServed(session)

	bad := oneOf(r, leader, oneOf(r, voters...))
	healthy := slices.DeleteFunc(w.cluster(), func(p *process) bool { return p == bad })
	healsAt := w.Now() + 3*w.plan.failover() + 5*time.Second
	w.injectUnscripted(FaultEvent{Kind: oneOf(r, faultIsolate, faultDeaf, faultPause, faultCrash), Node: bad.id, Duration: healsAt - w.Now()})
	w.Until(w.Now()+w.plan.failover(), nil)
	s.trust(oneOf(r, healthy...), keptSubject)
	s.wantDenied(session, max(w.Now(), healsAt)+w.plan.failover())

	w.balancer.awaitReady()
	issuer := oneOf(r, healthy...)
	mustSucceed(issuer, "exchange", refreshUsers) // as the front end does, since a node without replicas learns of no change
	s.wantServed(s.mustExchange(issuer, keptSubject))
	w.probe(probeRoleRevoked)
	w.Until(w.Now()+recoveryTime, nil) // the next scenario needs balanced leaders
}

// trust changes the role's subjects through a node.
func (s *roleScenario) trust(at *process, subjects ...string) {
	s.role.SetTrust(roles.Trust{Issuer: "cluster", Audience: "sqsd", Subjects: subjects}, roles.NewKey(&at.tasks))
	document, _ := json.Marshal(roleDocument{[]*roles.Role{&s.role}}) // cannot fail
	mustSucceed(at, "role set", func(ctx context.Context, at *process) error { return storeUsers(ctx, at, string(document)) })
}

func refreshUsers(ctx context.Context, at *process) error { return asError(at.users.Refresh(ctx)) }

// exchange starts a session at a node, if the role that it knows trusts the subject.
func (s *roleScenario) exchange(p *process, subject string) (_ roles.Credentials, isTrusted bool) {
	if _, known := p.roles(); len(known) > 0 && known[0].Admits(subject) {
		return known[0].Open(wire.Session{Name: "pod", Subject: subject, Ends: p.daemon.Now().Add(time.Hour)}, &p.tasks), true
	}
	return roles.Credentials{}, false
}

func (s *roleScenario) mustExchange(p *process, subject string) roles.Credentials {
	session, isTrusted := s.exchange(p, subject)
	if !isTrusted {
		s.world.timeOutScenario("node %d does not know that the role trusts %s", p.id, subject)
	}
	return session
}

// call sends a read, or a command that changes nothing, through a node. It reports whether the node has accepted the credentials.
func (s *roleScenario) call(p *process, session roles.Credentials, done func(replica.Result)) bool {
	index, _ := p.roles()
	resumed, err := index.Resume(session.AccessKey, session.Token, p.daemon.Now())
	if err != nil || resumed.Secret != session.Secret {
		return false
	}
	by := wire.Caller{Identity: resumed.KeyID}
	p.submitTo(s.shard, oneOf[wire.Request](s.random, &queue.BarrierCommand{Caller: by}, &queue.GetUsersCommand{Caller: by}), done)
	return true
}

func (s *roleScenario) wantServed(session roles.Credentials) {
	w := s.world
	for _, p := range w.having(s.shard) {
		isServed := false
		for deadline := w.Now() + recoveryTime; !isServed; w.Until(w.Now()+time.Second, func() bool { return isServed }) {
			if w.Now() > deadline {
				w.timeOutScenario("node %d does not serve a valid session of a role", p.id)
			}
			if p.open {
				s.call(p, session, func(r replica.Result) { isServed = isServed || r.Err == nil })
			}
		}
	}
}

// wantDenied keeps calling all nodes with the dropped subject's session, and with any new one that they issue.
func (s *roleScenario) wantDenied(session roles.Credentials, until time.Duration) {
	const freshSessionPercent = 50
	w := s.world
	isWatching := true
	defer func() { isWatching = false }()

	w.on.Committed.Subscribe(func(e event.Command) {
		if isWatching && roles.IsKeyID(e.Request.By().Identity) {
			engine.Violate(model.OneBadNode, "", "%v executed a command of a role's session after its revocation", model.Shard(e.Shard))
		}
	})

	for ; w.Now() < until; w.Until(w.Now()+s.random.Spread(2*w.plan.cluster.tick), nil) {
		for _, p := range w.cluster() {
			if !p.open {
				continue
			}
			used := session
			if fresh, isTrusted := s.exchange(p, droppedSubject); isTrusted && s.random.Chance(freshSessionPercent) {
				used = fresh
			}
			isAccepted := s.call(p, used, func(r replica.Result) {
				if r.Err == nil {
					engine.Violate(model.OneBadNode, "", "node %d served a role's session after its revocation", p.id)
				}
			})
			if isAccepted {
				w.probe(probeStaleRole)
			}
		}
	}
}
