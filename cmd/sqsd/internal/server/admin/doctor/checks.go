package doctor

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/dustin/go-humanize"
	"github.com/dustin/go-humanize/english"

	"sqsd/cmd/sqsd/internal/certs"
	"sqsd/cmd/sqsd/internal/copies"
	"sqsd/cmd/sqsd/internal/server/admin"
	"sqsd/cmd/sqsd/internal/server/api/limit"
	"sqsd/cmd/sqsd/internal/server/encrypt"
	"sqsd/node/codec"
	"sqsd/node/control/health"
)

// check detects one kind of problem.
type check struct {
	problem string
	advice  string // what to do about it
	now     bool   // the problem affects service now
	find    func(f *Facts) []string
}

const (
	// maxSkew is the largest offset at which any two clocks agree, and goodSkew the largest that is expected with NTP.
	maxSkew, goodSkew = 5 * time.Second, 100 * time.Millisecond
	// maxLead is how far queue time may be ahead of the clocks, for example after NTP has stepped them back.
	maxLead = time.Minute
	// slowSync is the log sync latency at which clients notice a slowdown.
	slowSync = 100 * time.Millisecond
	// renewal is how long before its expiry a certificate should be renewed.
	renewal = 30 * 24 * time.Hour
	// recentOverload is how long an overload is reported after it has ended.
	recentOverload = 10 * time.Minute
	// recentDecryptFailure is how long a failure to decrypt a message is reported.
	recentDecryptFailure = 10 * time.Minute
	// recentLogDrop is how long dropped log lines are reported.
	recentLogDrop = 10 * time.Minute
	// longWait is the message age above which a queue is checked for active consumers.
	longWait = 10 * time.Minute
)

// checks are ordered by priority: a problem may be the cause of those after it.
var checks = slices.Concat([]check{
	{admin.WaitsToJoin, admin.JoinAdvice, true, func(f *Facts) []string {
		if wait, ok := errors.AsType[admin.JoinWait](f.Err); ok {
			return []string{wait.Why}
		}
		return nil
	}},
	{"cluster status is unavailable", "check the node and its log, or query another node", true, func(f *Facts) []string {
		if _, joining := errors.AsType[admin.JoinWait](f.Err); f.Err == nil || joining {
			return nil
		}
		return []string{f.Err.Error()}
	}},
	{"this node has been removed from the cluster", "stop it, and query another node", true,
		func(f *Facts) []string {
			if f.Removed == 0 {
				return nil
			}
			return []string{fmt.Sprintf("node %d", f.Node)}
		}},
	{"another cluster is running at an address of this one, so clients may see two sets of queues",
		"back up the unwanted cluster, stop all its nodes and restart them on empty data directories, or correct --peers and --join: " +
			"see \"Two clusters\" in docs/troubleshoot/data-loss.md", true,
		nodes(func(r *admin.Report) string { return nameClusters(r.OtherClusters) })},
	{"a certificate has expired, so peers and clients reject it", certs.RenewalAdvice, true, func(f *Facts) (found []string) {
		for _, n := range f.Nodes {
			end := n.CertificateExpired
			if n.Report != nil {
				end = n.Report.CertificateExpires
			}
			if !end.IsZero() && time.Now().After(end) {
				found = append(found, fmt.Sprintf("node %d: %s", n.ID, end.Format(time.DateTime)))
			}
		}
		return found
	}},
	{"a node's disk is stalled, so the node cannot store messages",
		"check its volume and kernel log; if the disk does not recover, stop the node, and repair or replace the disk", true,
		problems(health.DiskStalled)},
	{"the new cluster waits, because no majority of its nodes has the same settings",
		"restart the nodes with the same values, or start the remaining ones: see \"Cluster-wide settings\" in docs/reference/settings.md", true,
		problems(health.TiedSettings)},
	{InMinority, "run sqsd status on the other machines before you change anything", true, problems(health.Minority)},
	{"some nodes are too old for a rolling upgrade",
		"remove their --max-format; if they run an older release, stop all nodes, and start them with this version", true, tooOld},
	{"shards wait for the upgrade of their data format",
		"start a majority of the nodes with this version; if half of the nodes or more are permanently lost, run sqsd recover", true,
		reported(health.AwaitsUpgrade, func(r *admin.Report) string {
			return when(len(r.Tied) == 0, "%s", NameGroups(r.AwaitUpgrade)) // the first upgrade of a new cluster waits for its settings
		})},
	{NodesUnreachable, "restart them, or replace lost nodes once the shards have a quorum; " +
		"sqsd members remove drops a node that is already replaced", true, unreachable},
	{"shards wait because the clocks of the reachable nodes disagree", "correct the wrong clock, or start a node that is down", true,
		nodes(func(r *admin.Report) string {
			return when(r.ClockDispute > 0, "by %v", time.Duration(r.ClockDispute)*time.Second)
		})},
	{"a node cannot confirm the time", "correct the wrong clock, or start a node that is down", true,
		reported(health.AwaitsTime, func(r *admin.Report) string { return when(r.AwaitsTime && r.ClockDispute == 0, "it rejects requests") })},
	{"a node withholds access that may be revoked",
		"start or reconnect nodes until it reaches half of them; until then, messages from topics can wait too", true,
		reported(health.AwaitsRevocations, func(r *admin.Report) string {
			return when(r.AwaitsRevocations, "it may have missed a change of --credentials or --access")
		})},
	{"nodes cannot reach each other", "check the network and the firewalls between them", true, problems(health.Disconnected)},
	{"a recovery is not complete", "if sqsd recover is no longer running, run it again", true, problems(health.Recovering)},
	{ShardsUnreachable, quorumAdvice, true, shardsWith(health.NoReplica)},
	{ShardsAwaitImport,
		"restore them with sqsd import --shard N BACKUP, or continue without their queues with sqsd recover --no-backup", true,
		shardsWith(health.AwaitsImport)},
	{ShardsLeaderless, quorumAdvice, true, shardsWith(health.NoQuorum)},
	{"shards cannot store writes, because their quorum needs these nodes", "fix the problems above, and stop no other node until then", true,
		problems(health.Blocked)},
	{"shards are electing a leader", "they have a quorum, so wait a few seconds; if it persists, check the logs and clocks of their nodes",
		true, problems(health.Electing)},
	{"queues are unavailable because their shard cannot serve", returnAdvice,
		true, queues(func(f *Facts, q *admin.Queue) string {
			return when(f.cannotServe(q.Shard), "shard %d", q.Shard)
		})},
	{"topics are unavailable because their shard cannot serve", returnAdvice, true, unavailableTopics},
	{"the control group has no leader, so shards are not repaired and nodes cannot join or leave",
		quorumAdvice, true, controlGroupWith(health.NoQuorum, health.NoReplica)},
	{"sends are rejected because too many nodes are low on disk space", freeSpaceAdvice, true, func(f *Facts) []string {
		if len(f.LowDisk) == 0 {
			return nil
		}
		return lowDisk(f)
	}},
	{"a node is low on disk space, so other nodes have taken over its work", freeSpaceAdvice, true, func(f *Facts) []string {
		if len(f.LowDisk) > 0 {
			return nil
		}
		return lowDisk(f)
	}},
	{"a node's clock is far from the others", "check NTP on all nodes: a restart can stop shards if two clocks are over 10 s apart", true,
		nodes(func(r *admin.Report) string { return when(skew(r) > maxSkew, "%+.3f s", r.ClockAhead) })},
	{"a node stalls or is much slower than its peers, so it avoids leadership",
		"repair or replace it, and send clients to other nodes: see \"Slow nodes\" in docs/operate/monitoring.md", true, slowNodes},
	{"stored messages need an encryption key that is missing", encrypt.RestoreAdvice, true, missingKeys},
	{"a node lacks the cluster's encryption key, so it rejects sends and receives", "give it the --encryption-keys file of its peers", true,
		problems(health.LacksKey)},
	{"a node has not reported its replicas", "it may be overloaded, or wait for its disk: try again, and check its load and log", true,
		problems(health.Unverified)},
	{"no majority of the clocks has confirmed a node's time", "start the nodes that are down, and correct the wrong clocks", false,
		nodes(func(r *admin.Report) string { return when(r.MinorityTime, "messages can expire late") })},
	{"expiry is on hold, and overdue messages are deleted when the hold ends",
		"check the clock; then consume, undelete or back them up, or raise their retention: --hold-expiry gives more time", false, heldExpiry},
	{"receives have recently failed to decrypt messages",
		"add the missing key to the --encryption-keys file on all nodes; if it is lost, or the messages are corrupt, " +
			"delete them: see \"Missing keys\" in docs/operate/encryption.md", false, undecryptable},
	{"shards are under-replicated",
		"wait for the repair if all nodes are up, or else start or replace the missing ones; check with sqsd safe-to-stop before you stop any",
		false, shardsWith(health.UnderReplicated)},
	{"the cluster has too few nodes for its replicas", "add nodes with sqsd --join, and stop none until they have their replicas", false,
		problems(health.TooFewNodes)},
	{"the control group is under-replicated",
		"wait for the repair if all nodes are up, or else start, replace or remove the missing ones",
		false, controlGroupWith(health.UnderReplicated)},
	repairWaits(health.ForQuorum, "it cannot continue without a quorum: "+quorumAdvice),
	repairWaits(health.ForRegistry, "start the nodes that are down, so that the cluster can create its node registry"),
	repairWaits(health.ForSpareNode, "start the nodes that are down, or add a node with sqsd --join"),
	repairWaits(health.ForGracePeriod, "start the node, or wait; if it is permanently lost, sqsd members remove replaces it now"),
	repairWaits(health.ForTarget, "start the node that receives the copy; if it is permanently lost, run sqsd members remove"),
	repairWaits(health.ForDiskSpace, freeSpaceAdvice),
	repairWaits(health.ForProgress, "it continues automatically: sqsd members shows the progress"),
	repairWaits(health.ForDetection, "if it persists, check the network and the load of the nodes that do not respond to this one"),
	{"voters are catching up, and do not count toward a quorum yet",
		"wait, free any disk space that they need, and check with sqsd safe-to-stop before you stop another node",
		true, catchingUp},
	{"replicas have not caught up with their leaders", "if it persists, check the disks, network and logs of these nodes", false,
		lagging},
	{"a node is joining", "wait until it is ready; if it will never start, run sqsd members remove", false, problems(health.Joining)},
	{"a node is rejoining", "wait: it keeps its old data in set-aside until every shard has a quorum without it", false,
		problems(health.Rejoining)},
	{"a node is being emptied or removed", "complete that with sqsd members remove, or undo it with sqsd members undrain", false,
		problems(health.Leaving)},
	{"a removed node is still running", "stop it", false, problems(health.Removed)},
	{"a node is shutting down", "stop no other node until it is back", false, problems(health.Stopping)},
	{"replicas are moving between nodes", "wait: sqsd members shows the progress", false, problems(health.Rebalancing)},
	{"a shard split is in progress", "wait: sqsd shards shows the progress", false, problems(health.Splitting)},
	{"a shard split is waiting for nodes", "start them, or remove them with sqsd members remove", false, func(f *Facts) []string {
		if down := f.SplitWaitsFor(); len(down) > 0 {
			return []string{fmt.Sprintf("%d of %d shards exist, %s", f.Shards, f.TargetShards, AreDown(down))}
		}
		return nil
	}},
	{"replicas share a machine, so losing it would cost their quorum",
		"move nodes to other machines (in Kubernetes, delete one pod at a time once another machine is schedulable); with more nodes than " +
			"--replicas, give each machine its own --zone; if only the host names are equal, set --machine", false, machinesWithQuorums},
	{"losing one zone would stop shards", "spread the nodes over at least three zones with --zone", false, zonesWithQuorums},
	{"--leader-zone names a zone that no node has", "correct it on all nodes, or give the nodes of that zone their --zone", false,
		unknownLeaderZones},
	{"a two-node cluster loses quorum if either node fails", "add a third node with sqsd --join", false, func(f *Facts) (voters []string) {
		for _, n := range f.Nodes {
			if n.Votes > 0 {
				voters = append(voters, fmt.Sprintf("node %d", n.ID))
			}
		}
		awaitsThird := f.NodeCount() > 2 && len(f.verdict.Of(health.UnderReplicated)) > 0
		if len(voters) != 2 || awaitsThird {
			return nil
		}
		return voters
	}},
	{"a node dropped corrupt messages at startup",
		"restore them from a backup, if you have one: the node's log and GET /corruption list the affected queues", false,
		problems(health.DroppedMessages)},
	{DroppedCopies,
		"check that the subscribed queues exist and allow the topic, and give the subscriptions a dead-letter queue", false,
		droppedCopies},
	{"a node keeps corrupt or diverged data for inspection",
		"see \"Data corruption\" in docs/troubleshoot/data-loss.md, and then delete these files from the node's data directory", false,
		keptData(false)},
	{"a node has rejoined, and keeps its old data, which may hold messages that the cluster lacks",
		"save them with sqsd export if you need them, and then delete this directory from the node's data directory", false, keptData(true)},
	{"queue time is ahead of the clocks, so timestamps lie in the future and messages expire late",
		"correct the clocks if they are behind; otherwise one was ahead earlier: see docs/troubleshoot/clocks.md", false,
		nodes(func(r *admin.Report) string {
			ahead := time.Duration(r.QueueTimeAhead) * time.Second
			return when(ahead > maxLead, "by %v", ahead)
		})},
	{"a node's clock is skewed", "check NTP on all nodes", false,
		nodes(func(r *admin.Report) string {
			return when(skew(r) > goodSkew && skew(r) <= maxSkew, "%+.3f s", r.ClockAhead)
		})},
	{"a node will soon be low on disk space", freeSpaceAdvice, false,
		nodes(func(r *admin.Report) string {
			return when(isSoonLow(r), "%s free, %s required", humanize.IBytes(r.DiskFree), humanize.IBytes(r.DiskReserve))
		})},
	{"a slow disk is delaying sends", "put --data-dir on a dedicated disk, preferably an SSD; a saturated CPU also delays syncs", false,
		nodes(func(r *admin.Report) string {
			return when(r.SyncP99 >= slowSync.Seconds(), "p99 log sync latency was at least %.1f s in the last minute", r.SyncP99)
		})},
	{"a node was recently overloaded, so requests waited or were rejected",
		"reduce the concurrency or message size of the heaviest clients, or add CPU, bandwidth or IOPS: see docs/troubleshoot/overload.md",
		false, overloaded},
	{"the open file limit is too low for --max-connections", "raise the limit (LimitNOFILE), or lower --max-connections",
		false, nodes(func(r *admin.Report) string {
			return when(r.Files > 0 && r.Files < uint64(r.Connections+limit.ReservedFiles), "%d files for %d connections", r.Files, r.Connections)
		})},
	{"a node cannot reload a changed file, so its next start may fail",
		"correct it, or the key, CA or policy file that is loaded with it: search the node's log for \"reload failed\"", false,
		nodes(func(r *admin.Report) string { return strings.Join(r.FailedReloads, ", ") })},
	{"a node has skipped entries of its queue file", "correct the file of --queues or supply its values, and restart the node", false,
		queueFileFaults},
	{"a node has recently dropped log lines", "check what reads its standard error, such as journald or the container's log driver", false,
		nodes(droppedLogs)},
	{"a certificate expires within 30 days", certs.RenewalAdvice, false,
		nodes(func(r *admin.Report) string {
			end := r.CertificateExpires
			return when(time.Now().Before(end) && time.Until(end) < renewal, "%s", end.Format(time.DateTime))
		})},
	{"a node is drained", "when its maintenance is complete, run sqsd members undrain", false,
		problems(health.Drained)},
	{"nodes run different versions", "finish the upgrade: a new format takes effect only when all nodes support it", false,
		differences(func(r *admin.Report) string {
			return fmt.Sprintf("%s, format %d", r.Version, max(r.Format, r.BinaryFormat))
		})},
	{"a node's settings differ from the cluster's",
		"correct them, or finish the change on the other nodes: see \"Cluster-wide settings\" in docs/reference/settings.md", false,
		nodes(func(r *admin.Report) string { return strings.Join(r.Mismatches, "; ") })},
	{"nodes have different --replicas settings", "use the same value on all nodes: until then the largest applies", false,
		differences(func(r *admin.Report) string { return r.Replicas })},
	{"nodes have different --account or --region settings",
		"restart them with the same values: a change takes effect only when all nodes have it", false,
		unlessOutvoted(namespaceMismatches, "--account", "--region")},
	{"nodes have different encryption keys",
		"use the same --encryption-keys file on all nodes: a node that lacks a key in use cannot serve messages", false,
		unlessOutvoted(differences(func(r *admin.Report) string { return cmp.Or(r.EncryptionKeys, "none") }), "--encryption-keys")},
	{"nodes have different authentication settings",
		"use the same --access or --credentials on all nodes: the majority decides", false,
		unlessOutvoted(differences(ownAccess), "--access")},
	{"a user policy does not work as written", "correct the reported element with sqsd user policy or sqsd role set, or in its file", false,
		nodes(func(r *admin.Report) string { return r.PolicyFaults })},
	{"a node cannot fetch the keys of an issuer, so tokens will fail after its next key rotation",
		"the node's log has the error: make the issuer reachable; after a change of its address or CA, run sqsd issuer set", false,
		nodes(func(r *admin.Report) string { return r.IssuerFailures })},
	{"a queue's access policy does not work as written", policyAdvice, false,
		queues(func(_ *Facts, q *admin.Queue) string { return q.PolicyFault })},
	{"a topic's access policy does not work as written", policyAdvice, false,
		topics(func(t *copies.Topic) string { return t.PolicyFault })},
	{"a quota is reached, so its prefix rejects sends or new queues", quotaAdvice, true, quotas((*admin.Quota).IsReached)},
	{"a quota is nearly reached", quotaAdvice, false, quotas((*admin.Quota).IsNear)},
	{"a topic rejects messages because of a subscriber's size limit",
		"bring each subscriber below its limit: until then, the topic's other subscribers do not get those messages either", true,
		refusals(copies.StopsTopic)},
	{"a queue rejects sends because it has reached its size limit", sizeLimitAdvice, true,
		limitedQueues((*admin.Queue).IsFull, "so the queues whose dead letters it takes reject sends too")},
	{"a queue is near its size limit, at which it will reject sends", sizeLimitAdvice, false,
		limitedQueues((*admin.Queue).IsNearlyFull, "and the limit will also stop the queues whose dead letters it takes")},
	{"messages from topics are not reaching their queues",
		"start the nodes that are down, and free disk space where it is low: the messages then arrive", true, stalledCopies},
	{"a topic's messages go to a dead-letter queue, because a subscriber is full",
		"bring each subscriber below its limit, then run sqsd queue redrive on its subscription's dead-letter queue", false, overflows},
	{"a queue refuses every message of a topic", refusalAdvice, false, refusals(copies.Always)},
	{"a queue will refuse every message of a topic once policies are enforced", refusalAdvice, false, refusals(copies.IfEnforced)},
	{"a queue refuses the largest messages of a topic", refusalAdvice, false, refusals(copies.IfLarge)},
	{"a subscription will drop copies once a queue reaches its size limit", refusalAdvice, false, refusals(copies.IfFull)},
	{"messages in a paused queue will expire during the pause, or soon", "run sqsd queue resume, or raise MessageRetentionPeriod", false,
		pausedQueues(true)},
}, inactiveTags(), []check{
	{"a queue has a tag that looks like a setting, but is not",
		"rename or remove it where it was set: in your provisioning tool, in the console, or with sqsd queue set QUEUE --untag KEY", false,
		queues(unknownTag)},
	{"failing messages can expire during their retry backoff",
		"shorten the backoff, lower maxReceiveCount, or raise MessageRetentionPeriod", false, queues(longBackoff)},
	{"messages will expire before the delivery rate lets them out",
		"raise the rate with sqsd queue set QUEUE --delivery-rate RATE, or raise MessageRetentionPeriod", false, queues(slowRate)},
	{"a queue delivers nothing, because it is at the quota of in-flight messages", admin.ByQuota.Remedy("QUEUE"), false,
		queues(atQuota)},
	{"a dead-letter queue does not exist",
		"create it, or change the redrive policy: until then, messages are redelivered without limit", false,
		queues(func(f *Facts, q *admin.Queue) string {
			missing := q.DeadLetterQueue != "" && !f.exists[q.DeadLetterQueue] && f.complete
			return when(missing, "its redrive policy targets %s", q.DeadLetterQueue)
		})},
	{"a dead-letter queue has messages",
		"inspect them with sqsd queue peek, then run sqsd queue redrive or sqsd queue purge", false, deadLetters},
	{"a queue has a backlog and no active consumers", "start consumers", false,
		queues(func(f *Facts, q *admin.Queue) string {
			couldDeliver := q.BlockedBy == "" || q.BlockedBy == admin.ByShortPolls
			isIdle := f.Idle[q.Name] && !f.targets[q.Name] && !q.Paused && couldDeliver
			return when(isIdle, "%s, the oldest is %v old", english.Plural(q.Visible, "message", ""), age(q))
		})},
	{"messages are past half their retention period and may expire", "start more consumers, or raise MessageRetentionPeriod", false,
		oldMessages},
	{"the server reports other problems", "run the sqsd doctor of the server's version for advice", false, otherProblems},
})

// policyAdvice is the advice for a faulty policy of a queue or topic.
const policyAdvice = "correct the reported element and set the policy again"

// refusalAdvice is the advice for subscriptions that refuse copies. Each is listed with its own remedy.
const refusalAdvice = "correct each subscription: publishers get no error, and a refused copy is lost unless a dead-letter queue accepts it"

// returnAdvice is the advice for the queues and topics of shards without a leader.
const returnAdvice = "they return with their shards; sqsd shards --list shows the nodes of each"

func slowNodes(f *Facts) (found []string) {
	for _, n := range f.Nodes {
		if n.Slow != "" {
			found = append(found, fmt.Sprintf("node %d: slow %s", n.ID, n.Slow))
		}
	}
	return found
}

// overloaded finds the nodes with a recent overload.
func overloaded(f *Facts) []string {
	return nodes(func(r *admin.Report) string {
		o := r.Overload
		if o == nil || seconds(o.Age) > recentOverload {
			return ""
		}
		return fmt.Sprintf("%v ago", seconds(o.Age).Round(time.Second)) +
			when(len(o.Heaviest) > 0 && !f.NamesHidden, ", mostly by %s", strings.Join(o.Heaviest, ", ")) +
			when(o.Rejections > 0, " (%d rejected since startup)", o.Rejections)
	})(f)
}

// missingKeys finds the nodes whose key file lacks a key of their messages.
func missingKeys(f *Facts) []string {
	return nodes(func(r *admin.Report) string {
		var keys []string
		for _, m := range r.MissingKeys {
			keys = append(keys, "key "+m.Key+when(!f.NamesHidden, " for queue %s", m.Queue)+when(m.Queues > 1, " (%d queues in all)", m.Queues))
		}
		return strings.Join(keys, ", ")
	})(f)
}

// undecryptable finds the nodes that have recently failed to decrypt a message.
func undecryptable(f *Facts) []string {
	return nodes(func(r *admin.Report) string {
		d := r.DecryptFailure
		if d == nil || seconds(d.Age) > recentDecryptFailure {
			return ""
		}
		return fmt.Sprintf("%v ago", seconds(d.Age).Round(time.Second)) + when(!f.NamesHidden, " in queue %s (%s)", d.Queue, d.Reason)
	})(f)
}

func queueFileFaults(f *Facts) []string {
	return nodes(func(r *admin.Report) string {
		if f.NamesHidden {
			return when(len(r.QueueFileFaults) > 0, "its log names them")
		}
		return strings.Join(r.QueueFileFaults, "; ")
	})(f)
}

func droppedLogs(r *admin.Report) string {
	d := r.DroppedLogs
	if d == nil || seconds(d.Age) > recentLogDrop {
		return ""
	}
	return fmt.Sprintf("%d since startup, including %d of the audit log", d.Lines+d.AuditLines, d.AuditLines)
}

// heldExpiry finds the nodes that hold expiry. That follows every long downtime, so it matters only if messages appear old.
func heldExpiry(f *Facts) []string {
	if !slices.ContainsFunc(f.QueueList, func(q admin.Queue) bool { return q.Age > q.Retention/2 }) {
		return nil
	}
	return nodes(func(r *admin.Report) string {
		if r.MinorityTime {
			return when(r.ExpiryHold > 0, "the hold ends when a majority of the nodes confirms the time")
		}
		return when(r.ExpiryHold > 0, "it started at %s UTC by its clock, and the hold ends within %v",
			r.Started.UTC().Format(time.DateTime), time.Duration(r.ExpiryHold)*time.Second)
	})(f)
}

var oldMessages = queues(func(_ *Facts, q *admin.Queue) string {
	return when(q.Age > q.Retention/2 && !q.Paused, "the oldest is %v old, retention is %v%s", age(q), seconds(q.Retention), blocker(q))
})

// nodes returns a check that applies a function to each node's report.
func nodes(wrong func(*admin.Report) string) func(*Facts) []string {
	return func(f *Facts) (found []string) {
		for _, n := range f.Nodes {
			if n.Report != nil {
				if text := wrong(n.Report); text != "" {
					found = append(found, fmt.Sprintf("node %d: %s", n.ID, text))
				}
			}
		}
		return found
	}
}

// tooOld lists the nodes whose format another node does not serve.
func tooOld(f *Facts) []string {
	isCurrent := func(n admin.NodeStatus) bool { return n.Report != nil && n.Report.BinaryFormat > codec.ServedFormat }
	if !slices.ContainsFunc(f.Nodes, isCurrent) {
		return nil
	}
	return nodes(func(r *admin.Report) string {
		return when(r.Format < codec.ServedFormat, "%s, format %d", r.Version, r.Format)
	})(f)
}

// queues returns a check that applies a function to each queue.
func queues(wrong func(*Facts, *admin.Queue) string) func(*Facts) []string {
	return func(f *Facts) (found []string) {
		for i := range f.QueueList {
			if text := wrong(f, &f.QueueList[i]); text != "" {
				found = append(found, f.QueueList[i].Name+": "+text)
			}
		}
		return found
	}
}

// differences returns a check that lists the nodes' non-empty descriptions, unless they are all equal.
func differences(describe func(*admin.Report) string) func(*Facts) []string {
	return func(f *Facts) []string {
		different := map[string]bool{}
		found := nodes(func(r *admin.Report) string {
			text := describe(r)
			if text != "" {
				different[text] = true
			}
			return text
		})(f)
		if len(different) < 2 {
			return nil
		}
		return found
	}
}

func when(wrong bool, format string, args ...any) string {
	if !wrong {
		return ""
	}
	return fmt.Sprintf(format, args...)
}

func skew(r *admin.Report) time.Duration { return seconds(r.ClockAhead).Abs() }

func seconds(s float64) time.Duration { return time.Duration(s * float64(time.Second)) }

func age(q *admin.Queue) time.Duration { return seconds(q.Age).Round(time.Second) }
