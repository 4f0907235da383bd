package world

import (
	"cmp"
	"context"
	"fmt"
	"reflect"
	"slices"
	"strings"
	"time"

	"sqsd/model"
	"sqsd/node/daemon"
	"sqsd/node/replica"
	nodesettings "sqsd/node/settings"
	"sqsd/node/topology"
	"sqsd/sim/internal/engine"
	"sqsd/sim/internal/event"
	"sqsd/wire"
)

// Fault model of settings: one node restarts with wrong flags or files, and again with the right ones after a while. It is the same node
// throughout a run, and any other fault may coincide. No result may change, and only a node without the encryption key may reject requests.
// The fault needs a correctly configured peer: the settings of a cluster's only node are the cluster's.
//
// Blind spots: the node keeps its zone and --shards, and only --leader-zone changes on all nodes. No new cluster is tied only on settings
// that do not affect safety. Keys and profiles are only names, except in workload_credentials.go.

const (
	otherAccount = "111111111111"
	otherRegion  = "eu-west-1"
)

// settingsFaults is the state of this fault model.
type settingsFaults struct {
	misconfigured   *process // the one node that may run with other settings; nil until it first does
	firstVote       firstVote
	edit            credentialsEdit
	zones           leaderZones
	loweredReplicas int // the --replicas of all nodes after a scale-in, or 0
}

// mistakes is a set of wrong settings.
type mistakes int

const (
	wrongRegion mistakes = 1 << iota
	wrongAccount
	wrongAccess
	wrongWindows
	wrongSizeLimit
	wrongReplaceAfter // and --leader-zone
	wrongReplicas
	wrongFrontEnd // the credentials and the endpoint's switches
	extraKeys     // it would encrypt with a key that no other node has
	noKeys
	allMistakes = 1<<iota - 1
	// unsafeMistakes are those on which a new cluster waits for a majority.
	unsafeMistakes = allMistakes &^ (wrongWindows | wrongReplaceAfter | wrongReplicas)
)

var (
	faultOtherRegion   = misconfiguration("other region", "another --region", wrongRegion)
	faultOtherAccount  = misconfiguration("other account", "another --account", wrongAccount)
	faultOtherSettings = misconfiguration("other settings", "other flags and files", 0)
)

// misconfiguration returns a fault kind that restarts a node with wrong settings. If fixed is 0, each event has its own set of mistakes, in
// Count. The fault needs several nodes (betweenNodes), and may make its victim unreachable (disconnects).
func misconfiguration(name, what string, fixed mistakes) *faultKind {
	fields := []string{"for"}
	if fixed == 0 {
		fields = append(fields, "count")
	}

	return &faultKind{
		name: name, about: "the node restarts with " + what,
		fields: fields, betweenNodes: true, disconnects: true,
		draw: func(f *faults, e *FaultEvent) {
			e.Duration *= 3
			if f.world.settings.misconfigured != nil {
				e.Node = f.world.settings.misconfigured.id
			}
			if fixed == 0 {
				e.Count = f.random.Between(1, allMistakes)
				e.Count = oneOf(f.random, e.Count, int(allMistakes&^noKeys))
			}
			const lastingPercent = 75
			if f.random.Chance(lastingPercent) { // most mistakes matter only once the node leads again
				e.Duration = f.world.plan.Chaos
			}
		},
		subscribe: func(f *faults, on *events) {
			on.Healed.Subscribe(func(machine topology.NodeID) { f.correctSettings(f.world.machine(machine)) })
			on.injected.Subscribe(func(FaultEvent) { f.correctIfAlone() })
			on.MembersChanged.Subscribe(func(event.Members) { f.correctIfAlone() })
		},
		inject: func(f *faults, e FaultEvent) {
			p := f.victim(e)
			if cmp.Or(f.world.settings.misconfigured, p) != p || p.hasMistake(allMistakes) || !p.inCluster() || !p.canBeOutvoted() {
				return
			}

			f.happens(e)
			f.world.settings.misconfigured = p
			p.settings.mistakes = fixed | mistakes(e.Count)
			if !f.world.settings.firstVote.isOver && !p.hasMistake(unsafeMistakes) {
				p.settings.mistakes |= wrongSizeLimit // otherwise each node may run with its own values, and the model has only one set
			}

			p.crashFor(0, "restarts with "+what)
			f.at(f.world.Now()+e.Duration, func() { f.correctSettings(p) })
		},
	}
}

// canBeOutvoted reports whether the cluster can detect that a node is wrong: it has run before and has another member, or it is about to be
// bootstrapped with two others.
func (p *process) canBeOutvoted() bool {
	w := p.world
	survives := func(q *process) bool { return q != p && !slices.Contains(w.disaster.ids, q.metadata.Node) }
	if w.seen.Leaders.Elections == 0 {
		return w.plan.cluster.nodes >= 3 && slices.ContainsFunc(w.processes[:w.plan.cluster.nodes], survives)
	}
	return slices.ContainsFunc(w.cluster(), func(q *process) bool { return survives(q) && slices.Contains(w.voters(), q.metadata.Node) })
}

// correctIfAlone corrects a node before a removal or a recovery makes it the whole cluster.
func (f *faults) correctIfAlone() {
	if p := f.world.settings.misconfigured; p != nil && p.settings.mistakes != 0 && !p.canBeOutvoted() {
		f.world.After(0, func() { f.correctSettings(p) })
	}
}

// correctSettings restarts a misconfigured node with the cluster's settings.
func (f *faults) correctSettings(p *process) {
	if p.settings.mistakes == 0 {
		return
	}
	p.settings.mistakes = 0
	if p.alive {
		p.crashFor(0, "restarts with the right settings")
	}
}

// isRejectedJoin reports whether the cluster has rejected a join, and named a setting that is indeed wrong.
func (p *process) isRejectedJoin(err error) bool {
	return (p.hasMistake(wrongRegion) && strings.Contains(err.Error(), "the cluster has --region "+region)) ||
		(p.hasMistake(wrongAccount) && strings.Contains(err.Error(), "the cluster has --account "+account))
}

func (p *process) hasMistake(m mistakes) bool { return p.settings.mistakes&m != 0 }

// checkOutvotedIsReady checks that no different setting but a missing key keeps a node unready. A rollout could never change that setting.
func checkOutvotedIsReady(e readiness) {
	p := e.machine
	if e.err == nil || !p.open || !p.hasMistake(allMistakes) || p.hasMistake(noKeys) || !p.daemon.Settings.View().Confirmed {
		return
	}
	engine.NoError(p.daemon.Settings.Ready(), model.Live, "node %d blocks a rollout of its new settings", p.id)
}

// rightSettings returns the right settings. The simulator has no files, so keys and profiles are only names.
func (p *Plan) rightSettings() nodesettings.Settings {
	c := &p.cluster
	s := nodesettings.Settings{
		Account: account, Region: region, Access: nodesettings.Unsigned, MaxQueueBytes: p.defaultSizeLimit(), ReplaceAfter: time.Hour,
		DeletedQueueWindow: time.Duration(c.limits.DeletedQueueWindow) * time.Millisecond,
		PurgeWindow:        time.Duration(c.limits.PurgeWindow) * time.Millisecond,
		Profiles:           []string{"shop"}, Keys: []string{"a", "b"}, ActiveKey: "a", DedupKey: "a",
	}
	if c.enforces {
		s.Access = nodesettings.Enforced
	}
	if c.placement.replaceAfter > 0 {
		s.ReplaceAfter = c.placement.replaceAfter
	}
	return s
}

// ownSettings returns the settings from a node's own flags and files.
func (p *process) ownSettings() nodesettings.Settings {
	s := p.world.plan.rightSettings()
	p.settings.files.addTo(&s)
	s.LeaderZones = p.world.settings.zones.flagOf(p)

	if p.hasMistake(wrongRegion) {
		s.Region = otherRegion
	}
	if p.hasMistake(wrongAccount) {
		s.Account = otherAccount
	}
	if p.hasMistake(wrongAccess) {
		s.Access = nodesettings.Unsigned + nodesettings.Enforced - s.Access
	}
	if p.hasMistake(wrongWindows) {
		s.DeletedQueueWindow += time.Hour
		s.PurgeWindow += time.Hour
	}
	if p.hasMistake(wrongSizeLimit) {
		s.MaxQueueBytes = 1
	}
	if p.hasMistake(wrongReplaceAfter) {
		s.ReplaceAfter = 0
		s.LeaderZones = []string{"c"}
	}
	if p.hasMistake(wrongFrontEnd) {
		s.Profiles = []string{"revoked", "shop"}
		s.TrustForwarded = true
		s.AutoCreateQueues = true
	}
	if p.hasMistake(extraKeys) {
		s.Keys = []string{"a", "b", "c", "d"}
		s.ActiveKey = "c"
	}
	if p.hasMistake(noKeys) {
		s.Keys = nil
		s.ActiveKey = nodesettings.NoKey
		s.DedupKey = ""
	}
	return s
}

// ownReplicas returns a node's --replicas. On more than three nodes without the flag, setting it on one starts a scale-out.
func (p *process) ownReplicas() int {
	c := &p.world.plan.cluster
	if p.hasMistake(wrongReplicas) && (c.placement.replicas > 0 || c.nodes+c.spares <= 3) {
		return 1
	}
	return p.world.replicationFactor()
}

// replicationFactor returns the --replicas that the operator wants, or 0.
func (w *World) replicationFactor() int {
	return cmp.Or(w.settings.loweredReplicas, w.plan.cluster.placement.replicas)
}

// loadSettings reads a node's flags and files.
func (p *process) loadSettings(own *nodesettings.Local) {
	s := p.ownSettings()
	own.SetProfiles(p.world.settings.edit.fileOf(p))
	s.Profiles = slices.Sorted(slices.Values(slices.Concat(s.Profiles, own.Profiles)))
	own.Settings = s
}

// configure passes a node's settings to its daemon and replicas.
func (p *process) configure(d *daemon.Daemon, replica *replica.Config) {
	s := p.ownSettings()
	d.Settings.Configure(p.loadSettings)
	replica.MaxQueueBytes = s.MaxQueueBytes
	replica.AuthorizeCopy = d.Settings.AllowsCopy
	replica.Limits.DeletedQueueWindow = s.DeletedQueueWindow.Milliseconds()
	replica.Limits.PurgeWindow = s.PurgeWindow.Milliseconds()
}

// admit lets a node admit a request, and checks the settings with which its front end would authorize and encrypt it.
func (p *process) admit(ctx context.Context, req wire.Request) *wire.Error {
	if err := p.daemon.AwaitConfirmed(ctx); err != nil {
		return err
	}
	p.checkAccessTime()
	if err := p.world.settings.edit.authorize(ctx, p); err != nil {
		return err
	}

	if err := p.daemon.Settings.Admit(ctx, req); err != nil || p.world.settings.misconfigured == nil {
		return err
	}

	got := p.daemon.Settings.View()
	want := p.world.plan.rightSettings()
	name := req.Resource().Key()
	want.LeaderZones = p.world.settings.zones.agreed
	registry := p.daemon.Members.Registry()
	_, receives := req.(*wire.ReceiveMessageRequest)

	switch {
	case !reflect.DeepEqual(withoutEditedProfiles(got.Settings), want):
		engine.Violate(model.OneBadNode, name, "node %d serves with the settings %s, want %s", p.id, fmt.Sprint(got.Settings), fmt.Sprint(want))
	case got.Policies.ARN(wire.Queue("q")) != arnOf("q"):
		engine.Violate(model.OneBadNode, name, "node %d evaluates policies for ARNs such as %s", p.id, got.Policies.ARN(wire.Queue("q")))
	case got.EntryAccess() < want.Access:
		engine.Violate(model.OneBadNode, name, "node %d serves with --access %v, want %v", p.id, got.EntryAccess(), want.Access)
	case p.hasMistake(noKeys) && (receives || wire.IsSend(req)):
		engine.Violate(model.OneBadNode, name, "node %d serves %s without the encryption key", p.id, req.Action())
	case p.world.plan.cluster.placement.replicas == 0 && registry.ActiveNodes() > 1 && registry.ReplicationFactor() == 1:
		engine.Violate(model.OneBadNode, name, "one node's --replicas has lowered the replication factor to 1")
	case p.hasMistake(allMistakes&^wrongReplicas) && len(got.Mismatches()) == 0:
		engine.Violate(model.OneBadNode, name, "node %d does not report its wrong settings", p.id)
	}
	return nil
}

// voteTime is how long connected nodes may take to agree on their first settings, including the time to reconnect.
const voteTime = 2 * time.Second

// firstVote tracks whether the faults have let a new cluster agree on its settings.
type firstVote struct {
	hinderedAt time.Duration // when no correctly configured majority was last connected
	isOver     bool
}

func (v *firstVote) update(w *World) {
	if v.isOver {
		return
	}

	all := w.cluster()
	right := slices.DeleteFunc(slices.Clone(all), func(p *process) bool {
		return !p.open || !p.admitted || p.paused || p.control.until() > w.Now() || p.hasMistake(unsafeMistakes)
	})
	reachesMajority := func(p *process) bool {
		isCut := func(q *process) bool { return q != p && !w.network.connects(p, q) }
		return len(slices.DeleteFunc(slices.Clone(right), isCut)) > len(all)/2
	}

	if !slices.ContainsFunc(right, reachesMajority) {
		v.hinderedAt = w.Now()
	}
	v.isOver = w.Now() > v.hinderedAt+voteTime
}

// mayBeTied reports whether a wrong node may keep the cluster from its first agreement.
func (v *firstVote) mayBeTied(w *World) bool {
	wrong := w.settings.misconfigured
	return !v.isOver && wrong != nil && wrong.hasMistake(unsafeMistakes)
}

// editedFiles is what an operator has added to a node's files.
type editedFiles struct {
	profiles  []string // each is an access key, a colon and a hash
	queueFile string
	access    nodesettings.Access
}

func (f editedFiles) addTo(s *nodesettings.Settings) {
	s.Profiles = slices.Sorted(slices.Values(slices.Concat(s.Profiles, f.profiles)))
	s.QueueFile = f.queueFile
	s.Access = cmp.Or(f.access, s.Access)
}
