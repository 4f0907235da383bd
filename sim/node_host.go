package sim

import (
	"errors"
	"fmt"

	"sqsd/node"
	"sqsd/node/identity"
)

// sender is a node's network.
type sender struct{ process *process }

func (s sender) Send(to node.NodeID, shard node.ShardID, frame []byte) {
	s.process.send(to, shard, frame)
}

// host is what a boot of a node reports to.
type host struct {
	process *process
	boot    uint64
}

func (h host) Fail(shard node.ShardID, err error) {
	h.process.world.record(Event{Kind: EventFail, Node: h.process.id, Shard: shard, Text: err.Error()})
	if errors.Is(err, identity.ErrRolledBack) {
		h.process.identity.Fence(err)
		return
	}
	h.process.fail(fmt.Sprintf("shard %d", shard), err)
}

// fail notes that a part of the node has stopped for good.
func (p *process) fail(part string, err error) {
	p.printf("%s fails: %v", part, err)
	p.failure = err
}

func (h host) Logf(shard node.ShardID, format string, args ...any) {
	if h.process.world.trace.writing() {
		h.process.printf("shard %d: %s", shard, fmt.Sprintf(format, args...))
	}
}

func (h host) Warnf(shard node.ShardID, format string, args ...any) { h.Logf(shard, format, args...) }

func (h host) Debugf(shard node.ShardID, format string, args ...any) { h.Logf(shard, format, args...) }

func (h host) Probe(name string) {
	w := h.process.world
	w.probe(name)
	switch name {
	case snapshotSent:
		w.faults.seeSnapshotSent(h.process, w.advancing.shard)
	case asleep:
		w.checkAsleep(h.process, w.advancing.shard)
	case transferSent:
		w.splits.seeTransfer(node.ShardID(w.advancing.shard))
	case leaderDeposed:
		w.observer.arrivals.deposed[w.advancing.shard] = w.now
	}
}
