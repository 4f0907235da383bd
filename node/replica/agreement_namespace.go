package replica

import (
	"time"

	"go.etcd.io/raft/v3/raftpb"
	"google.golang.org/protobuf/encoding/protowire"

	"sqsd/node/codec"
	"sqsd/node/queue"
	"sqsd/node/topology"
	"sqsd/wire"
)

// A shard gets its namespace (account and region) with its first upgrade, so no later entry depends on the settings of the node that
// applies it. Members announce their own settings while those differ from the shard's. The leader changes the namespace only when all
// members have announced the same one, so a misconfigured node has no effect, even as leader.

// maxNamespaceBytes keeps an entry's header within the limit of codec.ReadHead.
const maxNamespaceBytes = 100

// namespaceTable holds a replica's unreplicated state about namespaces.
type namespaceTable struct {
	warned queue.Namespace // the mismatched namespace that was logged last

	// The remaining fields are used by the leader of a shard that a split added.
	inherited queue.Namespace // the parent shard's namespace; zero until the parent responds
	calls     shardCalls      // the query of the parent
	askAt     time.Duration   // when to ask the parent again
}

func (c *Config) namespace() queue.Namespace {
	return queue.Namespace{Account: c.Account, Region: c.Region}
}

// namespaceDiffers reports whether the shard's namespace is unset or differs from this node's configuration.
func (r *Replica) namespaceDiffers() bool {
	return r.machine.Namespace() != r.cfg.namespace()
}

func appendNamespaceField(frame []byte, n queue.Namespace) []byte {
	return protowire.AppendBytes(protowire.AppendTag(frame, namespaceField, protowire.BytesType), codec.Append(nil, &n))
}

// announcedNamespace reads namespaceField. The result is zero if the field is missing or malformed.
func announcedNamespace(m *raftpb.Message) (n queue.Namespace) {
	if value, _ := protowire.ConsumeBytes(rawField(m, namespaceField, protowire.BytesType)); codec.Read(value, &n) != nil {
		return queue.Namespace{}
	}
	return n
}

// dissenter returns a member that has not recently announced this node's namespace, or 0 if all have.
func (r *Replica) dissenter() topology.NodeID {
	for _, p := range r.allMembers() {
		if p != r.cfg.Node && r.recentAnnouncement(p).namespace != r.cfg.namespace() {
			return p
		}
	}
	return 0
}

// firstNamespace chooses the namespace of a shard that has none. A leader waits for the cluster's settings, so its own are a majority's.
func (r *Replica) firstNamespace() (_ queue.Namespace, isKnown bool) {
	hasServed := r.applied.Format != codec.OldestFormat // under an old release; the parent may have been lost since
	switch {
	case !r.cfg.isAdded() || hasServed || r.dissenter() == 0:
		return r.cfg.namespace(), true
	case !r.namespaces.inherited.IsZero():
		return r.namespaces.inherited, true
	}
	r.askParent()
	return queue.Namespace{}, false
}

// askParent requests the namespace of the shard from which this one takes its queues.
func (r *Replica) askParent() {
	t := &r.namespaces
	if r.elapsed() < t.askAt {
		return
	}

	t.calls.drop(&r.service)
	t.askAt = r.elapsed() + r.cfg.CallTimeout
	r.service.callShard(&t.calls, topology.ParentOf(r.cfg.Shard, r.cfg.Shards), &queue.GetNamespaceCommand{}, func(res Result) {
		if n, ok := res.Response.(*queue.Namespace); ok {
			t.inherited = *n
		}
		t.askAt = r.elapsed() + r.electionTimeout()
	})
}

// changeNamespace proposes this node's namespace if all members are configured with it and the shard has another one. It reports whether it
// did.
func (r *Replica) changeNamespace() bool {
	switch {
	case !r.lead.leads(r.applied.Term): // only a leader with an up-to-date state may decide
		return false
	case r.applied.Format < codec.ServedFormat: // the upgrade comes first
		return false
	case !r.namespaceDiffers(): // there is nothing to change
		return false
	case r.awaitsSettings(): // the cluster's settings may still replace this node's namespace
		return false
	case r.changeInProgress() || r.dissenter() != 0: // not all members are known to agree
		return false
	case !r.service.claimTurn():
		return false
	}

	own, old := r.cfg.namespace(), r.machine.Namespace()
	if own.IsZero() || !r.service.proposeEntry(r.applied.Format, own, nil) {
		return false
	}

	if !old.IsZero() { // zero means that a repair dropped the namespace
		r.env.Host.Warnf(r.cfg.Shard, "changing from %s to %s, which all replicas now run with: update the policies that contain ARNs",
			old.Flags(own), own.Flags(old))
	}
	return true
}

// checkNamespace handles a mismatch between this node's configuration and the shard's namespace: it proposes a change if all members agree,
// and warns otherwise. It is called at every tick.
func (r *Replica) checkNamespace() {
	own, used := r.cfg.namespace(), r.machine.Namespace()
	isCurrent := !r.isOutside() && !r.awaitsSettings() && r.lead.leader != 0 && r.applied.Term == r.lead.term
	if !r.changeNamespace() && isCurrent && r.isNewMismatch(used) {
		r.env.Host.Warnf(r.cfg.Shard, "this node runs with %s, but the shard uses %s: use the same settings on all nodes",
			own.Flags(used), used.Flags(own))
	}
}

// isNewMismatch reports whether n differs from this node's namespace and has not been logged yet. The caller must then log it.
func (r *Replica) isNewMismatch(n queue.Namespace) bool {
	if n.IsZero() || n == r.cfg.namespace() || n == r.namespaces.warned {
		return false
	}
	r.namespaces.warned = n
	return true
}

// withNamespace passes the namespace for a call's checks to the callback. attributes belong to a queue that the call has read, or nil if
// that queue does not exist.
func (s *service) withNamespace(c *Call, attributes wire.Pairs, then func(queue.Namespace)) {
	if arn, found := attributes.Get(wire.AttrQueueARN); found {
		region, account, _, _ := wire.ParseARN(arn)
		then(queue.Namespace{Account: account, Region: region})
		return
	}

	s.queryShard(c, s.r.cfg.Shard, &queue.GetNamespaceCommand{}, func(res Result) {
		if res.Err != nil {
			c.respond(s, Result{Err: res.Err})
			return
		}
		then(*res.Response.(*queue.Namespace))
	})
}
