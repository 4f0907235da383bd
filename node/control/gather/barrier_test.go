package gather

import (
	"bytes"
	"context"
	"encoding/gob"
	"errors"
	"io"
	"testing"
	"testing/synctest"
	"time"

	"sqsd/node/disk/memdisk"
	"sqsd/node/host"
	"sqsd/node/replica"
	"sqsd/node/task/goroutine"
	"sqsd/node/topology"
	"sqsd/node/topology/cluster"
)

// noReplicas are the loops of a node that is a member of no shard. The leaders respond to its reads at readIndex.
type noReplicas struct {
	host.Loops
	readIndex uint64
}

func (l noReplicas) Submit(_ topology.ShardID, c *replica.Call) {
	c.Done(replica.Result{At: replica.Position{Index: l.readIndex}})
}

func (noReplicas) Open(replica.Config) error                                                { return nil }
func (noReplicas) Inspect(_ []topology.ShardID, _ func(int, *replica.Replica), done func()) { done() }

// stuckPeer is a network in which node 2 reports shard 0, but never reaches a barrier.
type stuckPeer struct{ Network }

func (stuckPeer) Known() cluster.Peers         { return cluster.Peers{2: "b:2"} }
func (stuckPeer) Reaches(topology.NodeID) bool { return true }

func (stuckPeer) Request(context.Context, topology.NodeID, string, []byte) (io.ReadCloser, error) {
	var body bytes.Buffer
	return io.NopCloser(&body), gob.NewEncoder(&body).Encode([]shardResult[host.Total]{{}})
}

func (stuckPeer) Stream(ctx context.Context, _ topology.NodeID, _ string) (io.ReadCloser, io.WriteCloser, error) {
	<-ctx.Done()
	return nil, nil, ctx.Err()
}

// backUpFromStuckPeer returns the error of a backup whose only source has applied no entry.
func backUpFromStuckPeer(t *testing.T, readIndex uint64, partial bool) (failure error) {
	synctest.Test(t, func(t *testing.T) {
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()
		rt, log := goroutine.Runtime{}, memdisk.Open(func(done func()) { done() }).Log
		h, err := host.Open(ctx, host.Config{Replica: replica.Config{Shards: 1}, Runtime: rt, Loops: noReplicas{readIndex: readIndex}, Log: log})
		if err != nil {
			t.Fatal(err)
		}
		failure = New(rt, 1, h, stuckPeer{}).AtBarrier(ctx, partial, nil)
	})
	return failure
}

func TestBackupFailsIfAReplicaNeverReachesTheBarrier(t *testing.T) {
	if err := backUpFromStuckPeer(t, 0, false); !errors.Is(err, errBarrierTimeout) {
		t.Errorf("got %v, want the timeout of the barrier", err)
	}
}

func TestBackupDoesNotTakeItsBarrierFromALaggingReplica(t *testing.T) {
	for _, partial := range []bool{false, true} { // the shard has a quorum, so a partial backup must not omit it either
		err := backUpFromStuckPeer(t, 1, partial)
		if missing, ok := errors.AsType[*PartialError](err); !ok || !errors.Is(missing.Why[2], errStale) {
			t.Errorf("partial %t: got %v, want %v", partial, err, errStale)
		}
	}
}

func TestBackupReadsALocalReplicaOnlyIfItHasCaughtUp(t *testing.T) {
	leader := []shardResult[host.Total]{{from: 2, Is: host.Total{Status: replica.Status{Applied: 1000}}}}
	for applied, want := range map[uint64]topology.NodeID{998: 1, 500: 2} {
		own := replica.Status{Member: 1, Leader: 2, Applied: applied, Members: topology.Members{Voters: []topology.NodeID{1, 2, 3}}}
		if got := (&Gatherer{self: 1}).chooseReplicas(leader, []replica.Status{own}); len(got[want]) != 1 {
			t.Errorf("with %d of 1000 entries applied, the sources are %v", applied, got)
		}
	}
}
