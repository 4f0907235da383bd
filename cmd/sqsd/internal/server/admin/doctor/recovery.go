package doctor

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"sqsd/cmd/internal/text"
	"sqsd/cmd/sqsd/internal/server/datadir"
	"sqsd/node/control/health"
	"sqsd/node/control/recovery"
	"sqsd/node/peers"
	"sqsd/node/topology"
)

// This file has the texts about lost quorums and their recovery that the CLI and the console share.

// The problems that a lost quorum causes.
const (
	InMinority        = "only a minority of the nodes responds, so this node may be cut off from a working cluster"
	RepairWaits       = "repair is waiting"
	NodesUnreachable  = "nodes are unreachable"
	ShardsUnreachable = "shards are unreachable, so their queues are not listed"
	ShardsLeaderless  = "shards have no leader"
	ShardsAwaitImport = "shards were restarted empty and wait for an import, so their queues are unavailable"
)

// quorumAdvice is the advice for all findings about a lost quorum.
const quorumAdvice = "start or reconnect the nodes that are down; if they are permanently lost, run sqsd recover"

// keptData returns a check that finds either the quarantined data that nodes keep, or their other evidence.
func keptData(quarantined bool) func(*Facts) []string {
	return present(health.KeepsData, func(f *Facts, p health.Problem) string {
		return when(strings.HasPrefix(p.Detail, datadir.QuarantineDir) == quarantined, "%s", describe(f, p))
	})
}

// Paragraphs of a recovery plan.
const (
	NothingToRecover  = "There is nothing to recover: every shard has a quorum."
	ControlGroupPlan  = "The control group has lost its quorum, and continues from a survivor. It holds no messages."
	UpgradePlan       = "The upgrade of the data format needs a majority of the nodes, and continues without the lost ones."
	SplitBrainWarning = "Make sure that the lost nodes are really down, and not merely cut off from this node. If they still run, they may " +
		"keep serving these shards, and whatever they acknowledge is lost. If a node can be started again, do that instead: it loses nothing."
	LostDataWarning = "The disks of the lost nodes may hold messages that this recovery loses. Upgrade such a node to this version before " +
		"you start it again: it then keeps its data in set-aside, which older releases may delete."
	QuarantineNote = "Surviving nodes have quarantined data, which may hold messages that the cluster lacks. A recovery keeps that data, " +
		"but does not use it. To save it as a backup for sqsd import, run:"
	ImportNote = "Until then, requests for their queues and topics fail with 503, and so does ListQueues."
)

// MinorityWarning returns the warning for a plan that declares most nodes lost, or "".
func MinorityWarning(p *recovery.Plan) string {
	if !p.Minority || !p.IsNeeded() {
		return ""
	}
	return fmt.Sprintf("This plan declares the MAJORITY of the cluster lost (%d of %d nodes), and keeps only %s. A node that is isolated by "+
		"a network partition sees exactly this, while the others keep serving. A recovery would then split the cluster, and discard what "+
		"they have acknowledged since. Run sqsd members on the machines of %s first: if any of them shows the same cluster ID as this "+
		"node, repair the network instead. A machine that waits to join, or belongs to another cluster, no longer runs the lost node.",
		len(p.Lost), len(p.Lost)+len(p.Survivors), Named("node", p.Survivors), Named("node", p.Lost))
}

// OtherClusterWarning returns the warning for a plan while other clusters run at the addresses of this one, or "".
func OtherClusterWarning(others []peers.OtherCluster) string {
	if len(others) == 0 {
		return ""
	}
	return fmt.Sprintf("Another cluster is running at an address of this one: %s. Its nodes respond, but cannot restore a quorum here, and "+
		"a recovery neither stops them nor merges their messages. Decide which cluster to keep, and back up the other one before you "+
		"empty its nodes: see \"Two clusters\" in docs/troubleshoot/data-loss.md.", nameClusters(others))
}

func nameClusters(others []peers.OtherCluster) string {
	var names []string
	for _, other := range others {
		names = append(names, fmt.Sprintf("cluster %v at %q", other.Cluster, other.Address))
	}
	return strings.Join(names, ", ")
}

// Source says from which replica a shard continues.
func Source(s recovery.ShardPlan) string {
	if s.Survivor == 0 {
		return fmt.Sprintf("Shard %d has no surviving replica, and restarts empty.", s.Shard)
	}
	return fmt.Sprintf("Shard %d continues from node %d (messages: %d, in flight: %d, in transfer: %d).", s.Shard, s.Survivor, s.Messages,
		s.InFlight, s.InTransfer)
}

// Cost says what the recovery of a shard keeps, and lists what it may lose or deliver again.
func Cost(s recovery.ShardPlan) (kept string, risks []string) {
	if s.Survivor == 0 {
		return "Nothing is kept:", []string{"all its queues and messages are lost, unless a backup or quarantined data has them"}
	}

	risks = []string{
		"messages sent or moved here since then may be lost",
		"messages deleted since then may be delivered again",
		"messages in transfer to other shards may arrive twice",
	}
	if s.Added {
		risks = append(risks, "a queue that a split moved here since then is lost with its messages")
	}
	until := time.UnixMilli(int64(s.Until)).UTC().Format("2006-01-02 15:04:05.000 UTC")
	return fmt.Sprintf("Everything until %s is kept. Later requests may be undone:", until), risks
}

// NeedsEmpty reports whether a plan restarts shards empty.
func NeedsEmpty(p *recovery.Plan) bool {
	return slices.ContainsFunc(p.Shards, func(s recovery.ShardPlan) bool { return s.Survivor == 0 })
}

// RecoverCommand returns the command that executes a plan without a prompt.
func RecoverCommand(p *recovery.Plan) string {
	command := "sqsd recover --lost " + List(p.Lost, ",")
	if len(p.Lost) == 0 {
		command += `""`
	}
	if NeedsEmpty(p) {
		command += " --empty"
	}
	return command + " --yes"
}

// ImportCommand returns the command that restores the queues of some shards.
func ImportCommand(shards []topology.ShardID) string {
	return "sqsd import --shard " + List(shards, " --shard ") + " BACKUP"
}

// ExportCommands returns the commands that save the quarantined data of a plan, each to a file of its own.
func ExportCommands(p *recovery.Plan) (commands []string) {
	for i, q := range p.Quarantined {
		commands = append(commands, fmt.Sprintf("sqsd export %s saved-%d.jsonl   # on node %d", text.ShellQuote(q.Path), i+1, q.Node))
	}
	return commands
}

// Named names one or more nodes or shards: "shard 3", or "shards 3, 7".
func Named[ID topology.NodeID | topology.ShardID](noun string, ids []ID) string {
	if len(ids) > 1 {
		noun += "s"
	}
	return noun + " " + List(ids, ", ")
}
