package sim

import (
	"slices"
	"time"

	"sqsd/model"
	"sqsd/node"
	"sqsd/node/queue"
	"sqsd/wire"
)

// Shards may be added while the cluster serves requests. A new shard has its replicas from the start, but owns no queues. An
// operator announces it to shard 0, then to the new shard, then to its parent, which moves queues there. In some runs the operator
// delays the last step until the parent transfers messages to another shard, and that transfer is slowed.

// splits are the shards that come later.
type splits struct {
	world  *World
	random random
	shards int  // that the cluster has by now
	still  bool // the replica that is advancing lets a queue stand still
	// behind is the latest time at which a queue stood still with more than one part left to copy.
	behind time.Duration

	parent node.ShardID // of the latest shard
	letGo  func()       // tells the parent, if that waits for messages that leave it; else nil
	slow   bool         // the next frame of a node to itself has such messages
}

func newSplits(w *World) *splits {
	return &splits{world: w, random: newRandom(w.plan.environment(), "splits"), shards: w.plan.cluster.first()}
}

// first is how many shards the cluster begins with.
func (c *clusterPlan) first() int { return c.shards - c.later }

func (s *splits) start() {
	if s.shards < s.world.plan.cluster.shards {
		s.after(s.random.spread(s.world.plan.Chaos/4), s.next)
	}
}

// after lets the operator pause, but not beyond the time of faults: then the run waits for the shards.
func (s *splits) after(pause time.Duration, step func()) {
	w := s.world
	w.after(min(pause, max(0, w.plan.Chaos-w.now)), step)
}

// next adds a shard, and later the one after it. The queues of the one before may still be on their way.
func (s *splits) next() {
	s.shards++
	latest := s.shards - 1
	s.parent = node.ParentOf(node.ShardID(latest), s.world.plan.cluster.first())
	s.tell(0, false, func() { s.tell(latest, false, s.awaitTransfer) })
}

// awaitTransfer notifies the parent now, or as soon as it starts a transfer within a time limit.
func (s *splits) awaitTransfer() {
	w, told := s.world, false
	letGo := func() {
		if !told {
			told, s.letGo = true, nil
			s.tell(int(s.parent), true, func() {
				w.probe("operator: shard added")
				s.start()
			})
		}
	}
	if w.plan.cluster.slowTransfer == 0 {
		letGo()
		return
	}
	s.letGo = letGo
	s.after(w.plan.Chaos/3, letGo)
}

// seeTransfer is called when a shard is about to send messages to another one.
func (s *splits) seeTransfer(shard node.ShardID) {
	if s.letGo != nil && shard == s.parent {
		s.world.after(0, s.letGo)
		s.slow = true
	}
}

// takeDelay is how much longer the frame takes that a node sends to itself now.
func (s *splits) takeDelay() (d time.Duration) {
	if s.slow {
		s.slow, d = false, s.world.plan.cluster.slowTransfer
	}
	return d
}

// tell tells a shard how many there are, until some node has answered.
func (s *splits) tell(shard int, leave bool, then func()) {
	w, answered := s.world, false
	cmd := &queue.SplitCommand{Shards: uint32(s.shards), Migrate: leave}
	if p := oneOf(s.random, w.cluster()...); p.alive {
		p.event(shard, func() {
			p.members[shard].replica.Submit(&node.Call{Request: cmd, Done: func(r node.Result) {
				if r.Err == nil && !answered {
					answered = true
					then()
				}
			}})
		})
	}
	w.after(w.plan.cluster.callTimeout/4, func() {
		if !answered {
			answered = true // the next attempt counts
			s.tell(shard, leave, then)
		}
	})
}

// finish waits until all queues are where they belong. A shard may lack the format for that, as a node has stopped for good before it said
// that it knows it. Then no more shards are added.
func (s *splits) finish() {
	w := s.world
	if w.plan.cluster.later == 0 {
		return
	}
	for g := range w.plan.cluster.shards {
		if w.having(g)[0].members[g].replica.Status().Format < 3 {
			return
		}
	}
	isOver := func() bool {
		if s.shards < w.plan.cluster.shards {
			return false
		}
		for g := range w.plan.cluster.shards {
			for _, p := range w.remaining() {
				if !w.led() || w.leads(p, g) && p.members[g].replica.QueuesToMove() > 0 {
					return false
				}
			}
		}
		return true
	}
	if !w.until(w.now+w.plan.Chaos+4*recovery, isOver) {
		w.violate(model.Live, "", "a shard split is still unfinished long after all faults ended")
	}
}

// noteCommand is called for every command that a replica applies.
func (s *splits) noteCommand(cmd wire.Request, result queue.Result) {
	if _, leaves := cmd.(*queue.FreezeCommand); leaves && result.Err == nil {
		s.still = true
	}
	if part, arrives := cmd.(*queue.IngestCommand); arrives && !part.IsPrecopy() && !part.Last {
		s.behind = s.world.now
	}
}

// checkStill runs after a replica has advanced. A queue that is frozen for a cutover must not change, and the freeze is too brief for
// the periodic checks to see it.
func (s *splits) checkStill(p *process, shard int) {
	if s.still && slices.Contains(s.world.sound(), p) {
		if err := p.members[shard].replica.Check(); err != nil {
			s.world.violate(model.NoSilentCorruption, "", "node %d, %v: a queue changed while frozen for the cutover: %v", p.id,
				model.Shard(shard), err)
		}
	}
	s.still = false
}

// follow submits a call again whose queue has gone to a later shard, and says whether it has.
func (op *operation) follow(result node.Result) bool {
	if !node.IsRedirect(result) {
		return false
	}
	w, p := op.client.world, op.node
	w.probe("request follows its queue to a later shard")
	op.shard = node.NextShard(op.Request.Queue(), w.plan.cluster.first(), op.shard)
	p.event(int(op.shard), func() { p.members[op.shard].replica.Submit(op.call) })
	return true
}
