package membership

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	"sqsd/node/control/controller"
	"sqsd/node/replica"
	"sqsd/node/task"
	"sqsd/node/topology"
)

// reconcile applies a node's desired state to all groups in turn, and calls report with each group's progress. The error names the group
// at which it failed.
func (r *Reconciler) reconcile(
	ctx context.Context, want desired, id topology.NodeID, report func(shard topology.ShardID, text string),
) error {
	for shard := range r.groups {
		if _, err := r.retry(ctx, request{Shard: shard, Desired: want, Node: id}, report); err != nil {
			return fmt.Errorf("%s: %w", r.resolve(shard).Name(), err)
		}
		if shard == home && r.isRetiredBesideLostShard(ctx, id) { // such a shard cannot confirm it
			break
		}
	}
	return nil
}

// isRetiredBesideLostShard reports whether some shard has no leader, although the registry lists a node as removed and no shard has it.
func (r *Reconciler) isRetiredBesideLostShard(ctx context.Context, id topology.NodeID) bool {
	if r.known().Version == 0 {
		return false
	}
	now := r.collectView(ctx)
	return r.known().Is(id, controller.Removed) && !now.Complete() && now.Covers(id) && now.ReplicaCount(id) == 0
}

// retry sends a request to the shard's leader, with backoff, until the leader completes or rejects it. It returns the last response.
func (r *Reconciler) retry(ctx context.Context, q request, report func(topology.ShardID, string)) (response, error) {
	return r.retryWhile(ctx, q, always, report)
}

func always() bool { return true }

// retryWhile is like retry, but asks isNeeded before each attempt, and ends without an error once that is false.
func (r *Reconciler) retryWhile(
	ctx context.Context, q request, isNeeded func() bool, report func(topology.ShardID, string),
) (response, error) {
	to := r.cfg.Self
	shard := q.Shard
	reported := ""
	for pause := minPause; isNeeded(); pause = min(pause*5/4, maxPause) {
		q.Shard = r.resolve(shard)
		a := r.ask(ctx, to, q)
		switch {
		case a.State == rejected:
			return a, errors.New(a.Text)
		case a.Text != "" && a.Text != reported && a.Leader == 0:
			reported = a.Text
			report(q.Shard, reported)
		}

		if a.State == done {
			return a, nil
		}

		q.Member = cmp.Or(a.Member, q.Member)
		q.Since = cmp.Or(q.Since, a.Since)
		q.Token = cmp.Or(a.Token, q.Token)
		if err := task.Sleep(ctx, r.rt, pause); err != nil {
			return a, fmt.Errorf("%s: %w", reported, err)
		}
		to = r.next(to, a)
	}
	return response{}, nil
}

// reconcileHere executes a request if this node leads the shard.
func (r *Reconciler) reconcileHere(ctx context.Context, q request) response {
	all, err := r.cfg.Replicas.GroupStatus()
	s, isOpen := statusOf(all, q.Shard)
	switch {
	case err != nil:
		return response{State: elsewhere, Text: fmt.Sprintf("node %d: %v", r.cfg.Self, err)}
	case q.Desired == look:
		return r.lookHere(ctx, q, all)
	case slices.Contains(ofNode, q.Desired):
		return r.changeHere(q, all)
	case !isOpen && q.Shard != topology.ControlShard:
		return response{State: rejected, Text: fmt.Sprintf("node %d does not know shard %d", r.cfg.Self, q.Shard)}
	case s.Leader == 0 && !s.Members.Has(s.Member): // this node does not have the shard
		return response{State: elsewhere, Text: "looking for the leader"}
	case !s.Leading:
		return r.notHere(s.Leader)
	}
	return r.reconcileAsLeader(ctx, q, s.Members)
}

// reconcileAsLeader executes a request for a group that this node leads.
func (r *Reconciler) reconcileAsLeader(ctx context.Context, q request, members topology.Members) response {
	if a, handled := r.reconcileInRegistry(ctx, q, members); handled {
		return a
	}
	return r.reconcileMembers(ctx, q, members)
}

// reconcileMembers takes the next step toward a desired state in a group's own membership.
func (r *Reconciler) reconcileMembers(ctx context.Context, q request, members topology.Members) response {
	if now := members.ID(q.Node); now > q.member() && !members.WasRemoved(q.Node) {
		if q.Desired == drop { // it concerns one replica, not the node
			return response{State: done, Text: fmt.Sprintf("that replica of node %d is removed", q.Node)}
		}
		return response{State: waits, Member: now, Text: fmt.Sprintf("node %d has been added again since the request", q.Node)}
	}

	switch q.Desired {
	case add, promote:
		return r.addMember(ctx, q, members)
	case replace:
		if r.cfg.Network.Reaches(q.Node) {
			return response{State: waits, Text: fmt.Sprintf("node %d can still reach node %d", r.cfg.Self, q.Node)}
		}
	case remove, drop:
	default:
		return response{State: rejected, Text: fmt.Sprintf("node %d does not support the operation %q", r.cfg.Self, q.Desired)}
	}
	return r.changeMembers(ctx, q, replica.RemoveMember)
}

// addMember adds a node to a group as a learner, or promotes it.
func (r *Reconciler) addMember(ctx context.Context, q request, members topology.Members) response {
	switch {
	case slices.Contains(members.Voters, q.Node):
		return response{State: done, Text: fmt.Sprintf("node %d is a voter", q.Node)}
	case q.Desired == promote:
		return r.changeMembers(ctx, q, replica.PromoteMember)
	case slices.Contains(members.Learners, q.Node):
		return catchingUp(q.Node)
	case !r.cfg.Network.Reaches(q.Node):
		return response{State: waits, Text: fmt.Sprintf("the leader, node %d, cannot reach node %d", r.cfg.Self, q.Node)}
	}
	return r.changeMembers(ctx, q, replica.AddMember)
}

func (r *Reconciler) changeMembers(ctx context.Context, q request, kind replica.MemberChangeKind) response {
	return r.responseFor(q, r.cfg.Replicas.ChangeMembers(ctx, q.Shard, replica.MemberChange{Kind: kind, Member: q.member(), Keep: q.Keep}))
}

// statusOf finds a group's status.
func statusOf(all []replica.Status, shard topology.ShardID) (s replica.Status, found bool) {
	if i := slices.IndexFunc(all, func(s replica.Status) bool { return s.Shard == shard }); i >= 0 {
		return all[i], true
	}
	return s, false
}

// responseFor maps the outcome of a membership change to a response.
func (r *Reconciler) responseFor(q request, err error) response {
	var other replica.NotLeaderError
	adds := q.Desired == add || q.Desired == promote
	switch {
	case errors.As(err, &other):
		return r.notHere(other.Leader)
	case err == nil && adds:
		return catchingUp(q.Node)
	case err == nil, !adds && errors.Is(err, replica.ErrWasRemoved):
		return response{State: done, Text: fmt.Sprintf("node %d is removed", q.Node)}
	case !adds && errors.Is(err, replica.ErrNotMember):
		return response{State: done, Text: fmt.Sprintf("node %d is not a member", q.Node)}
	case errors.Is(err, replica.ErrWasRemoved), errors.Is(err, replica.ErrNotMember), errors.Is(err, replica.ErrLastVoter):
		return response{State: rejected, Text: err.Error()}
	case errors.Is(err, replica.ErrIsLeader):
		return response{State: waits, Text: fmt.Sprintf("node %d is the leader; transferring leadership", q.Node)}
	}
	if errors.Is(err, context.DeadlineExceeded) || errors.Is(err, context.Canceled) {
		return response{State: waits, Text: "the change is in progress and waits for a quorum of voters"}
	}
	return response{State: waits, Text: err.Error()}
}

// catchingUp is the response for a node that has been added as a learner.
func catchingUp(id topology.NodeID) response {
	return response{State: waits, Text: fmt.Sprintf("node %d is catching up as a learner", id)}
}

// notHere redirects a request to the leader.
func (r *Reconciler) notHere(leader topology.NodeID) response {
	text := fmt.Sprintf("node %d is the leader", leader)
	switch {
	case leader == r.cfg.Self: // it has just been elected
		return response{State: waits, Text: text}
	case leader == 0:
		text = "no leader is known"
	}
	return response{State: elsewhere, Leader: leader, Text: text}
}
