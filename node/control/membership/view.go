package membership

import (
	"context"

	"sqsd/node/control/controller"
	"sqsd/node/control/survey"
	"sqsd/node/host"
	"sqsd/node/replica"
	"sqsd/node/topology"
)

// A survey's request is a look. It also distributes the node registry: each side adopts the newer one.

// Collector returns the node's collector of surveys.
func (r *Reconciler) Collector(depth survey.Depth) survey.Collector {
	return survey.Collector{Runtime: r.rt, Local: r.local, Query: func(ctx context.Context, id topology.NodeID) *survey.Report {
		report := r.query(ctx, id, depth)
		r.mu.Lock()
		defer r.mu.Unlock()
		if ctx.Err() == nil { // else the silence is the caller's
			r.reports[id] = report
		}
		return report
	}}
}

func (r *Reconciler) survey(ctx context.Context) *survey.View {
	return r.Collector(survey.Brief).Collect(ctx, nil)
}

// collectView returns the controller's input, for the groups that all responders have been told of.
func (r *Reconciler) collectView(ctx context.Context) *controller.ClusterView {
	shards := r.shards()
	hasControl := r.resolve(home) == topology.ControlShard
	return r.survey(ctx).Placement(shards, hasControl)
}

// LatestView returns the latest reports of the connected peers, without waiting. [Reconciler.Gossip] keeps them recent while they matter.
func (r *Reconciler) LatestView() *survey.View {
	l := r.local()
	reports := map[topology.NodeID]*survey.Report{}
	r.mu.Lock()
	for _, id := range l.Reached {
		if latest := r.reports[id]; latest != nil && id != l.Self {
			reports[id] = new(*latest)
			reports[id].Shards = nil // sorting them into groups would slow down every readiness check
		}
	}
	r.mu.Unlock()
	return survey.NewView(l, reports, nil)
}

// ExpectedNodes implements replica.Config.ExpectedNodes. It does not wait for the lock, which is held while a replica opens.
func (r *Reconciler) ExpectedNodes() []topology.NodeID {
	return r.localWith(r.registry.Load()).Expected()
}

// localWith returns the part of this node's knowledge that decides which nodes count.
func (r *Reconciler) localWith(rec *controller.Registry) survey.Local {
	return survey.Local{
		Self: r.cfg.Self, InitialShards: r.cfg.Shards, Registry: rec, Known: r.cfg.Network.Known(), Missing: r.cfg.Missing(),
		Reached: r.reached().IDs(), Fenced: r.cfg.Lost(),
	}
}

func (r *Reconciler) local() survey.Local {
	l := r.localWith(r.known())
	l.JustStarted = r.rt.Elapsed() < r.started+survey.DownAfter
	l.Recent = survey.Filter(l.Known.IDs(), func(id topology.NodeID) bool { return r.Downtime(id) < survey.DownAfter })
	return l
}

// query returns a node's report, or nil if it does not respond. For a detailed survey, a late look leaves some time to request the parts:
// those requests also reach a node whose frames wait behind an overload, or that is not admitted yet.
func (r *Reconciler) query(ctx context.Context, id topology.NodeID, depth survey.Depth) *survey.Report {
	ctx, cancel := r.rt.WithTimeout(ctx, survey.Timeout*3/2, nil)
	defer cancel()
	looking, cancelLook := r.rt.WithTimeout(ctx, survey.Timeout, nil)
	defer cancelLook()

	q := request{Desired: look, Depth: depth}
	if rec := r.known(); rec.Version > 0 {
		q.Record = rec
	}
	a := r.ask(looking, id, q)
	r.hear(a.Record)

	if a.Shards == nil && id != r.cfg.Self && depth == survey.Detailed {
		r.cfg.Parts.Complete(ctx, id, depth, &a.Report)
	}

	if a.timedOut && len(a.Details) == 0 {
		return nil
	}
	a.Decode(depth)
	return &a.Report
}

// lookHere responds with this node's report. all are the local replicas.
func (r *Reconciler) lookHere(ctx context.Context, q request, all []replica.Status) response {
	r.hear(q.Record)
	a := response{State: done, Report: survey.Report{
		Self:    &controller.Self{Address: r.cfg.Address, Zone: r.cfg.Zone, Replicas: r.cfg.ReplicationFactor},
		Reaches: r.reached().IDs(), Format: r.cfg.Format, LowDisk: r.cfg.LowDisk != nil && r.cfg.LowDisk(),
		Unready: r.cfg.Ready != nil && r.cfg.Ready(all) != nil,
	}}

	for _, s := range all {
		if s.Shard == topology.ControlShard && host.IsMember(s) {
			a.Control = new(controller.ShardViewOf(s, 0, r.cfg.Self))
		} else if s.Leading {
			a.Leads = append(a.Leads, s.Shard)
		}
	}

	r.cfg.Parts.Complete(ctx, r.cfg.Self, q.Depth, &a.Report) // for its details, the node reads the latest registry from its replicas
	if rec := r.known(); rec.Version > 0 && (q.Record == nil || rec.Supersedes(q.Record)) {
		a.Record = rec
	}
	return a
}
