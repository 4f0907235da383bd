package recovery

import (
	"context"
	"errors"
	"fmt"
	"math"
	"slices"
	"time"

	"github.com/go-json-experiment/json"

	"sqsd/node/access/users"
	"sqsd/node/codec"
	"sqsd/node/control/controller"
	"sqsd/node/control/gather"
	"sqsd/node/control/membership"
	"sqsd/node/control/survey"
	"sqsd/node/host"
	"sqsd/node/peers"
	"sqsd/node/queue"
	"sqsd/node/replica"
	"sqsd/node/task"
	"sqsd/node/topology"
	"sqsd/node/topology/cluster"
)

// Config holds the parts of the node that a coordinator uses. All but the functions are required.
type Config struct {
	Self    topology.NodeID
	Cluster cluster.ID   // zero for a single-node server; Peers has the current ID
	Format  codec.Format // the newest that this node supports
	Runtime task.Runtime
	Host    *host.Host
	Members *membership.Reconciler
	Peers   *peers.Table
	Users   *users.Database
	Network interface {
		membership.Connections
		gather.Requester
	}
	// Quarantines returns the paths of the node's quarantined data, and KeepQuarantine durably prevents its automatic deletion.
	Quarantines    func() (latest string, all []string)
	KeepQuarantine func() error
}

// Coordinator plans and executes recoveries, and serves the requests of other nodes' coordinators.
type Coordinator struct{ cfg Config }

// New returns a node's coordinator.
func New(cfg Config) *Coordinator { return &Coordinator{cfg} }

// Confirmation is the operator's consent to a [Plan]. It is part of the admin API.
type Confirmation struct {
	Lost   []topology.NodeID  `json:"lost"`           // the nodes that will never return with their data
	Shards []topology.ShardID `json:"shards"`         // the shards that may be recovered
	Empty  bool               `json:"empty,omitzero"` // restart the shards without a survivor empty
}

// ErrNotNeeded rejects a recovery while all groups have a quorum.
var ErrNotNeeded = errors.New("there is nothing to recover: every shard has a quorum of reachable replicas")

// Recover executes a recovery, and calls report with its progress. It can be repeated after any failure.
func (c *Coordinator) Recover(ctx context.Context, confirmed Confirmation, report func(text string)) error {
	s, err := c.surveyConfirmed(ctx, confirmed)
	if err != nil {
		return err
	}
	if !c.plan(s).IsNeeded() {
		return ErrNotNeeded
	}

	// A confirmed node is no longer absent if it has been removed since the plan, but the recovery still abandons its data.
	known := slices.DeleteFunc(slices.Clone(confirmed.Lost), func(id topology.NodeID) bool { return s.registry.Node(id) == nil })
	lost := survey.Union(s.fenced, survey.Union(s.absent, known))
	if err := c.fence(ctx, lost); err != nil {
		return fmt.Errorf("cannot fence the lost nodes: %w", err)
	}

	// Only now are the logs of the lost shards final, so the replicas are chosen from a second survey.
	if s, err = c.surveyConfirmed(ctx, confirmed); err != nil {
		return err
	}
	if err := s.checkFenced(); err != nil {
		return err
	}
	report(fmt.Sprintf("nodes %v are fenced", lost))

	// Shards that splits have added come before their parents, which must not serve the queues that they have already handed over.
	for _, g := range slices.Backward(s.groups) {
		if g.isLost() {
			if err := c.recoverGroup(ctx, s, g); err != nil {
				return fmt.Errorf("cannot recover %s: %w", g.id().Name(), err)
			}
			report(fmt.Sprintf("%s continues on node %d", g.id().Name(), g.best().node()))
		}

		if g.id() == topology.ControlShard && s.registry.Home() != g.id() {
			if err := c.moveRegistry(ctx, s, g); err != nil {
				return fmt.Errorf("cannot move the node registry to the control group: %w", err)
			}
		}
	}

	err = c.record(ctx, s)
	if len(c.cfg.Host.Groups()) > len(s.groups) { // the end of the registry's log has added it
		return errors.New("the recovered node registry names a group that the plan did not have: run the command again")
	} else if err != nil {
		return fmt.Errorf("cannot update the node registry: %w", err)
	}
	return nil
}

// surveyConfirmed surveys the cluster, and fails unless the operator has consented to what a recovery would do now.
func (c *Coordinator) surveyConfirmed(ctx context.Context, confirmed Confirmation) (*inventory, error) {
	s, err := c.survey(ctx)
	if err != nil {
		return nil, err
	}

	if others := without(s.absent, confirmed.Lost); len(others) > 0 {
		return nil, fmt.Errorf("nodes %v are unreachable too: start them, or declare them lost", others)
	}
	for _, id := range confirmed.Lost {
		if slices.Contains(s.survivors, id) {
			return nil, fmt.Errorf("node %d is not lost: it is running", id)
		}
	}

	for _, g := range s.shards() {
		if g.isLost() && !slices.Contains(confirmed.Shards, g.id()) { // a leader takes a while to notice that it has lost its quorum
			return nil, fmt.Errorf("%s has lost its quorum too, but was not in the plan: run the command again", g.id().Name())
		}
		if g.isEmpty() && !confirmed.Empty {
			return nil, fmt.Errorf("%s has no surviving replica, and can only be restarted empty", g.id().Name())
		}
	}
	return s, nil
}

// fence makes all reachable nodes reject the lost ones and keep their own quarantined data. A lost node that has just returned is told
// too, and fences itself.
func (c *Coordinator) fence(ctx context.Context, lost []topology.NodeID) error {
	lost = append([]topology.NodeID{}, lost...) // never nil: no node is lost if all replicas of a shard were quarantined

	ids := c.reachable()
	asking := task.NewGroup(c.cfg.Runtime)
	errs := make([]error, len(ids))
	for i, id := range ids {
		asking.Go(func() { _, errs[i] = c.ask(ctx, id, reportTimeout, request{Fence: lost}) })
	}
	asking.Wait()
	return errors.Join(errs...)
}

// checkFenced fails unless the lost nodes can no longer exchange frames with any survivor.
func (s *inventory) checkFenced() error {
	if open := survey.Union(s.absent, s.admitted); len(open) > 0 {
		return fmt.Errorf("nodes %v are not fenced everywhere yet: try again", open)
	}
	return nil
}

// recoverGroup has the best replica of a group continue it.
func (c *Coordinator) recoverGroup(ctx context.Context, s *inventory, g group) error {
	best := g.best()
	rec := replica.Recovery{
		From: best.End, Term: g.nextTerm(len(s.fenced)), Members: g.latestMembers(), Namespace: s.namespace, Users: s.users,
		Epoch: s.epoch(), Empty: g.isEmpty() && g.id() != topology.ControlShard,
	}
	rec.Nodes = s.registryFor(g)

	heirs := c.heirs(s, g.id())
	for _, heir := range heirs {
		if topology.ParentOf(heir.id(), c.cfg.Host.InitialShards()) == g.id() {
			rec.Gives = int(heir.id()) + 1
		}
	}

	if best.SplitDone < rec.Gives && !g.isEmpty() {
		for _, heir := range heirs { // in order, so that a queue is seen even if it moves on meanwhile
			names, err := c.latestQueues(ctx, heir)
			if err != nil {
				return err
			}
			rec.Moved = append(rec.Moved, names...)
		}
	}

	_, err := c.ask(ctx, best.node(), workTimeout, request{Recover: &recoverRequest{g.id(), rec}})
	return err
}

// epoch returns a number that grows from one recovery of a group to the next, even if no survivor remembers the earlier one. A group loses
// its quorum again only if another node is fenced, or quarantines its replicas and rejoins under a higher ID.
func (s *inventory) epoch() uint32 {
	ids := survey.Union(s.survivors, s.fenced)
	for _, n := range s.registry.Nodes {
		ids = append(ids, n.ID)
	}
	return uint32(len(s.fenced)) + uint32(slices.Max(ids))
}

// registryFor returns the registry for a shard 0 that has none, or may not name the control group. A restarted node looks there, and would
// write there unless it learns that the registry has moved.
func (s *inventory) registryFor(g group) queue.Nodes {
	hasMoved := s.registry.Home() != 0
	keepsRegistry := s.registry.Version > 0 && !g.isEmpty() && !hasMoved
	if g.id() != 0 || keepsRegistry {
		return queue.Nodes{}
	}

	document, _ := json.Marshal(s.latestRegistry()) // cannot fail
	record := queue.Nodes{Version: 1, Document: string(document)}
	if hasMoved {
		// It replaces any record in the unapplied entries, whose changes a recovery may undo. Shard 0 stores no later one.
		record.Version = math.MaxUint64
	}
	return record
}

// latestRegistry returns a copy of the surveyed registry, or a first version. A controller that created that would take the other survivors
// for removed nodes.
func (s *inventory) latestRegistry() *controller.Registry {
	r := s.registry.Clone()
	if r.Version == 0 {
		r.Version = 1
		r.RecordRecovery(s.survivors, nil)
	}
	return r
}

// moveRegistry stores the registry in a control group whose creation only the lost nodes have recorded. Otherwise a controller would later
// create a second one.
func (c *Coordinator) moveRegistry(ctx context.Context, s *inventory, control group) error {
	r := s.latestRegistry()
	r.Control = control.best().Members.Voters
	if control.isLost() {
		r.Control = []topology.NodeID{control.best().node()}
	}
	c.cfg.Members.Adopt(r)
	s.registry = r // a recovered shard 0 must name the control group
	return c.cfg.Members.UpdateRegistry(ctx, func(*controller.Registry) {})
}

// heirs returns the shards that may have received queues from a shard, directly or not, in order.
// A new shard has accepted none before its first upgrade.
func (c *Coordinator) heirs(s *inventory, from topology.ShardID) (heirs []group) {
	ids := []topology.ShardID{from}
	for _, g := range s.shards() {
		accepts := g.isLost() || slices.ContainsFunc(g, func(r candidate) bool { return r.Format >= codec.FormatSplits })
		if c.isAdded(g.id()) && accepts && slices.Contains(ids, topology.ParentOf(g.id(), c.cfg.Host.InitialShards())) {
			heirs = append(heirs, g)
			ids = append(ids, g.id())
		}
	}
	return heirs
}

// latestQueues returns the names of the queues in a shard that has a quorum, or has just been recovered.
func (c *Coordinator) latestQueues(ctx context.Context, g group) ([]string, error) {
	a, err := c.ask(ctx, g.best().node(), workTimeout, request{Queues: &queuesRequest{g.id(), true}})
	return a.Queues, err
}

// recordTimeout limits the wait for the group that stores the registry. That may be a lost control group which the survey did not find.
const recordTimeout = 10 * time.Second

// record marks the fenced nodes as lost in the registry. If that was rolled back, it also enters the shards and nodes that it lacks.
func (c *Coordinator) record(ctx context.Context, s *inventory) error {
	ctx, cancel := c.cfg.Runtime.WithTimeout(ctx, recordTimeout, nil)
	defer cancel()
	return c.cfg.Members.UpdateRegistry(ctx, func(r *controller.Registry) {
		for _, g := range s.shards()[min(len(s.shards()), c.cfg.Host.InitialShards()+len(r.AddedShards)):] {
			r.AddedShards = append(r.AddedShards, []topology.NodeID{g.best().node()})
		}
		r.RecordRecovery(s.survivors, s.fenced)
	})
}

// Resume ends the wait for an import in some shards. They report missing queues as missing from then on.
func (c *Coordinator) Resume(ctx context.Context, shards []topology.ShardID) error {
	for _, shard := range shards {
		if int(shard) >= c.cfg.Host.Shards() {
			return fmt.Errorf("the cluster has no %s", shard.Name())
		}
		if _, err := c.cfg.Host.DoWithRetry(ctx, shard, &queue.ResumeCommand{}); err != nil {
			return fmt.Errorf("%s: %w", shard.Name(), err)
		}
	}
	return nil
}
