package doctor

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"sqsd/cmd/sqsd/internal/copies"
	"sqsd/cmd/sqsd/internal/server/admin"
	"sqsd/cmd/sqsd/internal/server/auth"
	"sqsd/cmd/sqsd/internal/server/encrypt"
	"sqsd/node/admission/quota"
	"sqsd/node/codec"
	"sqsd/node/control/health"
	"sqsd/node/peers"
	"sqsd/node/queue"
	"sqsd/node/topology"
)

var (
	europe  = queue.Namespace{Account: "000000000000", Region: "eu-west-1"}
	america = queue.Namespace{Account: "000000000000", Region: "us-east-1"}
)

// well returns the facts of a healthy cluster.
func well() *Facts {
	f := &Facts{
		Status: admin.Status{Shards: 8, InitialShards: 8, Queues: 2, ControlGroup: &admin.ControlStatus{State: admin.Healthy}},
		QueueList: []admin.Queue{
			{Name: "jobs", DeadLetterQueue: "dead", Visible: 5, Age: 60, Retention: 3600},
			{Name: "dead", Retention: 3600},
		},
		TopicList: []copies.Topic{{Name: "news", Subscriptions: make([]copies.Subscription, 1)}},
		Idle:      map[string]bool{},
	}
	f.Health = &health.Verdict{}
	f.Backlogs = []admin.Backlog{{Shard: 1, Copies: 10, Stalled: 2}}
	for id := range topology.NodeID(3) {
		f.Nodes = append(f.Nodes, admin.NodeStatus{ID: id + 1, Zone: fmt.Sprint("z", id), Votes: 8, Report: &admin.Report{
			Version: "v1", Format: 1, EncryptionKeys: "k1 of [k1 k2]", Access: auth.Enforce, Signed: true, Namespace: europe,
			DiskFree: 100 << 30, DiskReserve: 2 << 30, SyncP99: 0.002, Connections: 10_000, Files: 1 << 20,
		}})
	}
	for id := range topology.ShardID(8) {
		f.ShardList = append(f.ShardList, admin.ShardStatus{ID: id, State: admin.Healthy, Leader: 1, Voters: []topology.NodeID{1, 2, 3}})
	}
	return f
}

// add adds a problem of some shards to the verdict.
func (f *Facts) add(kind health.Kind, shards ...topology.ShardID) {
	f.Health.Problems = append(f.Health.Problems, health.Problem{Kind: kind, Shards: shards})
}

// addAtNode adds a problem of the first node to the verdict.
func (f *Facts) addAtNode(kind health.Kind, detail string) {
	f.Health.Problems = append(f.Health.Problems, health.Problem{Kind: kind, Nodes: []topology.NodeID{1}, Detail: detail})
}

func TestEachCheckDetectsOnlyItsOwnProblem(t *testing.T) {
	if found := Examine(well()); len(found) > 0 {
		t.Errorf("in a cluster that is well: %v", found)
	}
	spoil := map[string]func(f *Facts, r *admin.Report, q *admin.Queue){
		"cluster status is unavailable":               func(f *Facts, _ *admin.Report, _ *admin.Queue) { f.Err = errors.New("refused") },
		"this node has been removed from the cluster": func(f *Facts, _ *admin.Report, _ *admin.Queue) { f.Removed = 8 },
		"shards are unreachable, so their queues are not listed": func(f *Facts, _ *admin.Report, _ *admin.Queue) {
			f.Unknown = []topology.ShardID{7}
			f.add(health.NoReplica, 7)
		},
		"a certificate has expired, so peers and clients reject it": func(f *Facts, _ *admin.Report, _ *admin.Queue) {
			n := &f.Nodes[0]
			n.UnreachableSince, n.CertificateExpired, n.Report = time.Now(), time.Now().Add(-time.Hour), nil
			f.addAtNode(health.Unreachable, "")
		},
		"messages from topics are not reaching their queues": func(f *Facts, _ *admin.Report, _ *admin.Queue) { f.Backlogs[0].Stalled = 60 },
		"a topic's messages go to a dead-letter queue, because a subscriber is full": func(f *Facts, _ *admin.Report, _ *admin.Queue) {
			f.TopicList[0].Subscriptions[0].Problems = []copies.Problem{{Cause: queue.Full, When: copies.Always}}
		},
		"a queue refuses every message of a topic": func(f *Facts, _ *admin.Report, _ *admin.Queue) {
			f.TopicList[0].Subscriptions[0].Problems = []copies.Problem{{Cause: queue.NoQueue, When: copies.Always}}
		},
		"topics are unavailable because their shard cannot serve": func(f *Facts, _ *admin.Report, _ *admin.Queue) {
			f.Leaderless, f.QueueList = []topology.ShardID{topology.ShardOf("~news", 8)}, nil
		},
		"shards have no leader": func(f *Facts, _ *admin.Report, _ *admin.Queue) { f.add(health.NoQuorum, 7) },
		"sends are rejected because too many nodes are low on disk space": func(f *Facts, _ *admin.Report, _ *admin.Queue) {
			f.LowDisk = []topology.ShardID{7}
			f.addAtNode(health.LowDisk, "")
		},
		"a node is low on disk space, so other nodes have taken over its work": func(f *Facts, _ *admin.Report, _ *admin.Queue) {
			f.addAtNode(health.LowDisk, "")
		},
		"shards are under-replicated": func(f *Facts, _ *admin.Report, _ *admin.Queue) { f.add(health.UnderReplicated, 3) },
		"the control group is under-replicated": func(f *Facts, _ *admin.Report, _ *admin.Queue) {
			f.add(health.UnderReplicated, topology.ControlShard)
		},
		"the control group has no leader, so shards are not repaired and nodes cannot join or leave": func(
			f *Facts, _ *admin.Report, _ *admin.Queue,
		) {
			f.add(health.NoQuorum, topology.ControlShard)
		},
		"replicas share a machine, so losing it would cost their quorum": func(f *Facts, _ *admin.Report, _ *admin.Queue) {
			f.Nodes[0].Report.Machine, f.Nodes[1].Report.Machine = "a", "a"
		},
		"losing one zone would stop shards": func(f *Facts, _ *admin.Report, _ *admin.Queue) { f.Nodes[1].Zone = f.Nodes[0].Zone },
		"a shard split is waiting for nodes": func(f *Facts, _ *admin.Report, _ *admin.Queue) {
			f.TargetShards, f.Nodes[0].UnreachableSince = 16, time.Now()
		},
		"queues are unavailable because their shard cannot serve": func(f *Facts, _ *admin.Report, q *admin.Queue) {
			f.Leaderless, q.Shard = []topology.ShardID{7}, 7
		},
		"shards wait because the clocks of the reachable nodes disagree": func(_ *Facts, r *admin.Report, _ *admin.Queue) {
			r.ClockDispute = 2
		},
		"queue time is ahead of the clocks, so timestamps lie in the future and messages expire late": func(
			_ *Facts, r *admin.Report, _ *admin.Queue,
		) {
			r.QueueTimeAhead = 3600
		},
		"expiry is on hold, and overdue messages are deleted when the hold ends": func(_ *Facts, r *admin.Report, q *admin.Queue) {
			r.ExpiryHold, q.Age = 590, 2*q.Retention
		},
		"a node's clock is far from the others":       func(_ *Facts, r *admin.Report, _ *admin.Queue) { r.ClockAhead = -11 },
		"a node withholds access that may be revoked": func(_ *Facts, r *admin.Report, _ *admin.Queue) { r.AwaitsRevocations = true },
		"some nodes are too old for a rolling upgrade": func(f *Facts, _ *admin.Report, _ *admin.Queue) {
			for _, n := range f.Nodes {
				n.Report.BinaryFormat = codec.NewestFormat
			}
		},
		"shards wait for the upgrade of their data format": func(_ *Facts, r *admin.Report, _ *admin.Queue) {
			r.AwaitUpgrade = append(r.AwaitUpgrade, 3)
		},
		"no majority of the clocks has confirmed a node's time": func(_ *Facts, r *admin.Report, _ *admin.Queue) { r.MinorityTime = true },
		"a node stalls or is much slower than its peers, so it avoids leadership": func(f *Facts, _ *admin.Report, _ *admin.Queue) {
			f.Nodes[2].Slow = "disk"
		},
		"--leader-zone names a zone that no node has": func(f *Facts, _ *admin.Report, _ *admin.Queue) {
			f.LeaderZones = []string{"z0", "z7"}
		},
		"a two-node cluster loses quorum if either node fails": func(f *Facts, _ *admin.Report, _ *admin.Queue) {
			f.Nodes[2].Votes = 0
		},
		"a node keeps corrupt or diverged data for inspection": func(f *Facts, _ *admin.Report, _ *admin.Queue) {
			f.addAtNode(health.KeepsData, "state.damaged")
		},
		"a node has rejoined, and keeps its old data, which may hold messages that the cluster lacks": func(
			f *Facts, _ *admin.Report, _ *admin.Queue,
		) {
			f.addAtNode(health.KeepsData, "set-aside")
		},
		"shards were restarted empty and wait for an import, so their queues are unavailable": func(f *Facts, _ *admin.Report, q *admin.Queue) {
			f.ShardList[3].AwaitsImport, q.DeadLetterQueue = true, "not-imported-yet"
			f.add(health.AwaitsImport, 3)
		},
		"another cluster is running at an address of this one, so clients may see two sets of queues": func(
			_ *Facts, r *admin.Report, _ *admin.Queue,
		) {
			r.OtherClusters = []peers.OtherCluster{{Address: "a:1"}}
		},
		"a node's clock is skewed":              func(_ *Facts, r *admin.Report, _ *admin.Queue) { r.ClockAhead = 0.2 },
		"a node will soon be low on disk space": func(_ *Facts, r *admin.Report, _ *admin.Queue) { r.DiskFree = 3 << 30 },
		"a slow disk is delaying sends":         func(_ *Facts, r *admin.Report, _ *admin.Queue) { r.SyncP99 = 0.2 },
		"the open file limit is too low for --max-connections": func(_ *Facts, r *admin.Report, _ *admin.Queue) {
			r.Files = 4096
		},
		"a certificate expires within 30 days": func(_ *Facts, r *admin.Report, _ *admin.Queue) {
			r.CertificateExpires = time.Now().Add(renewal - time.Hour)
		},
		"a node cannot confirm the time":              func(_ *Facts, r *admin.Report, _ *admin.Queue) { r.AwaitsTime = true },
		"nodes run different versions":                func(_ *Facts, r *admin.Report, _ *admin.Queue) { r.Version = "v2" },
		"a node's settings differ from the cluster's": func(_ *Facts, r *admin.Report, _ *admin.Queue) { r.Mismatches = []string{"--access"} },
		"nodes have different --replicas settings": func(f *Facts, r *admin.Report, _ *admin.Queue) {
			for _, n := range f.Nodes {
				n.Report.Replicas = "all"
			}
			r.Replicas = "1"
		},
		"nodes have different --account or --region settings": func(f *Facts, r *admin.Report, _ *admin.Queue) {
			f.Namespaces, r.Namespace = []queue.Namespace{europe}, america
		},
		"nodes have different encryption keys":         func(_ *Facts, r *admin.Report, _ *admin.Queue) { r.EncryptionKeys = "" },
		"nodes have different authentication settings": func(_ *Facts, r *admin.Report, _ *admin.Queue) { r.Access, r.Signed = auth.Off, false },
		"a user policy does not work as written": func(_ *Facts, r *admin.Report, _ *admin.Queue) {
			r.PolicyFaults = "shop: policy x"
		},
		"a queue's access policy does not work as written": func(_ *Facts, _ *admin.Report, q *admin.Queue) { q.PolicyFault = "x" },
		"a quota is reached, so its prefix rejects sends or new queues": func(f *Facts, _ *admin.Report, _ *admin.Queue) {
			f.QuotaList = []admin.Quota{{Quota: quota.Quota{Prefix: "jo", MaxBytes: 100, MaxQueues: 1}, Queues: 1}}
		},
		"a node cannot fetch the keys of an issuer, so tokens will fail after its next key rotation": func(
			_ *Facts, r *admin.Report, _ *admin.Queue,
		) {
			r.IssuerFailures = "cluster"
		},
		"a quota is nearly reached": func(f *Facts, _ *admin.Report, _ *admin.Queue) {
			f.QuotaList = []admin.Quota{{Quota: quota.Quota{Prefix: "jo", MaxBytes: 100}, Bytes: 80}}
		},
		"a queue rejects sends because it has reached its size limit": func(_ *Facts, _ *admin.Report, q *admin.Queue) {
			q.Bytes, q.MaxBytes = 2, 2
		},
		"a dead-letter queue does not exist": func(_ *Facts, _ *admin.Report, q *admin.Queue) {
			q.DeadLetterQueue = "none"
		},
		"a node was recently overloaded, so requests waited or were rejected": func(_ *Facts, r *admin.Report, _ *admin.Queue) {
			r.Overload = &admin.Overload{}
		},
		admin.WaitsToJoin: func(f *Facts, _ *admin.Report, _ *admin.Queue) { f.Err = admin.JoinWait{Why: "no quorum"} },
		RepairWaits:       func(f *Facts, _ *admin.Report, _ *admin.Queue) { f.Health = waitingFor(health.ForQuorum) },
		"stored messages need an encryption key that is missing": func(_ *Facts, r *admin.Report, _ *admin.Queue) {
			r.MissingKeys = []encrypt.MissingKey{{Key: "ab", Queue: "jobs", Queues: 1}}
		},
		"receives have recently failed to decrypt messages": func(_ *Facts, r *admin.Report, _ *admin.Queue) {
			r.DecryptFailure = &admin.DecryptFailure{}
		},
		"a node cannot reload a changed file, so its next start may fail": func(_ *Facts, r *admin.Report, _ *admin.Queue) {
			r.FailedReloads = []string{"tls.crt"}
		},
		"a node has skipped entries of its queue file": func(_ *Facts, r *admin.Report, _ *admin.Queue) {
			r.QueueFileFaults = []string{"skipping queue jobs"}
		},
		"a node has recently dropped log lines": func(_ *Facts, r *admin.Report, _ *admin.Queue) {
			r.DroppedLogs = &admin.DroppedLogs{Lines: 1}
		},
		"a queue is near its size limit, at which it will reject sends": func(_ *Facts, _ *admin.Report, q *admin.Queue) {
			q.Bytes, q.MaxBytes = 80, 100
		},
		"a dead-letter queue has messages": func(f *Facts, _ *admin.Report, _ *admin.Queue) {
			f.QueueList[1].Visible = 1
		},
		"a queue has a backlog and no active consumers": func(f *Facts, _ *admin.Report, _ *admin.Queue) { f.Idle["jobs"] = true },
		"messages are past half their retention period and may expire": func(_ *Facts, _ *admin.Report, q *admin.Queue) {
			q.Age = 1801
		},
	}
	for problem, kind := range map[string]health.Kind{
		InMinority:       health.Minority,
		NodesUnreachable: health.Unreachable,
		"a node dropped corrupt messages at startup":                    health.DroppedMessages,
		"a node is drained":                                             health.Drained,
		"nodes cannot reach each other":                                 health.Disconnected,
		"a recovery is not complete":                                    health.Recovering,
		"shards are electing a leader":                                  health.Electing,
		"the cluster has too few nodes for its replicas":                health.TooFewNodes,
		"replicas have not caught up with their leaders":                health.Lagging,
		"a node has not reported its replicas":                          health.Unverified,
		"a node is joining":                                             health.Joining,
		"a node is rejoining":                                           health.Rejoining,
		"a node is being emptied or removed":                            health.Leaving,
		"a removed node is still running":                               health.Removed,
		"a node is shutting down":                                       health.Stopping,
		"replicas are moving between nodes":                             health.Rebalancing,
		"a shard split is in progress":                                  health.Splitting,
		"topics have dropped copies of messages within the last hour":   health.DroppedCopies,
		"the format upgrade is not complete, so newer features are off": health.Upgrading,
		"a node's disk is stalled, so the node cannot store messages":   health.DiskStalled,
		"the server reports other problems":                             "of-a-later-release",

		"the new cluster waits, because no majority of its nodes has the same settings": health.TiedSettings,
		"a node lacks the cluster's encryption key, so it rejects sends and receives":   health.LacksKey,
		"shards cannot store writes, because their quorum needs these nodes":            health.Blocked,
	} {
		spoil[problem] = func(f *Facts, _ *admin.Report, _ *admin.Queue) { f.addAtNode(kind, "") }
	}
	spoil["voters are catching up, and do not count toward a quorum yet"] = func(f *Facts, _ *admin.Report, _ *admin.Queue) {
		f.Health = &health.Verdict{Problems: []health.Problem{{Kind: health.Lagging, Shards: []topology.ShardID{2}, Nodes: []topology.NodeID{1}}}}
		f.CatchUps = []health.CatchUp{{Shard: 2, Node: 1}}
	}
	spoil["a topic's access policy does not work as written"] = func(f *Facts, _ *admin.Report, _ *admin.Queue) {
		f.TopicList[0].PolicyFault = "x"
	}
	spoil["messages in a paused queue will expire during the pause, or soon"] = func(_ *Facts, _ *admin.Report, q *admin.Queue) {
		q.Paused, q.Age = true, 2000
	}
	addDeliveryCases(spoil)
	for problem, condition := range map[string]copies.When{
		"a queue will refuse every message of a topic once policies are enforced": copies.IfEnforced,
		"a queue refuses the largest messages of a topic":                         copies.IfLarge,
		"a subscription will drop copies once a queue reaches its size limit":     copies.IfFull,
		"a topic rejects messages because of a subscriber's size limit":           copies.StopsTopic,
	} {
		spoil[problem] = func(f *Facts, _ *admin.Report, _ *admin.Queue) {
			f.TopicList[0].Subscriptions[0].Problems = []copies.Problem{{When: condition}}
		}
	}
	causes := map[string]string{ // of problems that never occur alone
		"expiry is on hold, and overdue messages are deleted when the hold ends": "messages are past half their retention period and may expire",
	}
	for _, c := range checks {
		f := well()
		if spoil[c.problem] == nil {
			t.Errorf("%s: there is no case for it", c.problem)
			continue
		}
		spoil[c.problem](f, f.Nodes[0].Report, &f.QueueList[0])
		found := slices.DeleteFunc(Examine(f), func(other Finding) bool { return other.Problem == causes[c.problem] })
		if len(found) != 1 || found[0].Problem != c.problem {
			t.Errorf("%s: found %v", c.problem, found)
		}
	}
}

func TestEveryDisruptiveProblemFailsStatus(t *testing.T) {
	inReport := map[health.Kind]health.Report{
		health.AwaitsTime:        {AwaitsTime: true},
		health.AwaitsRevocations: {AwaitsRevocations: true},
		health.AwaitsUpgrade:     {AwaitUpgrade: []topology.ShardID{1}},
	}
	for _, kind := range health.Disruptive {
		f := well()
		f.Health.Problems = []health.Problem{{Kind: kind, Shards: []topology.ShardID{1}, Nodes: []topology.NodeID{1}}}
		f.Nodes[0].Report.Report.Report = inReport[kind]

		if found := Examine(f); len(found) != 1 || !found[0].Urgent {
			t.Errorf("%s: found %v, want one urgent problem", kind, found)
		}
	}
}

func TestTiedSettingsAreNotBlamedOnVersions(t *testing.T) {
	f := well()
	f.addAtNode(health.TiedSettings, "--access")
	f.addAtNode(health.AwaitsUpgrade, "")
	f.Nodes[0].Report.Tied = []string{"--access"}
	f.Nodes[0].Report.AwaitUpgrade = []topology.ShardID{0}

	if found := Examine(f); len(found) != 1 || !slices.Equal(found[0].Where, []string{"node 1: --access"}) {
		t.Errorf("found %v, want only the tie", found)
	}
}

func TestExpiryHoldWithoutOldMessagesIsNotReported(t *testing.T) {
	f := well()
	f.Nodes[0].Report.ExpiryHold = 590
	if found := Examine(f); len(found) > 0 {
		t.Errorf("found %v", found)
	}
}

func TestRegionMismatchNamesTheFlagAndBothValues(t *testing.T) {
	f := well()
	f.Nodes = f.Nodes[:2]
	f.Nodes[1].Report.Namespace = america
	want := []string{"node 1: --account 000000000000 --region eu-west-1", "node 2: --account 000000000000 --region us-east-1"}
	if got := namespaceMismatches(f); !slices.Equal(got, want) {
		t.Errorf("before a shard has a namespace: %q, want %q", got, want)
	}
	f.Namespaces = []queue.Namespace{europe}
	want = []string{"node 2: runs with --region us-east-1, but shards use --region eu-west-1"}
	if got := namespaceMismatches(f); !slices.Equal(got, want) {
		t.Errorf("once a shard has one: %q, want %q", got, want)
	}
}

func TestLeaderlessShardIsReportedWithItsDownNodes(t *testing.T) {
	f := well()
	f.Nodes[0].UnreachableSince, f.Nodes[2].UnreachableSince, f.ShardList[7].Queues = time.Now(), time.Now(), 4
	want := []string{"shard 7 (queues: 4, nodes 1, 3 are down)"}
	if got := f.describeShards([]topology.ShardID{7}); !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestStalledCopiesNameTheSubscribersShards(t *testing.T) {
	f := well()
	f.Backlogs[0].Stalled, f.Backlogs[0].StalledBy = 60, []topology.ShardID{3, 7}
	want := []string{"10 copies from shard 1 have waited 1m0s for shards 3, 7"}
	if got := stalledCopies(f); !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestClusterInOneZoneGetsNoWarning(t *testing.T) {
	f := well()
	for i := range f.Nodes {
		f.Nodes[i].Zone = "only"
	}
	if found := Examine(f); len(found) > 0 {
		t.Errorf("found %v", found)
	}
}

func TestLeaderZonesAreKnownBeforeTheNodeRegistry(t *testing.T) {
	f := well()
	f.LeaderZones = []string{"z0", "z1"}
	for i := range f.Nodes {
		n := &f.Nodes[i]
		n.Report.Zone = n.Zone
		n.Zone = ""
	}
	if found := Examine(f); len(found) > 0 {
		t.Errorf("found %v", found)
	}
}

func TestLeaderZonesAreDescribedWithThoseThatNoNodeHas(t *testing.T) {
	for _, c := range []struct {
		zones []string
		want  string
	}{
		{nil, ""},
		{[]string{"z0", "z1"}, "z0, z1"},
		{[]string{"Z0", "z1"}, "Z0 (no node has this zone), z1"},
	} {
		f := well()
		f.LeaderZones = c.zones
		if got := DescribeLeaderZones(&f.Status); got != c.want {
			t.Errorf("got %q, want %q", got, c.want)
		}
	}
}

func TestRecentOverloadShowsItsCausesOnlyToAuthorizedReaders(t *testing.T) {
	f := well()
	f.Nodes[0].Report.Overload = &admin.Overload{Age: 90.2, Heaviest: []string{"queue jobs", "topic news"}, Rejections: 7}
	f.Nodes[1].Report.Overload = &admin.Overload{Age: 601, Heaviest: []string{"queue jobs"}}
	for hide, want := range map[bool]string{
		false: "node 1: 1m30s ago, mostly by queue jobs, topic news (7 rejected since startup)",
		true:  "node 1: 1m30s ago (7 rejected since startup)",
	} {
		f.NamesHidden = hide
		if got := overloaded(f); !slices.Equal(got, []string{want}) {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}

func waitingFor(reason health.Wait) *health.Verdict {
	return &health.Verdict{Problems: []health.Problem{{Kind: health.RepairWaits, WaitsFor: reason}}}
}

func TestRepairAdviceMatchesTheWaitReason(t *testing.T) {
	remedies := map[health.Wait]string{
		health.ForQuorum: "sqsd recover", health.ForRegistry: "node registry", health.ForSpareNode: "--join",
		health.ForGracePeriod: "members remove", health.ForTarget: "members remove", health.ForDiskSpace: "enlarge the disk",
		health.ForProgress: "automatically", health.ForDetection: "network", "of-a-later-release": "server's version",
	}
	for reason, want := range remedies {
		f := well()
		f.Health = waitingFor(reason)
		found := Examine(f)
		for _, remedy := range remedies {
			if len(found) != 1 || strings.Contains(found[0].Advice, remedy) != (remedy == want) {
				t.Fatalf("%s: found %v, want only the remedy %q", reason, found, want)
			}
		}
	}
}

func TestRecentDecryptFailureShowsItsQueueOnlyToAuthorizedReaders(t *testing.T) {
	f := well()
	f.Nodes[1].Report.DecryptFailure = &admin.DecryptFailure{Age: 601}
	f.Nodes[2].Report.DecryptFailure = &admin.DecryptFailure{Age: 5, Queue: "jobs", Reason: "no key"}
	for hide, want := range map[bool]string{false: "node 3: 5s ago in queue jobs (no key)", true: "node 3: 5s ago"} {
		f.NamesHidden = hide
		if got := undecryptable(f); !slices.Equal(got, []string{want}) {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}

func TestOtherClusterWarningIncludesAddress(t *testing.T) {
	if got := OtherClusterWarning([]peers.OtherCluster{{Address: "b:1"}}); !strings.Contains(got, `at "b:1"`) {
		t.Errorf("got %q", got)
	}
	if got := OtherClusterWarning(nil); got != "" {
		t.Errorf("without another cluster: got %q", got)
	}
}

func TestReplicaReplacementDoesNotTriggerTwoNodeWarning(t *testing.T) {
	f := well()
	f.Nodes[2].Votes = 0
	f.add(health.UnderReplicated, 0)
	if found := Examine(f); len(found) != 1 || found[0].Problem != "shards are under-replicated" {
		t.Errorf("found %v", found)
	}
}
