package sim

import (
	"errors"
	"time"

	"sqsd/model"
	"sqsd/node"
	"sqsd/node/controller"
	"sqsd/node/queue"
	"sqsd/wire"
)

// Fault model of the node registry: controllers, new nodes and operators update it concurrently, through any node that believes it
// leads shard 0. They retry when a response is lost.

// ask has a node pass on requests to shard 0.
func (p *rebalancer) ask(at *process) controller.Submit {
	o := p.operator
	w := o.world
	return func(req wire.Request, then func(wire.Response, error)) {
		answered := false
		answer := func(resp wire.Response, err error) {
			if !answered {
				answered = true
				then(resp, err)
			}
		}
		w.after(o.hop(), func() {
			if !at.alive {
				answer(nil, errNodeDown)
				return
			}
			at.event(0, func() {
				at.members[0].replica.Submit(&node.Call{Request: req, Done: func(r node.Result) {
					w.after(o.hop(), func() {
						if r.Err != nil {
							answer(nil, r.Err)
							return
						}
						answer(r.Response, nil)
					})
				}})
			})
		})
		w.after(operatorTimeout, func() { answer(nil, errNoResponse) })
	}
}

// watchOver has what the operator wants of a node written into the record whenever that says something else: a change that was given up may
// still come late. A node that is to go leaves first, if it is not lost; it is gone when no shard has it, and then it is stopped.
func (p *rebalancer) watchOver(id node.NodeID) {
	o, s, r := p.operator, p.wanted[id-1], p.record
	w, q, at := o.world, o.world.processes[id-1], p.controllerNode()
	again := func() {
		w.after(o.random.duration(10*time.Millisecond, 300*time.Millisecond), func() { p.watchOver(id) })
	}
	switch {
	case p.final != nil:
		return
	case r.Is(id, controller.Removed):
		w.after(o.random.duration(0, time.Second), func() { q.retire("removed from the cluster") })
		return
	case at == nil || r.Is(id, s):
		again()
		return
	}
	change := func(now *controller.Registry) bool {
		if s == controller.Removed && !q.retired {
			s = controller.Leaving
		}
		changed, _ := now.SetState(id, s, now.Version)
		return changed
	}
	if s == controller.Removed && !q.retired && r.Is(id, controller.Leaving) {
		seen := p.clusterView(at)
		change = func(now *controller.Registry) bool { return now.Retire(id, r, seen) }
		if seen.Complete() && seen.ReplicaCount(id) == 0 && o.random.chance(50) {
			p.addLate(id, seen)
		}
	}
	controller.Update(p.ask(at), change, func(*controller.Registry, error) { again() })
}

// join asks for a number for a new node until there is one, and starts the node. Nobody else asks with its address.
func (p *rebalancer) join(address string) {
	o := p.operator
	w, at := o.world, p.controllerNode()
	again := func() {
		w.after(o.random.duration(10*time.Millisecond, 300*time.Millisecond), func() { p.join(address) })
	}
	if at == nil {
		again()
		return
	}
	number, members := node.NodeID(0), at.members[0].replica.Status().Members
	controller.Update(p.ask(at), func(r *controller.Registry) (changed bool) {
		if r.Version > 0 {
			number, changed = r.Register(controller.JoinRequest{Address: address}, members.Known(), len(w.processes))
		}
		return changed
	}, func(_ *controller.Registry, err error) {
		if errors.Is(err, controller.ErrConflict) {
			w.probe("node registry: conflicting update")
		}
		if err != nil || number == 0 {
			again()
			return
		}
		if int(number) > len(w.processes) || w.processes[number-1].joined {
			w.violate(model.NoSilentCorruption, "", "a new node was assigned ID %d, but %d IDs are in use", number, len(w.processes)-p.free())
		}
		p.joining--
		p.wanted[number-1] = controller.Active
		o.members = append(o.members, number)
		w.processes[number-1].joined = true
		w.processes[number-1].start()
		p.watchOver(number)
	})
}

// free counts the nodes that have never been in the cluster.
func (p *rebalancer) free() (n int) {
	for _, q := range p.operator.world.processes {
		if !q.joined {
			n++
		}
	}
	return n
}

// checkRecord checks the node registry when the first replica changes it: nobody who is gone comes back, and nobody is forgotten.
func (o *operator) checkRecord(cmd wire.Request, result queue.Result) {
	has, ok := result.Response.(*queue.Nodes)
	if !ok || o.rebalancer == nil {
		return
	}
	w, p := o.world, o.rebalancer
	now, err := controller.DecodeRegistry(has)
	if err != nil {
		w.violate(model.NoSilentCorruption, "", "cannot read the node registry: %v", err)
	}
	for _, before := range p.record.Nodes {
		switch n := now.Node(before.ID); {
		case n == nil:
			w.violate(model.NoSilentCorruption, "", "%s dropped node %d from the node registry", cmd.Action(), before.ID)
		case before.State == controller.Removed && n.State != controller.Removed:
			w.violate(model.NoSilentCorruption, "", "%s revived node %d, which had left the cluster", cmd.Action(), before.ID)
		}
	}
	p.record = now
	p.fewest = min(p.fewest, now.ActiveNodes())
}
