package console

import (
	"net/http"
	"slices"

	"sqsd/cmd/sqsd/internal/server/admin"
	"sqsd/cmd/sqsd/internal/server/admin/doctor"
	"sqsd/node/control/recovery"
	"sqsd/node/replica"
	"sqsd/node/topology"
)

// outageProblems are the findings that an outage summary or a recovery plan replaces.
var outageProblems = []string{doctor.NodesUnreachable, doctor.ShardsUnreachable, doctor.ShardsLeaderless}

// maxOutageQueues limits the queues that an outage summary names.
const maxOutageQueues = 20

// outage summarizes the loss of a quorum on the overview.
type outage struct {
	Shards, Unlisted []topology.ShardID // without a quorum; those of them without a reachable replica
	AllShards        int
	Nodes            []nodeRow // the nodes that are down
	Queues           []string  // the first of the unavailable queues
	MoreQueues       int
}

// outage returns nil if all shards have a quorum. queues are those that the caller may see.
func (v *visit) outage(now *admin.Status, queues []replica.QueueStatus) *outage {
	o := &outage{Shards: now.WithoutQuorum(), Unlisted: now.Unknown, AllShards: now.Shards}
	for _, n := range now.Nodes {
		if n.Report == nil {
			o.Nodes = append(o.Nodes, nodeRow{NodeStatus: n, Address: v.cfg.Peers.Known()[n.ID]})
		}
	}
	if len(o.Shards) == 0 || len(o.Nodes) == 0 {
		return nil
	}

	for i := range queues {
		switch {
		case !slices.Contains(o.Shards, queues[i].Shard):
		case len(o.Queues) < maxOutageQueues:
			o.Queues = append(o.Queues, queues[i].Name)
		default:
			o.MoreQueues++
		}
	}
	return o
}

// recoveryPage shows the plan of "sqsd recover".
type recoveryPage struct {
	*admin.RecoveryPlan
	Steps                                                       []recoveryStep
	Command                                                     string
	Nothing, ControlGroupPlan, UpgradePlan, Warning, ImportNote string
	LostDataWarning, QuarantineNote                             string
	MinorityWarning, OtherClusterWarning                        string
	ExportCommands                                              []string
}

// recoveryStep is the plan for one shard.
type recoveryStep struct {
	Source, Kept          string
	Queues, Topics, Risks []string
}

// showRecovery does not require the rights of an administrator, because those cannot be confirmed while shard 0 lacks a quorum.
func showRecovery(v *visit) page {
	plan, err := v.cfg.PlanRecovery(v.Request)
	if err != nil {
		return failed(http.StatusServiceUnavailable, "No recovery can be planned: "+err.Error()+".")
	}

	r := &recoveryPage{
		RecoveryPlan: plan, Command: doctor.RecoverCommand(&plan.Plan), Nothing: doctor.NothingToRecover,
		ControlGroupPlan: doctor.ControlGroupPlan, UpgradePlan: doctor.UpgradePlan,
		Warning: doctor.SplitBrainWarning, ImportNote: doctor.ImportNote,
		MinorityWarning: doctor.MinorityWarning(&plan.Plan), OtherClusterWarning: doctor.OtherClusterWarning(plan.OtherClusters),
		LostDataWarning: doctor.LostDataWarning, QuarantineNote: doctor.QuarantineNote, ExportCommands: doctor.ExportCommands(&plan.Plan),
	}

	all, _ := v.watch.queues.get(v.Context())
	for _, s := range plan.Shards {
		r.Steps = append(r.Steps, v.recoveryStep(s, all))
	}

	p := page{template: "recovery", title: "Recovery plan", data: r, covers: []string{doctor.ShardsAwaitImport}}
	if plan.IsNeeded() {
		p.covers = slices.Concat(p.covers, outageProblems, []string{doctor.InMinority, doctor.RepairWaits})
	}
	return p
}

// recoveryStep describes the plan for a shard, with the queues that the caller may see.
func (v *visit) recoveryStep(s recovery.ShardPlan, all []replica.QueueStatus) recoveryStep {
	step := recoveryStep{Source: doctor.Source(s)}
	step.Kept, step.Risks = doctor.Cost(s)
	if v.caller.Owns() {
		step.Topics = s.Topics
	}
	for _, name := range s.Queues {
		if i, found := admin.FindQueue(all, name); v.caller.Owns() || (found && v.maySee(&all[i])) {
			step.Queues = append(step.Queues, name)
		}
	}
	return step
}
