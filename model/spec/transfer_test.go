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

// in1 assigns steps to shard 1.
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

// inTransfer sets up m1, which has reached maxReceiveCount in q and is in transfer to queue d on the other shard.
func inTransfer(target ...Exchange) []Exchange {
	return story(in1(target...), at(0, Created("q", Redrive("d", "1")...), Send("q", "a").Sent("m1"), Send("q", "b").Sent("m2"),
		ReceiveMax("q", 1).Got("m1#1"), ChangeVisibility("q", "m1#1", 0).OK()), at(1, ReceiveMax("q", 1).Got("m2#1")))
}

func TestTransferViolations(t *testing.T) {
	taken := story(inTransfer(Created("d")), in1(accept(0, outcomes(0, true), "m1")))
	refused := story(inTransfer(), in1(accept(0, outcomes(0, false), "m1")))
	runShardCases(t, shardsConfig, []testCase{
		{"message in transfer is received from its source", story(inTransfer(Created("d")), at(1, Receive("q").Got("m1#2"))), model.AtomicMoves},
		{"message in transfer is received from its target", story(inTransfer(Created("d")), in1(Receive("d").From("q", "m1#2"))),
			model.Linearizable},
		{"message arrives without a transfer", story(inTransfer(Created("d")), in1(accept(0, outcomes(0, true, true), "m1", "m2"))),
			model.AtomicMoves},
		{"wrong message arrives", story(inTransfer(Created("d")), in1(accept(0, outcomes(0, true), "m2"))), model.AtomicMoves},
		{"transfer is skipped", story(inTransfer(Created("d")), in1(accept(1, outcomes(1, true), "m1"))), model.AtomicMoves},
		{"message arrives again", story(taken, in1(accept(0, outcomes(0, true), "m1"), Receive("d").To(
			func(b *Ledger, at wire.Time) (wire.Response, *wire.Error) {
				resp, _ := Receive("d").From("q", "m1#2").Respond(b, at)
				again, _ := Receive("d").From("q", "m1#3").Respond(b, at)
				first := resp.(*wire.ReceiveMessageResponse)
				first.Messages = append(first.Messages, again.(*wire.ReceiveMessageResponse).Messages...)
				return first, nil
			}))), model.ExclusiveDelivery},
		{"message is accepted without its queue", story(inTransfer(), in1(accept(0, outcomes(0, true), "m1"))), model.AtomicMoves},
		{"message is rejected by its queue", story(inTransfer(Created("d")), in1(accept(0, outcomes(0, false), "m1"))), model.AtomicMoves},
		{"transfer is settled before it has an outcome", story(inTransfer(Created("d")), at(2, settled(0, true))), model.AtomicMoves},
		{"accepted message returns", story(taken, at(2, settled(0, false))), model.AtomicMoves},
		{"rejected message is dropped", story(refused, at(2, settled(0, true))), model.AtomicMoves},
		{"rejected message is lost", story(refused, at(2, settled(0, false), Receive("q").Got())), model.PromptDelivery},
		{"rejected message is delivered more than once before it moves again", story(refused, at(2, settled(0, false),
			receiveFor("q", 0).Got("m1#2"), Receive("q").Got("m1#3"))), model.Linearizable},
		{"purged message returns", story(refused, at(2, Purge("q").OK(), settled(0, false),
			Receive("q").Got("m1#2"))), model.AtomicPurge},
		{"message in transfer is counted in its source", story(inTransfer(), at(2, allAttributes("q", "ApproximateNumberOfMessages", "1",
			"ApproximateNumberOfMessagesNotVisible", "1", Redrive("d", "1")[0], Redrive("d", "1")[1]))), model.Linearizable},
	})
}

func TestTransfer(t *testing.T) {
	taken := story(inTransfer(Created("d")), in1(accept(0, outcomes(0, true), "m1")))
	refused := story(inTransfer(), in1(accept(0, outcomes(0, false), "m1")))
	runShardCases(t, shardsConfig, []testCase{
		{"message is in its target once accepted", story(taken, in1(Receive("d").From("q", "m1#2")), at(2, settled(0, true), Receive("q").Got())),
			""},
		{"commands are idempotent", story(taken, in1(accept(0, outcomes(0, true), "m1")), at(2, settled(0, true), settled(0, true)),
			in1(Receive("d").From("q", "m1#2"))), ""},
		{"outcomes before the command's first transfer are omitted", story(taken, at(31_000, settled(0, true), Receive("q").Got()),
			in1(accept(0, outcomes(0, true, true), "m1", "m2"), accept(1, outcomes(1, true), "m2"))), ""},
		{"handles have no effect during a transfer", story(inTransfer(), at(2, DeleteMessage("q", "m1#1").OK(),
			ChangeVisibility("q", "m1#1", 5).Rejected(wire.InvalidParameterValue))), ""},
		{"rejected message returns to its position, is delivered once, and moves again",
			story(refused, at(2, DeleteMessage("q", "m1#1").OK(), settled(0, false), DeleteMessage("q", "m1#1").OK(), Send("q", "c").Sent("m3"),
				ReceiveMax("q", 1).Got("m1#2"), ChangeVisibility("q", "m1#2", 0).OK(), ReceiveMax("q", 2).Got("m3#1")),
				in1(Created("d"), accept(1, outcomes(1, true), "m1"), Receive("d").From("q", "m1#3"))), ""},
		{"message purged in transfer does not return", story(refused, at(2, Purge("q").OK(), settled(0, false), Receive("q").Got())), ""},
		{"message does not return to a recreated queue", story(refused, at(2, DeleteQueue("q").OK()), at(60_002, Created("q"),
			settled(0, false), Receive("q").Got())), ""},
		{"message that expired in transfer does not return", story(refused, at(2, SetAttributes("q", "MessageRetentionPeriod", "60").OK()),
			at(60_000, settled(0, false), Receive("q").Got())), ""},
		{"purge of the source does not affect accepted messages", story(taken, at(2, Purge("q").OK()),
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
	runShardCases(t, shardsConfig, []testCase{
		{"successor overtakes a message in transfer", story(away, at(1, Receive(FIFOQueue).Got("a2#1"))), model.AtMostOnce},
		{"group is never unlocked", story(in1(Created(d)), away, cmd(outcomes(0, true)), at(1, settled(0, true), Receive(FIFOQueue).Got())),
			model.PromptDelivery},
		{"message in transfer blocks its group until it is settled", story(in1(Created(d)), away, at(1, Receive(FIFOQueue).Got()),
			cmd(outcomes(0, true)), at(1, Receive(FIFOQueue).Got(), settled(0, true), Receive(FIFOQueue).Got("a2#1"))), ""},
		{"returned message heads its group again", story(away, cmd(outcomes(0, false)), at(1, settled(0, false),
			Receive(FIFOQueue).Got("a1#2", "a2#1"))), ""},
		{"purge unlocks the group", story(away, at(1, Purge(FIFOQueue).OK(), SendTo("a", "a3").Sent("a3"), Receive(FIFOQueue).Got("a3#1"))),
			""},
	})
}

// transferred returns a history of two shards in which message m1 moves from q to d.
func transferred() *model.History {
	h := &model.History{Config: shardsConfig}
	specs, b := newCluster(shardsConfig), NewLedger()
	index := [2]uint64{}
	steps := story(in1(Created("d")), inTransfer(), in1(accept(0, outcomes(0, true), "m1")), at(2, settled(0, true)),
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
		if !model.IsInternal(st.Req) {
			h.Operations = append(h.Operations, model.Operation{ID: i, Call: int64(2 * i), Return: int64(2*i + 1), Request: st.Req,
				Response: resp, Err: err, At: &at})
		}
	}
	// Concatenate the logs, with shard 1 first.
	slices.SortStableFunc(h.Commits, func(a, b model.Commit) int { return int(b.At.Shard) - int(a.At.Shard) })
	return h
}

func TestReplayFollowsMovesBetweenShards(t *testing.T) {
	drop := func(h *model.History, action string) {
		h.Commits = slices.DeleteFunc(h.Commits, func(c model.Commit) bool { return c.Request.Action() == action })
	}
	for _, tc := range []brokenHistory{
		{"message is accepted without a transfer", func(h *model.History) {
			i := slices.IndexFunc(h.Commits, func(c model.Commit) bool { return c.Request.Action() == "Accept" })
			cmd := *h.Commits[i].Request.(*model.Accept)
			cmd.Transfers = append(slices.Clone(cmd.Transfers), model.Transfer{Source: "q", Target: "d", MessageID: "m2"})
			h.Commits[i].Request = &cmd
		}, model.AtomicMoves},
		{"move is never accepted, but its message is delivered", func(h *model.History) { drop(h, "Accept") }, model.Linearizable},
		{"move is never settled", func(h *model.History) { drop(h, "Settle"); h.DrainedAt = 1 }, model.Live},
		{"nothing is changed", func(*model.History) {}, ""},
		{"move is not settled yet", func(h *model.History) { drop(h, "Settle") }, ""},
	} {
		t.Run(tc.name, func(t *testing.T) {
			h := transferred()
			tc.change(h)
			WantViolation(t, Replay(h), tc.guarantee)
		})
	}
}
