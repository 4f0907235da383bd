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

// listedTask returns a listing of d's move tasks. It has one task, started at time 10 without a destination, and modified by change.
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

// dead sets up m1, m2 and m3 as dead letters from q in d.
func dead() []Exchange {
	return at(0, Created("d"), Created("q", Redrive("d", "1")...), Send("q", "a").Sent("m1"), Send("q", "b").Sent("m2"),
		Send("q", "c").Sent("m3"), receiveFor("q", 0).Got("m1#1", "m2#1", "m3#1"), Receive("q").Got())
}

func TestMoveTaskViolations(t *testing.T) {
	running := story(dead(), at(10, StartTask("", 1).Task("1")))
	rate := func(r *wire.MoveTaskResult) { r.MaxNumberOfMessagesPerSecond = wire.Int(1) }
	runCases(t, []testCase{
		{"message keeps its ID", story(running, at(1010, Receive("q").Got("m1#2"))), model.AtomicMoves},
		{"message is moved twice", story(running, at(1010, Receive("q").Redriven("a", "n1#1", 1010), Receive("q").Redriven("a", "n2#1", 1010))),
			model.Linearizable},
		{"moved message remains in the source", story(running, at(1010, ReceiveMax("d", 1).From("q", "m1#2"))), model.AtomicMoves},
		{"message is lost in the move", story(running, at(1010, Receive("q").Got())), model.PromptDelivery},
		{"another message is moved first", story(running, at(1010, Receive("q").Redriven("b", "n1#1", 1010))), model.NoSilentCorruption},
		{"message is moved too soon", story(running, at(1009, Receive("q").Redriven("a", "n1#1", 1009))), model.Linearizable},
		{"receive count carries over", story(running, at(1010, Receive("q").GotWith("n1#1", func(m *wire.Message) {
			m.Body, m.MD5OfBody = "a", ""
			m.Attributes = m.Attributes.With("ApproximateReceiveCount", "2").With("SentTimestamp", "1010")
		}))), model.Linearizable},
		{"two tasks are active", story(running, at(11, StartTask("", 1).Task("2"))), model.Linearizable},
		{"task handle is reused", story(running, at(4000, StartTask("", 1).Task("1"))), model.Linearizable},
		{"task overcounts moved messages", story(running, at(1010, listedTask(wire.MoveTaskRunning, 2, 3, rate))), model.AtomicMoves},
		{"cancelled task continues",
			story(running, at(1010, cancelledTask("1", 1)), at(3010, listedTask(wire.MoveTaskCancelled, 2, 3, rate))), model.AtomicMoves},
		{"completed task is cancelled", story(running, at(4010, cancelledTask("1", 3))), model.Linearizable},
		{"nonexistent task is cancelled", story(running, at(11, cancelledTask("7", 0))), model.Linearizable},
		{"deleted queue has tasks", story(running, at(11, DeleteQueue("d").OK(), listedTask(wire.MoveTaskRunning, 0, 3, rate))),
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
	runCases(t, []testCase{
		{"messages return one at a time, as new messages, oldest first", story(back, at(1009, Receive("q").Got()),
			at(1010, Receive("q").Redriven("a", "n1#1", 1010), listedTask(wire.MoveTaskRunning, 1, 3, rate)),
			at(3010, listedTask(wire.MoveTaskCompleted, 3, 3, rate)),
			at(3011, Receive("q").To(func(b *Ledger, at wire.Time) (wire.Response, *wire.Error) {
				first, _ := Receive("q").Redriven("b", "n2#1", 2010).Respond(b, at)
				second, _ := Receive("q").Redriven("c", "n3#1", 3010).Respond(b, at)
				both := first.(*wire.ReceiveMessageResponse)
				both.Messages = append(both.Messages, second.(*wire.ReceiveMessageResponse).Messages...)
				return both, nil
			}), Receive("d").Got())), ""},
		{"task without a rate completes in one step", story(dead(), at(0, Created("p")), at(10, StartTask("p", 0).Task("1")),
			at(109, allAttributes("p")), at(110, allAttributes("p", "ApproximateNumberOfMessages", "3"),
				listedTask(wire.MoveTaskCompleted, 3, 3, to))), ""},
		{"moved messages may move again", story(back, at(1010, receiveFor("q", 0).Redriven("a", "n1#1", 1010), Receive("q").Got()),
			at(3010, listedTask(wire.MoveTaskCompleted, 3, 3, rate), ReceiveMax("d", 1).From("q", "n1#2"))), ""},
		{"task waits for an in-flight message, and leaves later ones",
			story(dead(), at(1, ReceiveMax("d", 1).From("q", "m1#2")), at(10, StartTask("", 0).Task("1"), Send("d", "z").Sent("m9")),
				at(110, listedTask(wire.MoveTaskRunning, 2, 3, nil), Receive("d").Got("m9#1"))), ""},
		{"cancelled task stops", story(back, at(1010, cancelledTask("1", 1)), at(9000, listedTask(wire.MoveTaskCancelled, 1, 3, rate),
			cancelTask("1").Rejected(wire.UnsupportedOperation), StartTask("", 0).Task("2"))), ""},
		{"task fails if a message's source is unknown", story(at(0, Created("d"), Send("d", "z").Sent("m9")),
			at(10, StartTask("", 0).Task("1")), at(110, listedTask(wire.MoveTaskFailed, 0, 1, failed(noSource)),
				Receive("d").Got("m9#1"))), ""},
		{"task fails when its destination is deleted", story(back, at(1500, DeleteQueue("q").OK()),
			at(2010, listedTask(wire.MoveTaskFailed, 1, 3, func(r *wire.MoveTaskResult) { failed(noDestination)(r); rate(r) }))), ""},
		{"second task is rejected while one is active", story(back, at(11, StartTask("", 0).Rejected(wire.InvalidParameterValue))), ""},
		{"purge leaves nothing to move", story(back, at(1500, Purge("d").OK()), at(2010, listedTask(wire.MoveTaskCompleted, 1, 3, rate))), ""},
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
	runShardCases(t, shardsConfig, []testCase{
		{"task completes when its transfers are settled", story(sentAway, at(0, Created("s"),
			Exchange{Req: move(0, "m1", "m2")}.Result(outcomes(0, true, true)), ReceiveMax("s", 1).Redriven("a", "n1#1", 0)),
			in1(at(120, back(true, true), listedTask(wire.MoveTaskRunning, 2, 2, to("")))...),
			in1(at(220, listedTask(wire.MoveTaskCompleted, 2, 2, to("")))...)), ""},
		{"rejected message returns and the task fails",
			story(sentAway, at(0, Exchange{Req: move(0, "m1", "m2")}.Result(outcomes(0, false, false))),
				in1(at(120, back(false, false), listedTask(wire.MoveTaskFailed, 0, 2, to(noDestination)), Receive("d").Got("m1#1", "m2#1"))...)), ""},
		{"cancelled task waits for its transfers", story(sentAway, in1(at(111, cancelledTask("1", 0),
			listedTask(wire.MoveTaskCancelling, 0, 2, to("")))...), at(0, Created("s"),
			Exchange{Req: move(0, "m1", "m2")}.Result(outcomes(0, true, true))),
			in1(at(120, back(true, true), listedTask(wire.MoveTaskCancelled, 2, 2, to("")))...)), ""},
		{"task waits for transfers to a queue that is now in its own shard", in1(story(
			at(0, Created("d"), Send("d", "a").Sent("m1"), Send("d", "b").Sent("m2")), at(10, StartTask("s", 10).Task("1")),
			at(110, Exchange{Req: &model.Split{Shards: 3}}.OK(), Created("s")), at(500, Receive("s").Got(), Receive("d").Got("m2#1")))...), ""},
		{"moved message arrives under its old ID", story(sentAway, at(0, Created("s"), Exchange{Req: &model.Accept{From: 1,
			Transfers: []model.Transfer{{Source: "d", Target: "s", MessageID: "m1"}}}}.Result(outcomes(0, true)))), model.AtomicMoves},
	})
}

// A task moves a1, a2 and a3, all in one group, from FIFOQueue to another shard.
func TestMoveTaskTransfersFIFOGroup(t *testing.T) {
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
	for _, tc := range []testCase{
		{"whole group is in transfer at once", story(in1(Created(to)), all, in1(move(0, to, "a1", "a2", "a3").
			Result(outcomes(0, true, true, true)))), ""},
		{"group delivers while a message is in transfer", story(refused, at(200, Receive(FIFOQueue).Got("a1#1"))), model.AtMostOnce},
		{"rejection withdraws the rest, and the task fails when they return", story(refused, in1(Created(to),
			move(1, "", "a2", "a3").Result(outcomes(1, false, false))), at(200, tasks(wire.MoveTaskRunning, ""), settled(1, false, false),
			tasks(wire.MoveTaskFailed, noDestination), Receive(FIFOQueue).Got("a1#1", "a2#1", "a3#1"))), ""},
		{"transfer is withdrawn without a reason", story(in1(Created(to)), all, in1(move(0, "", "a1").Result(outcomes(0, false)))),
			model.AtomicMoves},
		{"message arrives after its predecessor was rejected", story(refused, in1(Created(to), move(1, to, "a2").Result(outcomes(1, true))),
			at(200, settled(1, true))), model.AtMostOnce},
		{"retried command adds transfers", story(all, in1(move(0, to, "a1").Result(outcomes(0, false)), Created(to),
			move(0, to, "a1", "a2").Result(outcomes(0, false, true)))), model.AtomicMoves},
	} {
		runShardCases(t, shardsConfig, []testCase{tc})
	}
	shards, b := newCluster(shardsConfig), NewLedger()
	for _, st := range refused {
		if err := runStep(&st, shards.Spec(st.Shard), b); err != nil {
			t.Fatal(err)
		}
	}
	if m := shards.Spec(0).queue(FIFOQueue).receivableThroughout(300, 400); m != nil {
		t.Errorf("a read should have found %s, although others of its group are on their way", m.id)
	}
}

func TestTaskStepSkipsBoundedNumberOfMessages(t *testing.T) {
	for _, c := range []struct{ hidden, steps int }{{maxStepScan, 1}, {maxStepScan + 1, 2}, {2*maxStepScan + 1, 3}} {
		s, q := &Spec{}, &queueState{}
		for i := range c.hidden + 1 {
			q.messages = append(q.messages, &message{queue: q, position: uint64(i), visibleAt: never, content: &wire.NewMessage{}})
		}
		q.messages[c.hidden].visibleAt = 0 // it has no source, so the task fails on reaching it
		task := &moveTask{request: &wire.StartMessageMoveTaskRequest{}, last: uint64(c.hidden), status: wire.MoveTaskRunning}
		for step := 1; step <= c.steps; step++ {
			if s.stepTask(q, task); (task.failure == noSource) != (step == c.steps) {
				t.Errorf("behind %d hidden messages, the task is %s after step %d", c.hidden, task.status, step)
			}
		}
	}
}

func cancelledTask(digit string, moved int64) Exchange {
	return cancelTask(digit).Result(&wire.CancelMessageMoveTaskResponse{ApproximateNumberOfMessagesMoved: moved})
}
