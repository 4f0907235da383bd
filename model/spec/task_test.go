package spec

import (
	"testing"

	"sqsd/model"
	. "sqsd/model/internal/modeltest"
	"sqsd/wire"
)

func cancelTask(digit string) Exchange {
	return Exchange{Req: &wire.CancelMessageMoveTaskRequest{Source: "d", Task: TaskHandle(digit)}}
}

// listed answers a listing of the tasks of d with one task that was started at 10 without a destination, with changes.
func listedTask(status string, moved, toMove int64, change func(*wire.MoveTaskResult)) Exchange {
	r := wire.MoveTaskResult{Status: status, SourceARN: ARN("d"), ApproximateNumberOfMessagesMoved: moved,
		ApproximateNumberOfMessagesToMove: toMove, StartedTimestamp: 10}
	if status == wire.MoveTaskRunning {
		r.TaskHandle = TaskHandle("1").Encode()
	}
	if change != nil {
		change(&r)
	}
	return Exchange{Req: &wire.ListMessageMoveTasksRequest{SourceARN: ARN("d"), Source: "d"}}.
		Result(&wire.ListMessageMoveTasksResponse{Results: []wire.MoveTaskResult{r}})
}

// dead are messages m1, m2 and m3 in d, which came from q.
func dead() []Exchange {
	return at(0, Created("d"), Created("q", Redrive("d", "1")...), Send("q", "a").Sent("m1"), Send("q", "b").Sent("m2"),
		Send("q", "c").Sent("m3"), receiveFor("q", 0).Got("m1#1", "m2#1", "m3#1"), Receive("q").Got())
}

func TestMoveTasksBreakPromises(t *testing.T) {
	running := story(dead(), at(10, StartTask("", 1).Task("1")))
	rate := func(r *wire.MoveTaskResult) { r.MaxNumberOfMessagesPerSecond = wire.Int(1) }
	runScenarios(t, []scenario{
		{"a message keeps its id", story(running, at(1010, Receive("q").Got("m1#2"))), model.AtomicMoves},
		{"a message is moved twice", story(running, at(1010, Receive("q").Redriven("a", "n1#1", 1010), Receive("q").Redriven("a", "n2#1", 1010))),
			model.Linearizable},
		{"a message is moved and stays", story(running, at(1010, ReceiveMax("d", 1).From("q", "m1#2"))), model.AtomicMoves},
		{"a message is lost on the way", story(running, at(1010, Receive("q").Got())), model.PromptDelivery},
		{"another message is moved first", story(running, at(1010, Receive("q").Redriven("b", "n1#1", 1010))), model.NoSilentCorruption},
		{"a message is moved too soon", story(running, at(1009, Receive("q").Redriven("a", "n1#1", 1009))), model.Linearizable},
		{"the receive count goes on", story(running, at(1010, Receive("q").GotWith("n1#1", func(m *wire.Message) {
			m.Body, m.MD5OfBody = "a", ""
			m.Attributes = m.Attributes.With("ApproximateReceiveCount", "2").With("SentTimestamp", "1010")
		}))), model.Linearizable},
		{"two tasks are active", story(running, at(11, StartTask("", 1).Task("2"))), model.Linearizable},
		{"a task gets the handle of another", story(running, at(4000, StartTask("", 1).Task("1"))), model.Linearizable},
		{"a task counts what it has not moved", story(running, at(1010, listedTask(wire.MoveTaskRunning, 2, 3, rate))), model.AtomicMoves},
		{"a cancelled task goes on", story(running, at(1010, cancelTask("1").MovedSoFar(1)), at(3010,
			listedTask(wire.MoveTaskCancelled, 2, 3, rate))), model.AtomicMoves},
		{"a task that is over is cancelled", story(running, at(4010, cancelTask("1").MovedSoFar(3))), model.Linearizable},
		{"a made-up task is cancelled", story(running, at(11, cancelTask("7").MovedSoFar(0))), model.Linearizable},
		{"a queue that is gone has tasks", story(running, at(11, DeleteQueue("d").OK(), listedTask(wire.MoveTaskRunning, 0, 3, rate))),
			model.Linearizable},
	})
}

func TestMoveTasks(t *testing.T) {
	back := story(dead(), at(10, StartTask("", 1).Task("1")))
	rate := func(r *wire.MoveTaskResult) { r.MaxNumberOfMessagesPerSecond = wire.Int(1) }
	to := func(r *wire.MoveTaskResult) { r.DestinationARN = ARN("p") }
	failed := func(why string) func(*wire.MoveTaskResult) {
		return func(r *wire.MoveTaskResult) { r.FailureReason = why }
	}
	runScenarios(t, []scenario{
		{"messages go back one by one, as new ones, oldest first", story(back, at(1009, Receive("q").Got()),
			at(1010, Receive("q").Redriven("a", "n1#1", 1010), listedTask(wire.MoveTaskRunning, 1, 3, rate)),
			at(3010, listedTask(wire.MoveTaskCompleted, 3, 3, rate)),
			at(3011, Receive("q").To(func(b *Ledger, at wire.Time) (wire.Response, *wire.Error) {
				first, _ := Receive("q").Redriven("b", "n2#1", 2010).Respond(b, at)
				second, _ := Receive("q").Redriven("c", "n3#1", 3010).Respond(b, at)
				both := first.(*wire.ReceiveMessageResponse)
				both.Messages = append(both.Messages, second.(*wire.ReceiveMessageResponse).Messages...)
				return both, nil
			}), Receive("d").Got())), ""},
		{"without a rate a tenth of a second is enough", story(dead(), at(0, Created("p")), at(10, StartTask("p", 0).Task("1")),
			at(109, GetAttributes("p").All("p")), at(110, GetAttributes("p").All("p", "ApproximateNumberOfMessages", "3"),
				listedTask(wire.MoveTaskCompleted, 3, 3, to))), ""},
		{"moved messages may move again", story(back, at(1010, receiveFor("q", 0).Redriven("a", "n1#1", 1010), Receive("q").Got()),
			at(3010, listedTask(wire.MoveTaskCompleted, 3, 3, rate), ReceiveMax("d", 1).From("q", "n1#2"))), ""},
		{"a message that is held is not moved, and one that comes later is not either", story(dead(), at(1,
			ReceiveMax("d", 1).From("q", "m1#2")), at(10, StartTask("", 0).Task("1"), Send("d", "z").Sent("m9")),
			at(110, listedTask(wire.MoveTaskCompleted, 2, 2, nil), Receive("d").Got("m9#1"))), ""},
		{"a cancelled task stops", story(back, at(1010, cancelTask("1").MovedSoFar(1)), at(9000,
			listedTask(wire.MoveTaskCancelled, 1, 3, rate), cancelTask("1").Rejected(wire.UnsupportedOperation),
			StartTask("", 0).Task("2"))), ""},
		{"a task fails where the source of a message is not known", story(at(0, Created("d"), Send("d", "z").Sent("m9")),
			at(10, StartTask("", 0).Task("1")), at(110, listedTask(wire.MoveTaskFailed, 0, 1, failed(noSource)),
				Receive("d").Got("m9#1"))), ""},
		{"a task fails when its destination is gone", story(back, at(1500, DeleteQueue("q").OK()), at(2010,
			listedTask(wire.MoveTaskFailed, 1, 3, func(r *wire.MoveTaskResult) { failed(noDestination)(r); rate(r) }))), ""},
		{"a second task is refused while one is active", story(back, at(11, StartTask("", 0).Rejected(wire.InvalidParameterValue))), ""},
		{"a purge leaves nothing to move", story(back, at(1500, Purge("d").OK()), at(2010,
			listedTask(wire.MoveTaskCompleted, 1, 3, rate))), ""},
		{"tasks of a queue that does not exist",
			at(0, Exchange{Req: &wire.ListMessageMoveTasksRequest{Source: "d"}}.Rejected(wire.ResourceNotFound),
				StartTask("", 0).Rejected(wire.ResourceNotFound), cancelTask("1").Rejected(wire.ResourceNotFound)), ""},
	})
}

func TestMoveTasksBetweenShards(t *testing.T) {
	move := func(first uint64, ids ...string) *model.Accept {
		cmd := &model.Accept{From: 1, First: first}
		for _, id := range ids {
			cmd.Transfers = append(cmd.Transfers, model.Transfer{Source: "d", Target: "s", MessageID: id, Redriven: true})
		}
		return cmd
	}
	back := func(accepted ...bool) Exchange { return Exchange{Req: &model.Settle{To: 0, Accepted: accepted}}.OK() }
	to := func(why string) func(*wire.MoveTaskResult) {
		return func(r *wire.MoveTaskResult) { r.DestinationARN, r.FailureReason = ARN("s"), why }
	}
	sentAway := story(in1(Created("d"), Send("d", "a").Sent("m1"), Send("d", "b").Sent("m2")),
		in1(at(10, StartTask("s", 0).Task("1"))...), in1(at(110, listedTask(wire.MoveTaskRunning, 0, 2, to("")), Receive("d").Got())...))
	runShardScenarios(t, shardsConfig, []scenario{
		{"a task is over when its moves are settled", story(sentAway, at(0, Created("s"),
			Exchange{Req: move(0, "m1", "m2")}.Result(outcomes(0, true, true)), ReceiveMax("s", 1).Redriven("a", "n1#1", 0)),
			in1(at(120, back(true, true), listedTask(wire.MoveTaskRunning, 2, 2, to("")))...),
			in1(at(220, listedTask(wire.MoveTaskCompleted, 2, 2, to("")))...)), ""},
		{"a refused message comes back and the task fails", story(sentAway, at(0,
			Exchange{Req: move(0, "m1", "m2")}.Result(outcomes(0, false, false))), in1(at(120, back(false, false),
			listedTask(wire.MoveTaskFailed, 0, 2, to(noDestination)), Receive("d").Got("m1#1", "m2#1"))...)), ""},
		{"a cancelled task waits for what is on its way", story(sentAway, in1(at(111, cancelTask("1").MovedSoFar(0),
			listedTask(wire.MoveTaskCancelling, 0, 2, to("")))...), at(0, Created("s"),
			Exchange{Req: move(0, "m1", "m2")}.Result(outcomes(0, true, true))),
			in1(at(120, back(true, true), listedTask(wire.MoveTaskCancelled, 2, 2, to("")))...)), ""},
		{"a task waits for what is on its way to a queue that is in its own shard by now", in1(story(
			at(0, Created("d"), Send("d", "a").Sent("m1"), Send("d", "b").Sent("m2")), at(10, StartTask("s", 10).Task("1")),
			at(110, Exchange{Req: &model.Split{Shards: 3}}.OK(), Created("s")), at(500, Receive("s").Got(), Receive("d").Got("m2#1")))...), ""},
		{"a moved message arrives under its old id", story(sentAway, at(0, Created("s"), Exchange{Req: &model.Accept{From: 1,
			Transfers: []model.Transfer{{Source: "d", Target: "s", MessageID: "m1"}}}}.Result(outcomes(0, true)))), model.AtomicMoves},
	})
}

// TestMoveTasksOfGroups is about messages a1, a2 and a3 of one group, which a task moves from the FIFO queue of the tests to another shard.
func TestMoveTasksOfGroups(t *testing.T) {
	const to = "d.fifo"
	move := func(first uint64, target string, ids ...string) Exchange {
		cmd := &model.Accept{First: first}
		for _, id := range ids {
			cmd.Transfers = append(cmd.Transfers, model.Transfer{Source: FIFOQueue, Target: target, MessageID: id, Redriven: true})
		}
		return Exchange{Req: cmd}
	}
	start := Exchange{Req: &wire.StartMessageMoveTaskRequest{SourceARN: ARN("d"), Source: FIFOQueue, DestinationARN: ARN(to),
		Destination: to}}
	tasks := func(status, why string) Exchange {
		r := wire.MoveTaskResult{Status: status, SourceARN: ARN("d"), DestinationARN: ARN(to), FailureReason: why,
			ApproximateNumberOfMessagesToMove: 3}
		if status == wire.MoveTaskRunning {
			r.TaskHandle = TaskHandle("1").Encode()
		}
		return Exchange{Req: &wire.ListMessageMoveTasksRequest{SourceARN: ARN("d"), Source: FIFOQueue}}.
			Result(&wire.ListMessageMoveTasksResponse{Results: []wire.MoveTaskResult{r}})
	}
	all := story(oneGroup(), at(0, start.Task("1")), at(100, Exchange{Req: &model.Tick{}}.OK()))
	refused := story(all, in1(move(0, to, "a1").Result(outcomes(0, false))), at(200, settled(0, false)))
	for _, sc := range []scenario{
		{"all of a group are on their way at once", story(in1(Created(to)), all, in1(move(0, to, "a1", "a2", "a3").
			Result(outcomes(0, true, true, true)))), ""},
		{"the group gives nothing while one is on its way", story(refused, at(200, Receive(FIFOQueue).Got("a1#1"))), model.AtMostOnce},
		{"the others are withdrawn after a refusal, and the task fails when they are back", story(refused, in1(Created(to),
			move(1, "", "a2", "a3").Result(outcomes(1, false, false))), at(200, tasks(wire.MoveTaskRunning, ""), settled(1, false, false),
			tasks(wire.MoveTaskFailed, noDestination), Receive(FIFOQueue).Got("a1#1", "a2#1", "a3#1"))), ""},
		{"one is withdrawn without a reason", story(in1(Created(to)), all, in1(move(0, "", "a1").Result(outcomes(0, false)))),
			model.AtomicMoves},
		{"a message arrives after the refusal of one before it", story(refused, in1(Created(to), move(1, to, "a2").Result(outcomes(1, true))),
			at(200, settled(1, true))), model.AtMostOnce},
		{"a command that comes again brings more", story(all, in1(move(0, to, "a1").Result(outcomes(0, false)), Created(to),
			move(0, to, "a1", "a2").Result(outcomes(0, false, true)))), model.AtomicMoves},
	} {
		since(formatTaskGroupTransfers, sc.steps...)
		runShardScenarios(t, shardsConfig, []scenario{sc})
	}
	shards, b := newCluster(shardsConfig), NewLedger()
	for _, st := range since(formatTaskGroupTransfers, refused...) {
		if err := runStep(&st, shards.Spec(st.Shard), b); err != nil {
			t.Fatal(err)
		}
	}
	if m := shards.Spec(0).queue(FIFOQueue).lasting(300, 400); m != nil {
		t.Errorf("a read should have found %s, although others of its group are on their way", m.id)
	}
}
