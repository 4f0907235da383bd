package daemon

import (
	"context"
	"io"
	"log/slog"
	"slices"
	"testing"
	"testing/synctest"

	"sqsd/node/control/membership"
	"sqsd/node/control/survey"
	"sqsd/node/replica"
	"sqsd/node/task/goroutine"
	"sqsd/node/topology"
)

// savedReplicas is a directory that records which replicas it was asked to save.
type savedReplicas struct {
	Directory
	shards []topology.ShardID
}

func (s *savedReplicas) KeepDiverged(shard topology.ShardID, _ uint64, _ func(io.Writer) error) error {
	s.shards = append(s.shards, shard)
	return nil
}

// The node knows no registry, so its removals wait indefinitely.
func TestWaitingRemovalDelaysNoOtherDivergedReplica(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx, cancel := context.WithCancel(t.Context())
		defer cancel()
		dir := &savedReplicas{}
		d := New(Config{Runtime: goroutine.Runtime{}, Logger: slog.New(slog.DiscardHandler)})
		d.dir = dir
		d.Members = membership.New(membership.Config{Self: 1, Runtime: d.rt, Parts: &survey.Parts{}})

		shards := []topology.ShardID{0, 1}
		go func() {
			for _, shard := range shards {
				_ = d.rebuild(ctx, replica.Status{Shard: shard, Member: 1, Diverged: true})
			}
		}()

		synctest.Wait()
		if !slices.Equal(dir.shards, shards) {
			t.Errorf("saved the replicas of shards %v, want %v", dir.shards, shards)
		}
	})
}
