package recovery

import (
	"context"
	"slices"

	"sqsd/node/control/survey"
	"sqsd/node/topology"
	"sqsd/wire"
)

// Plan says what a recovery would do. It is part of the admin API.
type Plan struct {
	// Lost are the nodes that a recovery declares permanently lost: those that are unreachable, and those that an interrupted recovery has
	// already fenced, which Fenced lists too.
	Lost   []topology.NodeID `json:"lost"`
	Fenced []topology.NodeID `json:"fenced,omitempty"`
	// Survivors are the nodes that responded. Minority means that they are fewer than the lost ones. That is also what the small side of a
	// network partition sees, while the other side keeps serving.
	Survivors []topology.NodeID `json:"survivors,omitempty"`
	Minority  bool              `json:"minority,omitzero"`
	// Shards are the shards that cannot elect a leader without those nodes. ControlGroup says the same of the control group, which has no
	// queues.
	Shards       []ShardPlan `json:"shards"`
	ControlGroup bool        `json:"controlGroup,omitzero"`
	// BlocksUpgrade means that the data of an older release cannot be upgraded, because the survivors are no majority of the nodes.
	BlocksUpgrade bool `json:"blocksUpgrade,omitzero"`
	// Import are the shards whose queues are to be imported from a backup, because they have no survivor or were restarted empty.
	Import []topology.ShardID `json:"import,omitempty"`
	// Quarantined lists the survivors' quarantined data, which may hold messages that their replicas lack. A recovery keeps it, but does not
	// read it.
	Quarantined []Quarantine `json:"quarantined,omitempty"`
}

// Quarantine locates the data that a node held before it rejoined.
type Quarantine struct {
	Node topology.NodeID `json:"node"`
	Path string          `json:"path"`
}

// ShardPlan says from which replica a shard continues, and what that may cost.
type ShardPlan struct {
	Shard topology.ShardID `json:"shard"`
	// Survivor is the node with the most up-to-date replica. It is 0 if there is none, and so are the remaining fields.
	Survivor topology.NodeID `json:"survivor,omitzero"`
	// Until is the queue time that the survivor has reached. Requests that took effect before it are kept; later ones may be undone.
	Until  wire.Time `json:"until,omitzero"`
	Queues []string  `json:"queues"`
	Topics []string  `json:"topics,omitempty"`
	// Messages counts the survivor's messages. InFlight of them may have been deleted since, and InTransfer more may have reached another
	// shard.
	Messages   int `json:"messages"`
	InFlight   int `json:"inFlight"`
	InTransfer int `json:"inTransfer"`
	// Added means that a split has added the shard. Queues that the split moved here after Until are lost with all their messages.
	Added bool `json:"added,omitzero"`
}

// IsNeeded reports whether a group has lost its quorum, the lost nodes block an upgrade, or a recovery was interrupted.
func (p *Plan) IsNeeded() bool {
	return len(p.Shards) > 0 || p.ControlGroup || p.BlocksUpgrade || len(p.Fenced) > 0
}

// ShardIDs lists the shards of the plan.
func (p *Plan) ShardIDs() (ids []topology.ShardID) {
	for _, s := range p.Shards {
		ids = append(ids, s.Shard)
	}
	return ids
}

// Plan returns what a recovery would do now. It changes nothing.
func (c *Coordinator) Plan(ctx context.Context) (*Plan, error) {
	s, err := c.survey(ctx)
	if err != nil {
		return nil, err
	}

	p := c.plan(s)
	for i := range p.Shards {
		if shard := &p.Shards[i]; shard.Survivor != 0 {
			a, err := c.ask(ctx, shard.Survivor, workTimeout, request{Queues: &queuesRequest{Shard: shard.Shard}})
			if err != nil {
				return nil, err
			}
			shard.Queues = a.Queues
			shard.Topics = a.Topics
		}
	}
	return p, nil
}

// plan returns the plan for a survey, without the names of queues and topics.
func (c *Coordinator) plan(s *inventory) *Plan {
	p := &Plan{Fenced: without(s.fenced, s.registry.Lost()), Quarantined: s.quarantined}
	p.Lost = survey.Union(s.absent, p.Fenced)
	p.Survivors = s.survivors
	p.Minority = len(s.survivors) < len(p.Lost)
	p.BlocksUpgrade = len(s.survivors) <= len(s.absent) && !c.cfg.Members.MajorityIsUpgraded()

	for _, g := range s.groups {
		switch best := g.best(); {
		case !g.isLost():
		case g.id() == topology.ControlShard:
			p.ControlGroup = true
		case g.isEmpty():
			p.Shards = append(p.Shards, ShardPlan{Shard: g.id()})
		default:
			p.Shards = append(p.Shards, ShardPlan{
				Shard: g.id(), Survivor: best.node(), Until: best.Time, Messages: best.Messages, InFlight: best.InFlight,
				InTransfer: best.InTransfer, Added: c.isAdded(g.id()),
			})
		}
	}

	for _, g := range s.shards() {
		// A queue that had yet to leave an empty parent is imported into the shard that it belongs to.
		inherits := c.isAdded(g.id()) && !s.isSettled(g.id()) && slices.Contains(p.Import, topology.ParentOf(g.id(), c.cfg.Host.InitialShards()))
		if g.isEmpty() || g.best().AwaitsImport || inherits {
			p.Import = append(p.Import, g.id())
		}
	}
	return p
}

// isAdded reports whether a split has added a shard.
func (c *Coordinator) isAdded(shard topology.ShardID) bool {
	return int(shard) >= c.cfg.Host.InitialShards()
}

// isSettled reports whether the split that added a shard is complete.
func (s *inventory) isSettled(shard topology.ShardID) bool { return int(shard) < s.registry.Settled }
