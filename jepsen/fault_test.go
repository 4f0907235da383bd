//go:build unix

package jepsen

import (
	"slices"
	"testing"
	"time"
)

// Under every fault, scenario.finish checks that each acknowledged send is delivered, no message is delivered twice within its visibility
// timeout or after an acknowledged delete, and clients see no status but 200 and 503.

func TestLeaderKill(t *testing.T) {
	s := newScenario(t)
	s.begin(s.loadOfAllShards(DefaultTimeout))
	for i := range *kills {
		// Rotate over the shards, because successive shards prefer different leaders.
		queue := s.load.Queues[i%len(s.load.Queues)]
		leader := s.leaderOf(queue)
		outage := s.disturb("kill -9 of the leader of "+queue, leader.Kill, leader.Start)
		if outage.Gap >= *maxOutage {
			t.Errorf("kill %d: no send to queue %s succeeded for %v, want less than %v", i+1, outage.Queue, outage.Gap, *maxOutage)
		}
	}
	s.finish()
}

func TestFaultsInTurn(t *testing.T) {
	s := newScenario(t)
	load := s.loadOfAllShards(2 * time.Second) // a paused node does not respond, so clients must time out
	load.Bursts = Bursts{Queue: "bursts", Clients: 4, Sizes: []int{250_000, 64_000}, Pause: 2 * time.Second}
	s.begin(load)
	for range *rounds {
		leader := s.leader()
		s.disturb("pause of the leader", leader.Pause, leader.Resume)
		for _, partition := range []struct {
			name     string
			from, to LinkState
		}{
			{"leader isolated, connections refused", Refusing, Refusing},
			{"leader isolated, all bytes lost", Blackhole, Blackhole},
			{"bytes from the leader lost", Blackhole, Healthy},
			{"bytes to the leader lost", Healthy, Blackhole},
		} {
			leader := s.leader()
			s.disturb(partition.name, func() error {
				s.cluster.Isolate(leader, partition.from, partition.to)
				return nil
			}, func() error {
				s.cluster.Heal()
				return nil
			})
		}
		s.disturb("kill -9 of all nodes", s.killAll, func() error { return nil })
	}
	s.finish()
	if !slices.ContainsFunc(s.history.Attempts(), receivedLarge) {
		t.Error("no large message was received")
	}
}

// killAll kills all nodes before it restarts any.
func (s *scenario) killAll() error {
	for _, n := range s.cluster.Nodes {
		if err := n.Kill(); err != nil {
			return err
		}
	}
	return s.cluster.Start(withWaitLimit(s.T))
}
