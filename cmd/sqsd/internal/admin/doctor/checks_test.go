package doctor

import (
	"errors"
	"testing"
	"time"

	"sqsd/cmd/sqsd/internal/admin"
	"sqsd/cmd/sqsd/internal/auth"
	"sqsd/node"
)

// well is a cluster in which nothing is wrong.
func well() *Facts {
	f := &Facts{
		Status: admin.Status{Shards: 8, Queues: 2},
		QueueList: []admin.Queue{
			{Name: "jobs", DeadLetterQueue: "dead", Visible: 5, Age: 60, Retention: 3600},
			{Name: "dead", Retention: 3600},
		},
		Idle: map[string]bool{},
	}
	for id := range node.NodeID(3) {
		f.Nodes = append(f.Nodes, admin.NodeStatus{ID: id + 1, Votes: 8, Report: &admin.Report{
			Version: "v1", Format: 1, SealKeys: "k1 of [k1 k2]", Access: auth.Enforce, Signed: true, DiskFree: 100 << 30, DiskReserve: 2 << 30, SlowSync: 0.002, Connections: 10_000, Files: 1 << 20,
		}})
	}
	return f
}

func TestEachCheckFindsWhatItIsForAndNothingElse(t *testing.T) {
	if found := Examine(well()); len(found) > 0 {
		t.Errorf("in a cluster that is well: %v", found)
	}
	spoil := map[string]func(f *Facts, r *admin.Report, q *admin.Queue){
		"the cluster cannot be seen":                   func(f *Facts, _ *admin.Report, _ *admin.Queue) { f.Unanswered = errors.New("refused") },
		"the node that was asked has left the cluster": func(f *Facts, _ *admin.Report, _ *admin.Queue) { f.Removed = 8 },
		"nothing is known of some shards, and their queues are missing here": func(f *Facts, _ *admin.Report, _ *admin.Queue) {
			f.Unknown = []node.ShardID{7}
		},
		"a certificate has expired, and whoever sees it refuses it": func(f *Facts, _ *admin.Report, _ *admin.Queue) {
			n := &f.Nodes[0]
			n.Away, n.CertificateExpired, n.Report = time.Now(), time.Now().Add(-time.Hour), nil
		},
		"nodes are away":        func(f *Facts, _ *admin.Report, _ *admin.Queue) { f.Nodes[0].Away = time.Now() },
		"shards have no leader": func(f *Facts, _ *admin.Report, _ *admin.Queue) { f.Leaderless = []node.ShardID{7} },
		"messages are refused, because too few disks have room": func(f *Facts, _ *admin.Report, _ *admin.Queue) {
			f.Nodes[1].Report.DiskShort, f.Nodes[2].Report.DiskShort, f.Full = true, true, []node.ShardID{7}
		},
		"a disk is nearly full, and other nodes do the work of its node": func(_ *Facts, r *admin.Report, _ *admin.Queue) {
			r.DiskShort = true
		},
		"a clock is wrong, so that its node leads nothing": func(_ *Facts, r *admin.Report, _ *admin.Queue) { r.ClockAhead = -0.6 },
		"the cluster has two nodes, and stops when either of them does": func(f *Facts, _ *admin.Report, _ *admin.Queue) {
			f.Nodes[2].Votes = 0
		},
		"damaged messages were set aside when a node started": func(_ *Facts, r *admin.Report, _ *admin.Queue) { r.SetAside = 1 },
		"a clock is not exact":                                func(_ *Facts, r *admin.Report, _ *admin.Queue) { r.ClockAhead = 0.2 },
		"a disk will soon be too full for messages":           func(_ *Facts, r *admin.Report, _ *admin.Queue) { r.DiskFree = 3 << 30 },
		"a disk is slow, and every send waits for it":         func(_ *Facts, r *admin.Report, _ *admin.Queue) { r.SlowSync = 0.2 },
		"clients may have more connections than the system allows": func(_ *Facts, r *admin.Report, _ *admin.Queue) {
			r.Files = 4096
		},
		"a certificate ends within a month": func(_ *Facts, r *admin.Report, _ *admin.Queue) {
			r.CertificateExpires = time.Now().Add(renewal - time.Hour)
		},
		"a node is drained":                     func(_ *Facts, r *admin.Report, _ *admin.Queue) { r.Drained = true },
		"nodes run different versions":          func(_ *Facts, r *admin.Report, _ *admin.Queue) { r.Version = "v2" },
		"nodes have different keys of messages": func(_ *Facts, r *admin.Report, _ *admin.Queue) { r.SealKeys = "" },
		"nodes differ in who may call":          func(_ *Facts, r *admin.Report, _ *admin.Queue) { r.Access, r.Signed = auth.Off, false },
		"a policy of a user does not do what it seems to": func(_ *Facts, r *admin.Report, _ *admin.Queue) {
			r.PolicyFaults = "shop: policy x"
		},
		"the policy of a queue does not do what it seems to": func(_ *Facts, _ *admin.Report, q *admin.Queue) { q.PolicyFault = "x" },
		"a dead-letter queue does not exist":                 func(_ *Facts, _ *admin.Report, q *admin.Queue) { q.DeadLetterQueue = "none" },
		"dead letters wait":                                  func(f *Facts, _ *admin.Report, _ *admin.Queue) { f.QueueList[1].Visible = 1 },
		"messages wait, and nobody receives them":            func(f *Facts, _ *admin.Report, _ *admin.Queue) { f.Idle["jobs"] = true },
		"messages are older than half their retention, and will be deleted": func(_ *Facts, _ *admin.Report, q *admin.Queue) {
			q.Age = 1801
		},
	}
	for _, c := range checks {
		f := well()
		if spoil[c.problem] == nil {
			t.Errorf("%s: there is no case for it", c.problem)
			continue
		}
		spoil[c.problem](f, f.Nodes[0].Report, &f.QueueList[0])
		if found := Examine(f); len(found) != 1 || found[0].Problem != c.problem {
			t.Errorf("%s: found %v", c.problem, found)
		}
	}
}
