package spec

import (
	"slices"
	"testing"

	"sqsd/model"
	. "sqsd/model/internal/modeltest"
	"sqsd/wire"
)

// shardsConfig has two shards: the queues q and s hash to shard 0, and d to shard 1.
var shardsConfig = func() model.Config {
	config := DefaultConfig
	config.Sharding.Initial = 2
	return config
}()

// in1 makes steps take place in shard 1.
func in1(steps ...Exchange) []Exchange {
	for i := range steps {
		steps[i].Shard = 1
	}
	return steps
}

func accept(first uint64, outcomes *model.Outcomes, ids ...string) Exchange {
	cmd := &model.Accept{First: first}
	for _, id := range ids {
		cmd.Transfers = append(cmd.Transfers, model.Transfer{Source: "q", Target: "d", MessageID: id})
	}
	return Exchange{Req: cmd}.Result(outcomes)
}

func outcomes(first uint64, accepted ...bool) *model.Outcomes {
	return &model.Outcomes{First: first, Accepted: accepted}
}

func settled(first uint64, accepted ...bool) Exchange {
	return Exchange{Req: &model.Settle{To: 1, First: first, Accepted: accepted}}.OK()
}

// onTheWay is message m1, which was received from q as often as allowed and is on its way to queue d of the other shard.
func onTheWay(target ...Exchange) []Exchange {
	return story(in1(target...), at(0, Created("q", Redrive("d", "1")...), Send("q", "a").Sent("m1"), Send("q", "b").Sent("m2"),
		ReceiveMax("q", 1).Got("m1#1"), ChangeVisibility("q", "m1#1", 0).OK()), at(1, ReceiveMax("q", 1).Got("m2#1")))
}

func TestTransferViolations(t *testing.T) {
	taken := story(onTheWay(Created("d")), in1(accept(0, outcomes(0, true), "m1")))
	refused := story(onTheWay(), in1(accept(0, outcomes(0, false), "m1")))
	runShardScenarios(t, shardsConfig, []scenario{
		{"a message on its way is received from its source", story(onTheWay(Created("d")), at(1, Receive("q").Got("m1#2"))), model.AtomicMoves},
		{"a message on its way is received from its target", story(onTheWay(Created("d")), in1(Receive("d").From("q", "m1#2"))),
			model.Linearizable},
		{"a message arrives that nobody sent away", story(onTheWay(Created("d")), in1(accept(0, outcomes(0, true, true), "m1", "m2"))),
			model.AtomicMoves},
		{"another message arrives", story(onTheWay(Created("d")), in1(accept(0, outcomes(0, true), "m2"))), model.AtomicMoves},
		{"a move is left out", story(onTheWay(Created("d")), in1(accept(1, outcomes(1, true), "m1"))), model.AtomicMoves},
		{"a message arrives again", story(taken, in1(accept(0, outcomes(0, true), "m1"), Receive("d").To(
			func(b *Ledger, at wire.Time) (wire.Response, *wire.Error) {
				resp, _ := Receive("d").From("q", "m1#2").Respond(b, at)
				again, _ := Receive("d").From("q", "m1#3").Respond(b, at)
				first := resp.(*wire.ReceiveMessageResponse)
				first.Messages = append(first.Messages, again.(*wire.ReceiveMessageResponse).Messages...)
				return first, nil
			}))), model.ExclusiveDelivery},
		{"a message is accepted without its queue", story(onTheWay(), in1(accept(0, outcomes(0, true), "m1"))), model.AtomicMoves},
		{"a message is refused by its queue", story(onTheWay(Created("d")), in1(accept(0, outcomes(0, false), "m1"))), model.AtomicMoves},
		{"a move is settled before it was answered", story(onTheWay(Created("d")), at(2, settled(0, true))), model.AtomicMoves},
		{"an accepted message comes back", story(taken, at(2, settled(0, false))), model.AtomicMoves},
		{"a refused message is dropped", story(refused, at(2, settled(0, true))), model.AtomicMoves},
		{"a refused message is lost", story(refused, at(2, settled(0, false), Receive("q").Got())), model.PromptDelivery},
		{"a refused message is delivered more than once before it moves again", story(refused, at(2, settled(0, false),
			receiveFor("q", 0).Got("m1#2"), Receive("q").Got("m1#3"))), model.Linearizable},
		{"a message of a purged queue comes back", story(refused, at(2, Purge("q").OK(), settled(0, false),
			Receive("q").Got("m1#2"))), model.AtomicPurge},
		{"a message on its way is counted in its source", story(onTheWay(), at(2, GetAttributes("q").All("q",
			"ApproximateNumberOfMessages", "1", "ApproximateNumberOfMessagesNotVisible", "1", Redrive("d", "1")[0],
			Redrive("d", "1")[1]))), model.Linearizable},
	})
}

func TestTransfer(t *testing.T) {
	taken := story(onTheWay(Created("d")), in1(accept(0, outcomes(0, true), "m1")))
	refused := story(onTheWay(), in1(accept(0, outcomes(0, false), "m1")))
	runShardScenarios(t, shardsConfig, []scenario{
		{"a message is in its target from the accept on", story(taken, in1(Receive("d").From("q", "m1#2")), at(2, settled(0, true),
			Receive("q").Got())), ""},
		{"commands may come twice", story(taken, in1(accept(0, outcomes(0, true), "m1")), at(2, settled(0, true), settled(0, true)),
			in1(Receive("d").From("q", "m1#2"))), ""},
		{"outcomes before the first move asked for are left out", story(taken, at(31_000, settled(0, true), Receive("q").Got()),
			in1(accept(0, outcomes(0, true, true), "m1", "m2"), accept(1, outcomes(1, true), "m2"))), ""},
		{"handles are dead on the way", story(onTheWay(), at(2, DeleteMessage("q", "m1#1").OK(),
			ChangeVisibility("q", "m1#1", 5).Rejected(wire.InvalidParameterValue))), ""},
		{"a refused message comes back to its place, is delivered once, and moves again", story(refused, at(2,
			DeleteMessage("q", "m1#1").OK(), settled(0, false), DeleteMessage("q", "m1#1").OK(), Send("q", "c").Sent("m3"),
			ReceiveMax("q", 1).Got("m1#2"), ChangeVisibility("q", "m1#2", 0).OK(), ReceiveMax("q", 2).Got("m3#1")),
			in1(Created("d"), accept(1, outcomes(1, true), "m1"), Receive("d").From("q", "m1#3"))), ""},
		{"what was purged on its way does not come back", story(refused, at(2, Purge("q").OK(), settled(0, false),
			Receive("q").Got())), ""},
		{"what was deleted on its way does not come back", story(refused, at(2, DeleteQueue("q").OK()), at(60_002, Created("q"),
			settled(0, false), Receive("q").Got())), ""},
		{"what expired on its way does not come back", story(refused, at(2, SetAttributes("q", "MessageRetentionPeriod", "60").OK()),
			at(60_000, settled(0, false), Receive("q").Got())), ""},
		{"a purge of the source does not reach what was accepted", story(taken, at(2, Purge("q").OK()),
			in1(Receive("d").From("q", "m1#2")), at(2, settled(0, true))), ""},
	})
}

func TestFIFOTransfer(t *testing.T) {
	const d = "d.fifo"
	away := at(0, Created(FIFOQueue, Redrive(d, "1")...), SendTo("a", "a1").Sent("a1"), SendTo("a", "a2").Sent("a2"),
		SendTo("b", "b1").Sent("b1"), ReceiveMax(FIFOQueue, 1).Got("a1#1"), ChangeVisibility(FIFOQueue, "a1#1", 0).OK(),
		Receive(FIFOQueue).Got("b1#1"))
	cmd := func(result *model.Outcomes) []Exchange {
		return in1(Exchange{Req: &model.Accept{Transfers: []model.Transfer{{Source: FIFOQueue, Target: d, MessageID: "a1"}}}}.Result(result))
	}
	runShardScenarios(t, shardsConfig, []scenario{
		{"a successor overtakes a message on its way", story(away, at(1, Receive(FIFOQueue).Got("a2#1"))), model.AtMostOnce},
		{"the group is never unlocked", story(in1(Created(d)), away, cmd(outcomes(0, true)), at(1, settled(0, true),
			Receive(FIFOQueue).Got())), model.PromptDelivery},
		{"a message on its way holds up its group until it is settled", story(in1(Created(d)), away, at(1, Receive(FIFOQueue).Got()),
			cmd(outcomes(0, true)), at(1, Receive(FIFOQueue).Got(), settled(0, true), Receive(FIFOQueue).Got("a2#1"))), ""},
		{"a message that comes back is the first of its group again", story(away, cmd(outcomes(0, false)), at(1, settled(0, false),
			Receive(FIFOQueue).Got("a1#2", "a2#1"))), ""},
		{"a purge unlocks the group", story(away, at(1, Purge(FIFOQueue).OK(), SendTo("a", "a3").Sent("a3"), Receive(FIFOQueue).Got("a3#1"))),
			""},
	})
}

// transferred is a history of two shards: message m1 moves from q to d.
func transferred() *model.History {
	h := &model.History{Config: shardsConfig}
	specs, b := newCluster(shardsConfig), NewLedger()
	index := [2]uint64{}
	steps := story(in1(Created("d")), onTheWay(), in1(accept(0, outcomes(0, true), "m1")), at(2, settled(0, true)),
		in1(Receive("d").From("q", "m1#2")))
	for i, st := range steps {
		now := max(st.At, specs.Spec(st.Shard).now)
		resp, err := st.Respond(b, now)
		if v := specs.Spec(st.Shard).Step(now, st.Req, resp, err); v != nil {
			panic(v)
		}
		index[st.Shard]++
		at := model.Position{Shard: st.Shard, Index: index[st.Shard], Time: now, Proposer: 1, Boot: 1, Seq: uint64(i + 1)}
		h.Commits = append(h.Commits, model.Commit{At: at, Request: st.Req, Response: resp, Err: err})
		if isFromClient(st.Req) {
			h.Operations = append(h.Operations, model.Operation{ID: i, Call: int64(2 * i), Return: int64(2*i + 1), Request: st.Req,
				Response: resp, Err: err, At: &at})
		}
	}
	// The logs come one after the other, that of shard 1 first.
	slices.SortStableFunc(h.Commits, func(a, b model.Commit) int { return int(b.At.Shard) - int(a.At.Shard) })
	return h
}

func TestReplayFollowsMovesBetweenShards(t *testing.T) {
	drop := func(h *model.History, action string) {
		h.Commits = slices.DeleteFunc(h.Commits, func(c model.Commit) bool { return c.Request.Action() == action })
	}
	for _, tc := range []brokenHistory{
		{"a message is accepted that was never sent away", func(h *model.History) {
			i := slices.IndexFunc(h.Commits, func(c model.Commit) bool { return c.Request.Action() == "Accept" })
			cmd := *h.Commits[i].Request.(*model.Accept)
			cmd.Transfers = append(slices.Clone(cmd.Transfers), model.Transfer{Source: "q", Target: "d", MessageID: "m2"})
			h.Commits[i].Request = &cmd
		}, model.AtomicMoves},
		{"a move is never accepted, but its message is delivered", func(h *model.History) { drop(h, "Accept") }, model.Linearizable},
		{"a move is never settled", func(h *model.History) { drop(h, "Settle"); h.DrainedAt = 1 }, model.Live},
		{"nothing is changed", func(*model.History) {}, ""},
		{"a move is not settled yet", func(h *model.History) { drop(h, "Settle") }, ""},
	} {
		t.Run(tc.name, func(t *testing.T) {
			h := transferred()
			tc.change(h)
			WantViolation(t, Replay(h), tc.promise)
		})
	}
}
