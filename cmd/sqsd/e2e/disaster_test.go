//go:build interop && linux

package e2e

import (
	"bytes"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/aws/aws-sdk-go-v2/service/sqs"

	"sqsd/cmd/sqsd/internal/server/admin"
	"sqsd/cmd/sqsd/internal/server/admin/doctor"
	"sqsd/node/topology"
)

// These tests lose nodes of a six-node cluster permanently, under load behind the shipped HAProxy. They take minutes: make disaster.

const (
	disasterShards = 16
	// recoverLimit is how long after the start of sqsd recover all queues must serve again.
	recoverLimit = 60 * time.Second
)

var disasterSettings = []string{"--admin-listen", "127.0.0.1:0", "--replace-after", "10s", "--replicas", "3", "--trust-forwarded"}

// disaster is a cluster under load that loses nodes.
type disaster struct {
	*membership
	nodes  []*child
	shards []admin.ShardStatus // before the loss
	proxy  *haproxy
	queues []*auditedQueue
	drain  func()

	lost      []topology.NodeID
	lostAt    time.Time
	survivor  *child
	keptUntil map[topology.ShardID]time.Time // for the recovered shards
}

func startDisaster(t *testing.T) *disaster {
	t.Helper()
	d := &disaster{membership: newMembership(t, 6), keptUntil: map[topology.ShardID]time.Time{}}
	// Nodes join one by one, which mixes the placement. Six bootstrap members can form two disjoint sets, with nothing to repair.
	d.nodes = d.start(t, disasterShards, disasterSettings...)
	for id := 4; id <= 6; id++ {
		d.nodes = append(d.nodes, startChild(t, d.JoinArgs(id, 1, disasterSettings...)...))
		d.waitPlaced(t, 1, disasterShards, []int{1, 2, 3, 4, 5, 6}[:id]...)
	}
	d.proxy = startHAProxy(t, d.Clients)
	d.queues, d.drain = startAudited(t, d.proxy)
	waitSends(t, d.queues, time.Now().Add(2*auditedBacklog*auditedPause))
	d.nodes[0].wantOutput(t, "status --wait 1m", exitOK)
	d.shards = d.nodes[0].shardList(t, "--list")
	// Tests lose the first queue's shard. Rebuilt bootstrap members are the hard case, because they could form a second cluster.
	voters := func(q *auditedQueue) []topology.NodeID { return slices.Sorted(slices.Values(d.shards[q.shard].Voters)) }
	slices.SortStableFunc(d.queues, func(a, b *auditedQueue) int { return slices.Compare(voters(a), voters(b)) })
	return d
}

// lose kills nodes permanently.
func (d *disaster) lose(t *testing.T, ids ...topology.NodeID) {
	t.Helper()
	for _, id := range ids {
		must(t, d.nodes[id-1].Signal(os.Kill))
	}
	for i, c := range d.nodes {
		if slices.Contains(ids, topology.NodeID(i+1)) {
			c.end(t)
		} else if c.Signal(syscall.Signal(0)) == nil {
			d.survivor = c
		}
	}
	d.lost, d.lostAt = ids, time.Now()
}

// surviving returns the voters that are not lost.
func (d *disaster) surviving(voters []topology.NodeID) []topology.NodeID {
	return slices.DeleteFunc(slices.Clone(voters), func(id topology.NodeID) bool { return slices.Contains(d.lost, id) })
}

func (d *disaster) keptQuorum(shard topology.ShardID) bool {
	return len(d.surviving(d.shards[shard].Voters)) >= 2
}

func anyShard(topology.ShardID) bool { return true }

func hasLeader(d *disaster, s admin.ShardStatus) bool {
	return s.Leader != 0 && !slices.Contains(d.lost, s.Leader)
}

func isReplicated(d *disaster, s admin.ShardStatus) bool {
	return hasLeader(d, s) && len(d.surviving(s.Voters)) >= 3
}

// waitShards waits until the selected shards are in a state.
func (d *disaster) waitShards(t *testing.T, selected func(topology.ShardID) bool, is func(*disaster, admin.ShardStatus) bool) time.Time {
	t.Helper()
	eventually(t, func() bool {
		return !slices.ContainsFunc(d.survivor.shardList(t, "--list"), func(s admin.ShardStatus) bool { return selected(s.ID) && !is(d, s) })
	})
	return time.Now()
}

// recover executes the plan with the command that sqsd recover prints, and returns the plan and the time at which that began.
func (d *disaster) recover(t *testing.T) (admin.RecoveryPlan, time.Time) {
	t.Helper()
	plan := d.survivor.recoveryPlan(t)
	for _, s := range plan.Shards {
		d.keptUntil[s.Shard] = time.UnixMilli(int64(s.Until))
	}
	for _, s := range d.shards {
		if _, planned := d.keptUntil[s.ID]; planned == d.keptQuorum(s.ID) {
			t.Errorf("shard %d had the voters %v and lost %v, but the plan is %+v", s.ID, s.Voters, d.lost, plan.Shards)
		}
	}
	began := time.Now()
	said := d.survivor.wantOutput(t, strings.TrimPrefix(doctor.RecoverCommand(&plan.Plan), "sqsd "), exitOK, "The recovery is complete")
	t.Logf("sqsd recover took %v for %d shards (control group: %v)", elapsed(began), len(plan.Shards), plan.ControlGroup)
	if len(plan.Import) > 0 && !strings.Contains(said, doctor.ImportCommand(plan.Import)) {
		t.Errorf("it does not name the import:\n%s", said)
	}
	return plan, began
}

// waitRepaired waits until all queues serve, and all shards have three replicas.
func (d *disaster) waitRepaired(t *testing.T, recoveryBegan time.Time) {
	t.Helper()
	waitSends(t, d.queues, recoveryBegan)
	t.Logf("all queues served again %v after the start of the recovery", elapsed(recoveryBegan))
	if time.Since(recoveryBegan) > recoverLimit {
		t.Errorf("that exceeds %v", recoverLimit)
	}
	d.waitShards(t, anyShard, isReplicated)
	t.Logf("all shards had three replicas after %v", elapsed(recoveryBegan))
	d.survivor.wantOutput(t, "status --wait 1m", exitOK)
}

// finish ends the load and accounts for all messages. It returns the number of lost ones.
func (d *disaster) finish(t *testing.T) (lost int) {
	t.Helper()
	d.drain()
	for _, q := range d.queues {
		if i := slices.IndexFunc(q.failures, func(f failedCall) bool { return isMissingQueue(f.err) }); i >= 0 {
			t.Errorf("%s: %v", q.name, q.failures[i].err)
		}
	}
	return d.auditMessages(t)
}

func elapsed(since time.Time) time.Duration { return time.Since(since).Round(10 * time.Millisecond) }

// loseTwo loses two voters of a shard, and checks that only the shards that they share are affected.
func (d *disaster) loseTwo(t *testing.T, ids []topology.NodeID) {
	t.Helper()
	d.lose(t, ids...)
	killed := time.Now()
	failover := d.waitShards(t, d.keptQuorum, hasLeader)
	t.Logf("lost nodes %v; shard 0 had %v; the shards with a quorum had leaders after %v", ids, d.shards[0].Voters, elapsed(killed))
	weakened := slices.DeleteFunc(slices.Clone(d.shards), func(s admin.ShardStatus) bool { return len(d.surviving(s.Voters)) != 2 })
	if len(weakened) == 0 {
		t.Errorf("no shard has lost exactly one replica: %+v", d.shards)
	}
	d.waitShards(t, d.keptQuorum, isReplicated)
	t.Logf("%d of them had lost a replica, and had three again after %v, with %v", len(weakened), elapsed(killed), disasterSettings[2:4])
	_, began := d.recover(t)
	d.waitRepaired(t, began)
	d.finish(t)
	var calls, during, after int
	for _, q := range d.queues {
		if !d.keptQuorum(q.shard) || !d.keptQuorum(q.sendShard) {
			continue
		}
		calls += q.calls
		for _, f := range q.failures {
			if f.began.Before(failover) {
				during++
				continue
			}
			after++
			t.Errorf("%s in shard %d, %v after the loss: %v", q.name, q.shard, f.began.Sub(killed), f.err)
		}
	}
	t.Logf("calls to the shards with a quorum: %d, of which %d failed during the failover and %d after it", calls, during, after)
}

func TestDisasterWithQuorumLossInShard0(t *testing.T) {
	d := startDisaster(t)
	d.loseTwo(t, d.shards[0].Voters[:2])
}

func TestDisasterThatSparesShard0(t *testing.T) {
	d := startDisaster(t)
	for _, s := range d.shards {
		others := slices.DeleteFunc(slices.Clone(s.Voters), func(id topology.NodeID) bool { return slices.Contains(d.shards[0].Voters, id) })
		if len(others) >= 2 {
			d.loseTwo(t, others[:2])
			return
		}
	}
	t.Fatalf("every shard shares two nodes with shard 0: %+v", d.shards)
}

// A survivor that was down before the loss lacks acknowledged requests, so the plan's times are put to the test.
func TestDisasterWithLaggingSurvivor(t *testing.T) {
	d := startDisaster(t)
	voters := d.shards[d.queues[0].shard].Voters
	lagging := voters[0]
	d.nodes[lagging-1].end(t, os.Kill)
	waitSends(t, d.queues, time.Now().Add(time.Second))
	d.lose(t, voters[1:]...)
	d.survivor = startChild(t, d.nodes[lagging-1].args...)
	d.waitShards(t, d.keptQuorum, hasLeader)
	_, began := d.recover(t)
	if d.waitRepaired(t, began); d.finish(t) == 0 {
		t.Error("no message is lost, so the survivor did not lag")
	}
}

// loseShard loses all replicas of the first queue's shard, and restarts it empty.
func (d *disaster) loseShard(t *testing.T) (plan admin.RecoveryPlan, began time.Time) {
	t.Helper()
	q := d.queues[0]
	d.lose(t, d.shards[q.shard].Voters...)
	d.survivor.recoveryPlan(t)
	d.survivor.wantOutput(t, fmt.Sprintf("recover --lost %s --yes", doctor.List(d.lost, ",")), exitFailed, "add --empty")
	plan, began = d.recover(t)
	d.wantWaiting(t)
	return plan, began
}

// wantWaiting checks that the first queue's shard waits for its import.
func (d *disaster) wantWaiting(t *testing.T) {
	t.Helper()
	q := d.queues[0]
	d.survivor.wantOutput(t, "status", exitUnhealthy, "wait for an import", fmt.Sprint("shard ", q.shard), "sqsd import --shard")
	_, err := d.survivor.client().GetQueueUrl(t.Context(), &sqs.GetQueueUrlInput{QueueName: &q.name})
	if err == nil || !strings.Contains(err.Error(), "StatusCode: 503") || !strings.Contains(err.Error(), "waits for the import") {
		t.Errorf("before the import: %v", err)
	}
}

// interruptImport uploads a backup up to the first queue's last message, as a client does that loses its connection.
func (d *disaster) interruptImport(t *testing.T, file string, shards []topology.ShardID) {
	t.Helper()
	data, err := os.ReadFile(file)
	must(t, err)
	at, end := d.survivor.atSocket(), bytes.LastIndex(data, fmt.Appendf(nil, "%q", d.queues[0].name))
	resp, err := at.http.Post(at.endpoint+"/archive/restore?shard="+doctor.List(shards, "&shard="), "", bytes.NewReader(data[:end]))
	must(t, err)
	if said := body(t, resp); resp.StatusCode == http.StatusOK {
		t.Fatalf("the interrupted import succeeded: %s", said)
	}
}

// rebuild starts the lost machines at once, with empty disks and their old settings.
func (d *disaster) rebuild(t *testing.T) {
	t.Helper()
	for _, id := range d.lost {
		must(t, os.RemoveAll(d.Dirs[id-1]))
		d.nodes[id-1] = launch(t, d.nodes[id-1].args...)
	}
	for _, id := range d.lost {
		if !d.nodes[id-1].waitServing(t) {
			t.Fatalf("the rebuilt node %d has exited:\n%s", id, d.nodes[id-1].stderr)
		}
	}
}

// waitSilentDoctors waits until every node finds the cluster healthy.
func (d *disaster) waitSilentDoctors(t *testing.T) {
	t.Helper()
	var last string
	defer func() { t.Logf("sqsd doctor: %s", last) }()
	for _, c := range d.nodes {
		eventually(t, func() bool {
			last, _ = c.tryUsers(t, "doctor")
			return strings.Contains(last, "no problems found")
		})
	}
}

// TestDisasterRunbook follows "Disaster recovery" in docs/troubleshoot/data-loss.md to its end.
func TestDisasterRunbook(t *testing.T) {
	d := startDisaster(t)
	file, backedUp := filepath.Join(shortDir(t), "backup.jsonl"), time.Now()
	d.nodes[0].wantOutput(t, "backup "+file, exitOK)
	waitSends(t, d.queues, time.Now().Add(time.Second))
	plan, began := d.loseShard(t)
	for _, shard := range plan.Import {
		d.keptUntil[shard] = backedUp
	}

	d.interruptImport(t, file, plan.Import)
	d.wantWaiting(t)
	command := strings.NewReplacer("sqsd ", "", "BACKUP", file).Replace(doctor.ImportCommand(plan.Import))
	d.survivor.wantOutput(t, command+" --dry-run", exitOK)
	d.wantWaiting(t)
	t.Log(strings.TrimSpace(d.survivor.wantOutput(t, command, exitOK)))
	d.survivor.wantOutput(t, command, exitOK, " 0 new messages")
	d.waitRepaired(t, began)

	d.rebuild(t)
	members := slices.DeleteFunc([]int{1, 2, 3, 4, 5, 6, 7, 8, 9}, func(id int) bool { return slices.Contains(d.lost, topology.NodeID(id)) })
	d.waitPlaced(t, members[0], disasterShards, members...)
	d.waitSilentDoctors(t)
	t.Logf("nodes %v were rebuilt, and the cluster was healthy %v after the start of the recovery", d.lost, elapsed(began))
	d.finish(t)
}

func TestDisasterWithoutASurvivorOrABackup(t *testing.T) {
	d := startDisaster(t)
	d.loseShard(t)
	d.survivor.wantOutput(t, "backup --partial "+filepath.Join(shortDir(t), "rest.jsonl.gz"), exitFailed, "the backup is partial")
	d.survivor.wantOutput(t, "recover --no-backup", exitOK, "Resumed shard")
	if _, err := d.survivor.client().GetQueueUrl(t.Context(), &sqs.GetQueueUrlInput{QueueName: &d.queues[0].name}); !isMissingQueue(err) {
		t.Errorf("after --no-backup: %v", err)
	}
	d.survivor.wantOutput(t, "status --wait 1m", exitOK)
	d.survivor.wantOutput(t, "recover --no-backup", exitOK, "No shard waits")
}
