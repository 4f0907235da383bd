package membership

import (
	"context"
	"fmt"
	"slices"

	"sqsd/cmd/sqsd/internal/cluster"
	"sqsd/node"
	"sqsd/node/controller"
)

// Since there is a record of nodes, the steward alone changes who has which shard. What is wanted of a node is written into the record,
// where shard 0 is led, and is done when the shards are so.

// byRecord answers a request to the leader of a shard that has the format of the record. It leaves to the shard what only concerns that.
func (r *Reconciler) byRecord(ctx context.Context, q request, m node.Members) (a answer, answered bool) {
	has := slices.Contains(m.Voters, q.Node) || slices.Contains(m.Learners, q.Node)
	switch q.Desired {
	case add, promote, drop:
		return a, false
	case vote:
		return answer{State: done, Text: fmt.Sprintf("node %d will receive its share of the replicas", q.Node)}, true
	case admit, empty, stay:
		return r.stateHere(ctx, q, m), true
	case replace:
		if r.cfg.Network.Reaches(q.Node) {
			return a, false
		}
	}
	if q.Shard == 0 {
		if a = r.stateHere(ctx, q, m); a.State != done {
			return a, true
		}
	} else if has || !r.known().Is(q.Node, controller.Gone) {
		// The node was taken out of shard 0 when there was no record yet, or this asks for what is so.
		if a, err := r.insist(ctx, request{Desired: q.Desired, Node: q.Node}, r.debug); err != nil && a.State != refused {
			return answer{State: waits, Text: a.Text}, true
		}
	}
	return answer{State: waits, Text: fmt.Sprintf("node %d still has a replica", q.Node)}, has
}

// stateHere gives a node the state in the record that a request asks for, and says whether the shards are so.
func (r *Reconciler) stateHere(ctx context.Context, q request, m node.Members) answer {
	if q.Desired == admit {
		return r.enter(ctx, q, m)
	}
	wanted := controller.Leaves
	switch q.Desired {
	case stay:
		wanted = controller.Stays
	case replace:
		wanted = controller.Gone
	}
	var refusal error
	wasToLeave := false
	rec, err := r.changeRecord(ctx, func(rec *controller.Record) (changed bool) {
		if q.Since > 0 {
			wasToLeave = rec.Is(q.Node, controller.Leaves)
			changed, refusal = rec.Want(q.Node, wanted, q.Since)
		}
		return changed
	})
	switch {
	case err != nil:
		return answer{State: waits, Text: err.Error()}
	case rec.Version == 0:
		return begins
	case q.Since == 0: // this may be a late request, whose sender has given up
		return answer{State: waits, Since: rec.Version}
	case refusal != nil:
		return answer{State: refused, Text: refusal.Error()}
	case q.Desired == stay && !wasToLeave:
		return answer{State: done}
	case q.Desired == stay:
		return answer{State: done, Text: fmt.Sprintf("node %d will receive its share of the replicas", q.Node)}
	case rec.Is(q.Node, controller.Gone):
		return answer{State: done, Text: fmt.Sprintf("node %d is removed", q.Node)}
	}
	r.hear(rec) // so that the survey asks for the latest shards, too
	now := r.survey(ctx)
	switch has := now.Has(q.Node); {
	case has > 0:
		return answer{State: waits, Text: fmt.Sprintf("node %d still has %d replicas", q.Node, has)}
	case !now.Whole():
		return answer{State: waits, Text: "some shards have no leader"}
	case q.Desired == empty:
		return answer{State: done, Text: fmt.Sprintf("node %d is empty", q.Node)}
	}
	after, err := r.changeRecord(ctx, func(after *controller.Record) bool { return after.Dismiss(q.Node, rec, now) })
	switch {
	case err != nil:
		return answer{State: waits, Text: err.Error()}
	case !after.Is(q.Node, controller.Gone):
		return answer{State: waits, Text: "the node registry changed; retrying"}
	}
	return answer{State: done, Text: fmt.Sprintf("node %d is removed", q.Node)}
}

// enter gives a new node its number.
func (r *Reconciler) enter(ctx context.Context, q request, m node.Members) answer {
	var number node.NodeID
	rec, err := r.changeRecord(ctx, func(rec *controller.Record) (changed bool) {
		if rec.Version > 0 {
			number, changed = rec.Enter(controller.Application{Address: q.For.Address, Was: q.For.Was}, m.Known(), cluster.MaxNodes)
		}
		return changed
	})
	switch {
	case err != nil:
		return answer{State: waits, Text: err.Error()}
	case rec.Version == 0:
		return begins
	case number == 0:
		return tooMany(cluster.MaxNodes)
	}
	return answer{State: done, Node: number}
}

// begins is said until the steward has made the first record.
var begins = answer{State: waits, Text: "the node registry is still being initialized"}
