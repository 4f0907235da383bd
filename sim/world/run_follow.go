package world

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"sqsd/model"
	"sqsd/node/admission/flow"
	"sqsd/node/control/controller"
	"sqsd/node/control/membership"
	"sqsd/node/queue"
	"sqsd/node/replica"
	"sqsd/node/salvage"
	"sqsd/node/topology"
	"sqsd/sim/calls"
	"sqsd/sim/internal/event"
	"sqsd/sim/internal/follow"
	"sqsd/sim/internal/inspect"
)

// startFollowing adds to Options.Follow what neither the replicas nor the trace report.
func startFollowing(w *World) {
	if w.calls != nil {
		w.calls.Now = w.placeOfCall
	}
	if w.follow == nil {
		return
	}
	w.follow.Start(w.Engine)

	w.on.Arrived.Subscribe(func(e event.Request) {
		w.follow.Add(follow.Step{Machine: e.Machine, Shard: follow.NoShard, Operation: e.Op.ID, Text: "arrives"})
	})
	w.on.retried.Subscribe(func(e nodeRetry) { e.op.follow(replica.StepInfo, "is retried by the node") })
	reasons := map[*process]string{} // the trace has only those that change the load balancer's state
	w.on.readiness.Subscribe(func(e readiness) {
		if reason := fmt.Sprint(e.err); e.err != nil && reason != reasons[e.machine] {
			w.follow.Add(follow.Step{Machine: e.machine.id, Shard: follow.NoShard, Operation: follow.NoOperation, Text: "is not ready: " + reason})
		}
		reasons[e.machine] = fmt.Sprint(e.err)
	})

	w.on.RegistryChanged.Subscribe(func(r *controller.Registry) {
		w.follow.Add(follow.Step{Shard: follow.NoShard, Operation: follow.NoOperation, Text: describeRegistry(r)})
	})
	w.on.Probed.Subscribe(func(e event.Probe) {
		w.follow.Add(follow.Step{Machine: e.Machine, Shard: int(e.Shard), Operation: follow.NoOperation, Text: "probe: " + string(e.Name)})
	})
}

func (w *World) placeOfCall() (time.Duration, uint64, calls.Place) {
	place := calls.Place{Shard: follow.NoShard}
	if w.advancing.Machine != 0 {
		place = calls.Place{Machine: int(w.advancing.Machine), Shard: int(w.advancing.Shard)}
	} else if w.task != nil {
		place.Machine = int(w.task.machine)
	}
	return w.Now(), w.Events(), place
}

func describeRegistry(r *controller.Registry) string {
	text := fmt.Sprintf("node registry version %d: %d shards added, %d settled", r.Version, len(r.AddedShards), r.Settled)
	for _, n := range r.Nodes {
		text += fmt.Sprintf("; node %d %s", n.ID, n.State)
		if !n.Replicated && n.State == controller.Active {
			text += " but is still joining"
		}
	}
	return text
}

// follow records a step of an operation at its entry node. op may be nil.
func (op *operation) follow(kind replica.StepKind, text string) {
	if op != nil && op.node.world.follow != nil {
		op.node.world.follow.Add(follow.Step{Machine: op.node.id, Shard: follow.NoShard, Operation: op.ID, Kind: kind, Text: text})
	}
}

// followBlock records that the task of an operation blocks. op may be nil.
func (op *operation) followBlock() {
	if op != nil && (op.http.phase == uploading || op.http.phase == responding) {
		op.follow(replica.StepWait, "waits for its slow client")
	} else {
		op.follow(replica.StepWait, "its task blocks")
	}
}

// nodeTracer implements replica.Tracer and flow.Tracer for the code outside the replicas, during one boot.
type nodeTracer struct {
	process *process
	latest  map[string]string // the node's decisions, by topic
}

func (t *nodeTracer) Link(_, _ any) {}

func (t *nodeTracer) Decide(conn flow.Conn, text string) {
	if c, isClient := conn.(*clientConn); isClient {
		c.op.follow(replica.StepDecision, text)
	}
}

func (t *nodeTracer) Step(call any, kind replica.StepKind, text string) {
	w := t.process.world
	if call != nil {
		w.task.op.follow(kind, text)
	} else if topic, _, _ := strings.Cut(text, ":"); t.latest[topic] != text {
		t.latest[topic] = text
		w.follow.Add(follow.Step{Machine: t.process.id, Shard: follow.NoShard, Operation: follow.NoOperation, Kind: kind, Text: text})
	}
}

func followSend(p *process, to topology.NodeID, shard topology.ShardID, frame []byte) {
	if w := p.world; w.follow != nil && shard != membership.FrameShard {
		var machine topology.NodeID
		if target := w.machineOf(to); target != nil {
			machine = target.id
		}
		w.follow.Sent(p.id, machine, shard, frame)
	}
}

// repairFollower compares the results of a repair's replay with the original ones.
type repairFollower struct {
	salvage.Quarantine
	process *process
	differs map[string]bool
}

func followRepair(p *process, quarantine salvage.Quarantine) salvage.Quarantine {
	if p.world.follow == nil {
		return quarantine
	}
	return repairFollower{quarantine, p, map[string]bool{}}
}

// Replayed implements salvage.ReplayObserver.
func (r repairFollower) Replayed(at replica.Position, result queue.Result) {
	w := r.process.world
	log := w.seen.Log.Commands[at.Shard]
	i := slices.IndexFunc(log, func(c model.Commit) bool { return c.At.Index == at.Index && c.At.Sub == at.Sub })
	if i < 0 {
		return
	}

	c := &log[i]
	name := log[i].Request.Resource().Key()
	want, got := inspect.Result(c.Response, c.Err), inspect.Result(inspect.ModelResponse(result.Response), result.Err)
	// Most differences are only in random IDs, so the first one with another error is reported too.
	if key := fmt.Sprint(name, errorCode(c.Err) == errorCode(result.Err)); got != want && !r.differs[key] {
		r.differs[key] = true
		text := fmt.Sprintf("%d/%d.%d, %s, returns %s instead of %s", at.Shard, at.Index, at.Sub, inspect.Call(c.Request, nil, nil), got, want)
		w.follow.Differences[name] = append(w.follow.Differences[name], fmt.Sprintf("On n%d, %s", r.process.id, text))
		r.process.printf("repair differs first: %s", text)
	}
}
