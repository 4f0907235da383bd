package queue

import (
	"maps"
	"math"
	"reflect"
	"runtime/debug"
	"slices"
	"strings"
	"testing"

	"sqsd/wire"
)

// The work of a log entry or a query must not grow with the state. Each scenario runs on a small state and on one that is 100 times as
// large in one dimension, and each of its rows must visit about as many keys and allocate about as much in both. The store keeps every
// tombstone, as Pebble does before a compaction. A loop in memory that allocates nothing goes unnoticed.
//
//	go test ./node/queue -run 'WorkIsBounded/deleted_messages/q/requests'
//
// Waiting polls and signing keys are outside the state machine: packages replica and sigv4 have tests of the same name.
func TestWorkIsBounded(t *testing.T) {
	defer debug.SetGCPercent(debug.SetGCPercent(400)) // the states are short-lived
	small, large, scenarios := 100, 10_000, scenarios
	if testing.Short() {
		large, scenarios = 1500, scenarios[:2]
	}
	for _, d := range dimensions {
		for _, queue := range d.queues {
			for _, scenario := range scenarios {
				t.Run(d.name+"/"+queue+"/"+scenario.name, func(t *testing.T) {
					run := func(n int) map[string]work {
						s := newWorkShard(t, queue, map[string]bool{}, func(s *workShard) { d.grow(s, n) })
						scenario.run(s)
						return s.rows
					}
					few, many := run(small), run(large)
					for _, row := range slices.Sorted(maps.Keys(many)) {
						if many[row].outgrows(few[row]) && !mayGrow(row, d.name, many[row]) {
							t.Errorf("%s: %v at size %d, but %v at size %d", row, few[row], small, many[row], large)
						}
					}
				})
			}
		}
	}
}

func TestEveryCommandAndQueryHasAWorkRow(t *testing.T) {
	covered := map[string]bool{}
	for _, scenario := range scenarios {
		scenario.run(newWorkShard(t, standardQueue, covered, func(*workShard) {}))
	}
	for _, c := range commands {
		if name := reflect.TypeOf(c.make()).String(); !covered[name] {
			t.Errorf("no scenario has a row for a %s", name)
		}
	}
	for method := range reflect.TypeFor[*Machine]().Methods() {
		if !covered[method.Name] && !slices.Contains(notQueries, method.Name) {
			t.Errorf("no scenario has a row for Machine.%s", method.Name)
		}
	}
}

// notQueries are the exported methods that need no row.
var notQueries = []string{
	"Begin", "Apply", "Flush", "Changed", "Read", // part of every row
	"Code",                                             // promoted from the shard's record
	"SaveSends", "RestoreSends", "SetDefaultNamespace", // start and shutdown
	// repairs and backups, which open their own machine
	"Check", "AlignTransfers", "BackupQueues", "HasScheduled", "BackupTopics", "Summary", "Policies", "AnnouncedShards",
}

// mayGrow lists the exceptions.
func mayGrow(row, dimension string, w work) bool {
	switch strings.TrimSuffix(row, ", repeated") {
	case "get users", "Users": // returns them all
		return dimension == "users"
	case "BlockedNames": // likewise
		return dimension == "deleted queues"
	case "ingest the final chunk": // loads the queue, as Open does
		return dimension == "messages in flight" || dimension == "messages in backoff"
	case "end all delays, timeouts, backoffs and deduplication intervals", "expire all messages",
		"send to another queue while everything is due": // an entry visits each queue that becomes due, if only to put it behind
		return dimension == "queues with policies"
	case "apply the new delay": // steps once over the turns that it has removed from the middle of the line
		return dimension == "groups" && w.allocations < 1000
	case "start a split": // indexes the queues to migrate
		return dimension == "queues with policies"
	case "NextChunk": // a copy steps over each tombstone of its queue once
		return w.allocations < 2000

	// The small state does not reach these limits.
	case "move all messages":
		return w.keys < 3*maxStepScan
	case "reset an import":
		return w.keys < 4*maxReset
	case "ScanKeys":
		return w.keys < 2*keyScanBytes/keyScanMinBytes
	}
	return false
}

const standardQueue, fifoQueue = "q", "q.fifo"

var onStandard, onFIFO, onBoth = []string{standardQueue}, []string{fifoQueue}, []string{standardQueue, fifoQueue}

// dimensions are the ways in which a state can be large. Each message of a FIFO queue also leaves a deduplication ID.
var dimensions = []struct {
	name   string
	queues []string
	grow   func(s *workShard, n int)
}{
	{"visible messages", onStandard, func(s *workShard, n int) { s.send(n, s.plain) }},
	{"delayed messages", onStandard, func(s *workShard, n int) { s.send(n, s.delayed) }},
	{"scheduled messages", onStandard, func(s *workShard, n int) {
		s.allowDelays("30d")
		s.send(n, forAWeek("body"))
	}},
	{"messages in flight", onBoth, func(s *workShard, n int) { s.inFlight(n, s.plain) }},
	{"messages in backoff", onStandard, func(s *workShard, n int) {
		s.must(s.setting(wire.AttrRetryBackoff, "initial=10m max=10m jitter=0"))
		s.must(s.returning(s.inFlight(n, s.plain)...))
		s.must(s.setting(wire.AttrRetryBackoff, ""))
	}},
	{"redelivered messages", onStandard, func(s *workShard, n int) { s.must(s.returning(s.inFlight(n, s.plain)...)) }},
	{"dead letters", onStandard, func(s *workShard, n int) { s.arrive(n) }},
	{"groups", onBoth, func(s *workShard, n int) { s.send(n, s.inOwnGroup) }},
	{"messages in the stuck group", onBoth, func(s *workShard, n int) { s.send(n, s.inGroup("stuck")) }},

	{"deleted messages", onStandard, func(s *workShard, n int) { s.delete(s.inFlight(n, s.plain)...) }},
	{"kept messages", onStandard, func(s *workShard, n int) {
		s.tag(wire.KeepDeletedTag, "14d")
		s.delete(s.inFlight(n, s.plain)...)
		s.tag(wire.KeepDeletedTag, "off")
	}},
	{"undeleted messages", onStandard, func(s *workShard, n int) {
		s.tag(wire.KeepDeletedTag, "14d")
		s.delete(s.inFlight(n, s.plain)...)
		s.tag(wire.KeepDeletedTag, "off")
		for range n/10 - 1 {
			s.must(s.undeleting(s.peekKept(0, 0)))
		}
	}},
	{"messages undeleted before the oldest", onStandard, func(s *workShard, n int) {
		s.tag(wire.KeepDeletedTag, "14d")
		s.delete(s.inFlight(n, s.plain)...)
		s.tag(wire.KeepDeletedTag, "off")
		for range (n - 20) / 9 {
			s.must(s.undeleting(s.peekKept(0, 0)[1:]))
		}
		s.must(s.undeleting(s.peekKept(0, 0)[:1]))
	}},
	{"deduplication IDs of deleted messages", onFIFO, func(s *workShard, n int) { s.delete(s.inFlight(n, s.plain)...) }},
	{"deleted messages of the stuck group", onStandard, func(s *workShard, n int) {
		s.delete(s.inFlight(n, s.inGroup("stuck"))...)
		s.send(20, s.inGroup("stuck"))
	}},
	{"deleted redeliveries", onStandard, func(s *workShard, n int) {
		handles := s.inFlight(n, s.plain)
		s.must(s.returning(handles...))
		s.delete(handles[3 : n-1]...)
	}},
	{"deleted dead letters", onStandard, func(s *workShard, n int) {
		s.arrive(n)
		s.delete(s.receive(n, dueSeconds)[1:]...)
		s.arrive(1)
	}},

	{"queues with policies", onStandard, oneByOne(func(s *workShard) {
		policy := `{"Statement":{"Sid":"` + s.unique() + `","Effect":"Allow","Principal":"*","Action":"sqs:SendMessage"}}`
		s.must(&wire.SendMessageRequest{QueueRef: s.create("tenant-"+s.unique(), onePair(wire.AttrPolicy, policy)...), NewMessage: s.delayed()})
	})},
	{"deleted queues", onStandard, oneByOne(func(s *workShard) { s.must(&wire.DeleteQueueRequest{QueueRef: s.create(s.unique())}) })},
	{"topics", onStandard, oneByOne(func(s *workShard) { s.subscribeTo(s.unique()) })},
	{"pending copies", onStandard, oneByOne(func(s *workShard) { s.must(s.publishing()) })},
	{"users", onStandard, func(s *workShard, n int) { s.must(&PutUsersCommand{Users: Users{1, strings.Repeat("u", 200*n)}}) }},
}

func oneByOne(add func(*workShard)) func(*workShard, int) {
	return func(s *workShard, n int) {
		for range n {
			add(s)
		}
	}
}

// scenarios are the lists of rows. Each starts from a new state, which only its last rows use up.
var scenarios = []struct {
	name string
	run  func(*workShard)
}{
	{"requests", inTurn(peekRows, queryRows, turnRows, messageRows, queueRows, topicRows, clusterRows, drainRows)},
	{"outage", inTurn(restartRows, outageRows, removalRows)},
	{"timers", timerRows},
	{"kept messages", keptRows},
	{"moves", inTurn(limitRows, moveRows)},
	{"split", inTurn(deadLetterRows, splitRows)},
}

func inTurn(lists ...func(*workShard)) func(*workShard) {
	return func(s *workShard) {
		for _, rows := range lists {
			rows(s)
		}
	}
}

func peekRows(s *workShard) {
	s.row("peek", succeeds, &wire.PeekRequest{QueueRef: s.q})
	s.row("peek at a later page", succeeds, &wire.PeekRequest{QueueRef: s.q, After: 50})
	s.row("peek past the end", succeeds, &wire.PeekRequest{QueueRef: s.q, After: math.MaxInt64})
}

func messageRows(s *workShard) {
	one := func() string { return s.receive(1, 30)[0] }
	s.row("send", succeeds, &wire.SendMessageRequest{QueueRef: s.q, NewMessage: s.plain()})
	s.row("send to a missing queue", fails, &wire.SendMessageRequest{QueueRef: wire.QueueRef{Name: "missing"}})
	s.row("send to new groups", succeeds, s.sending(10, s.inOwnGroup))
	s.row("send to the stuck group", succeeds, s.sending(10, s.inGroup("stuck")))
	s.row("send with a delay", succeeds, s.sending(10, s.delayed))
	s.row("receive", succeeds, s.receiving(10, 30))
	s.row("receive without a timeout", succeeds, s.receiving(10, 0))
	s.row("receive with an attempt ID", succeeds, s.attempt("new"))
	s.row("receive from an empty queue", succeeds, &wire.ReceiveMessageRequest{QueueRef: s.dead})
	s.row("extend a timeout", succeeds, s.extending(one(), 60))
	s.row("extend a timeout too far", fails, s.extending(one(), wire.MaxVisibilityTimeout+1))
	s.row("return a batch", succeeds, s.returning(s.receive(10, 30)...))
	for _, mode := range []wire.VisibilityMode{wire.VisibilityRetry, wire.VisibilityDefer, wire.VisibilityFail} {
		s.row("start a backoff in mode "+mode.String(), succeeds, mode.Request(s.q, one(), 60))
	}
	s.row("release", succeeds, &ReleaseCommand{QueueName: s.q.Name, Handles: s.receive(10, 30)})
	s.row("delete", succeeds, &wire.DeleteMessageRequest{QueueRef: s.q, ReceiptHandle: one()})
	s.row("delete with an invalid handle", fails, &wire.DeleteMessageRequest{QueueRef: s.q, ReceiptHandle: "invalid"})
	s.row("delete a batch", succeeds, s.deleting(s.receive(10, 30)...))
	s.row("delete after the timeout", succeeds, s.deleting(s.receive(10, 0)...))
	s.row("discard", succeeds, s.discarding(50))
	s.row("accept dead letters", succeeds, s.arriving(10))
}

// A restart empties all caches, and the machine no longer knows its gaps.
func restartRows(s *workShard) {
	s.restart()
	s.row("delete a deleted message", succeeds, s.deleting(s.deleted))
	s.row("extend a deleted message", fails, s.extending(s.deleted, 60))
	s.row("release a deleted message", succeeds, &ReleaseCommand{QueueName: s.q.Name, Handles: []string{s.deleted}})
	if s.q.Name == fifoQueue {
		s.row("retry the receive of a deleted message", fails, s.attempt("deleted"))
	}
	s.must(&wire.PeekRequest{QueueRef: s.q}) // the first scan finds the gaps again
	peekRows(s)
	messageRows(s)
}

func drainRows(s *workShard) {
	s.row("return the stuck message", succeeds, s.returning(s.stuck))
	s.send(4*idlePages*meteredPageKeys, s.inOwnGroup) // evicts its group
	s.untilEmpty("drain the queue", func() { s.delete(s.receive(10, 30)...) })
	s.count("Oldest after the drain", func() { s.Oldest(s.q.Name) })
}

func deadLetterRows(s *workShard) {
	s.row("set a redrive policy", succeeds, s.setting(wire.AttrRedrivePolicy, redriveTo(s.dead.Name, 1)))
	s.untilEmpty("dead-letter all messages", func() { s.receive(10, 0) })
}

func timerRows(s *workShard) {
	s.row("tick", succeeds, &TickCommand{})
	s.row("increase the delay", succeeds, s.setting(wire.AttrDelaySeconds, dueSeconds))
	s.wait("apply the new delay", 0)
	s.wait("end all delays, timeouts, backoffs and deduplication intervals", dueSeconds)
	s.wait("expire all messages", wire.MaxRetentionSeconds)
}

// After a long outage, every delay, timeout, backoff, retention period and deduplication interval has ended.
func outageRows(s *workShard) {
	s.must(s.setting(wire.AttrRedrivePolicy, redriveTo(s.dead.Name, 1)))
	s.clock += wire.MaxRetentionSeconds * second
	s.row("send to another queue while everything is due", succeeds, &wire.SendMessageRequest{QueueRef: s.dead, NewMessage: s.plain()})
	s.row("dead-letter while everything is due", succeeds, s.receiving(10, 30))
	s.row("peek while everything is due", succeeds, &wire.PeekRequest{QueueRef: s.q})
}

// A consumer that fails every message still reaches new ones and redeliveries, however many of the other kind wait.
func turnRows(s *workShard) {
	if s.q.Name == standardQueue {
		s.count("receive five new messages", func() { s.receiveUntil(5, func(receives int) bool { return receives == 1 }) })
		s.count("receive five redeliveries", func() { s.receiveUntil(5, func(receives int) bool { return receives > 1 }) })
	}
}

func limitRows(s *workShard) {
	limits := wire.Pairs{{Name: wire.DeliveryRateTag, Value: "5/h burst=5"}, {Name: wire.MaxInFlightTag, Value: "100000"}}
	s.row("set delivery limits", succeeds, &wire.TagQueueRequest{QueueRef: s.q, Tags: limits})
	s.row("receive up to the rate", succeeds, s.receiving(10, 30))
	s.row("retry now", succeeds, s.setting(wire.AttrRetryNow, true))
}

func moveRows(s *workShard) {
	start := &wire.StartMessageMoveTaskRequest{Source: s.q.Name, DestinationARN: arnOf(s.dead)}
	s.row("start a move task", succeedsOnce, start)
	s.row("list move tasks", succeeds, &wire.ListMessageMoveTasksRequest{Source: s.q.Name})
	s.wait("move all messages", 0)
	task := wire.TaskHandle{TaskID: s.busy[0].activeTask().id.String()} // it waits for the stuck message
	s.row("cancel a move task", succeedsOnce, &wire.CancelMessageMoveTaskRequest{Source: s.q.Name, Task: task})
}

func removalRows(s *workShard) {
	s.row("purge", succeedsOnce, &wire.PurgeQueueRequest{QueueRef: s.q})
	s.row("delete a queue", succeedsOnce, &wire.DeleteQueueRequest{QueueRef: s.dead})
	s.row("create a deleted queue", fails, &wire.CreateQueueRequest{QueueName: s.dead.Name})
	s.row("reset without an import", fails, &ResetImportCommand{})
	s.row("recover", succeeds, &RecoverCommand{Empty: true})
	s.row("reset an import", succeeds, &ResetImportCommand{})
	s.row("resume", succeeds, &ResumeCommand{})
}

func queueRows(s *workShard) {
	ten, accounts := wire.Int(10), wire.Names{"111111111111"}
	s.row("create a queue", succeeds, &wire.CreateQueueRequest{QueueName: "new"})
	s.row("create a conflicting queue", fails, &wire.CreateQueueRequest{QueueName: "new", Attributes: onePair(wire.AttrDelaySeconds, 1)})
	s.row("get a URL", succeeds, &wire.GetQueueURLRequest{QueueName: s.q.Name})
	s.row("list queues", succeeds, &wire.ListQueuesRequest{MaxResults: ten})
	s.row("list queues without a match", succeeds, &wire.ListQueuesRequest{QueueNamePrefix: "missing"})
	s.row("list sources", succeeds, &wire.ListDeadLetterSourceQueuesRequest{QueueRef: s.dead, MaxResults: ten})
	s.row("get attributes", succeeds, &wire.GetQueueAttributesRequest{QueueRef: s.q})
	s.row("set an attribute", succeeds, s.setting(wire.AttrVisibilityTimeout, 60))
	s.row("set an invalid attribute", fails, s.setting(wire.AttrVisibilityTimeout, "invalid"))
	s.row("tag", succeeds, &wire.TagQueueRequest{QueueRef: s.q, Tags: onePair("key", "value")})
	s.row("list tags", succeeds, &wire.ListQueueTagsRequest{QueueRef: s.q})
	s.row("untag", succeeds, &wire.UntagQueueRequest{QueueRef: s.q, TagKeys: wire.Names{"key"}})
	s.row("permit", succeedsOnce, &wire.AddPermissionRequest{QueueRef: s.q, Label: "l", AWSAccountIDs: accounts, Actions: wire.Names{"*"}})
	s.row("revoke", succeedsOnce, &wire.RemovePermissionRequest{QueueRef: s.q, Label: "l"})
	s.authorize(math.MaxInt)
	s.count("authorize while all policies are in use", func() { s.authorize(50) })
}

func topicRows(s *workShard) {
	page, subscription := wire.PageRequest{Size: wire.Int(10)}, wire.SubscriptionRef{TopicRef: s.topic, ID: "id"}
	raw := wire.SubscriptionChange{Attributes: onePair(wire.AttrRawDelivery, true)}
	s.row("create a topic", succeeds, &wire.CreateTopicRequest{Name: "new"})
	s.row("list topics", succeeds, &wire.ListTopicsRequest{PageRequest: page})
	s.row("get a topic", succeeds, &wire.GetTopicAttributesRequest{TopicRef: s.topic})
	s.row("change a topic", succeeds, &wire.SetTopicAttributesRequest{TopicRef: s.topic, Attribute: onePair("DisplayName", "name")[0]})
	s.row("tag a topic", succeeds, &wire.TagTopicRequest{TopicRef: s.topic, Tags: onePair("key", "value")})
	s.row("list a topic's tags", succeeds, &wire.ListTopicTagsRequest{TopicRef: s.topic})
	s.row("untag a topic", succeeds, &wire.UntagTopicRequest{TopicRef: s.topic, TagKeys: wire.Names{"key"}})
	s.row("permit on a topic", succeeds,
		&wire.AddTopicPermissionRequest{TopicRef: s.topic, Label: "l", AWSAccountIDs: wire.Names{"111111111111"}, Actions: wire.Names{"Publish"}})
	s.row("revoke on a topic", succeeds, &wire.RemoveTopicPermissionRequest{TopicRef: s.topic, Label: "l"})
	s.row("subscribe", succeeds, &wire.SubscribeRequest{TopicRef: s.topic, Endpoint: wire.QueueARN("r", "0", "elsewhere")})
	s.row("list subscriptions", succeeds, &wire.ListSubscriptionsRequest{PageRequest: page})
	s.row("list a topic's subscriptions", succeeds, &wire.ListSubscriptionsByTopicRequest{TopicRef: s.topic, PageRequest: page})
	s.row("get a subscription", succeeds, &wire.GetSubscriptionAttributesRequest{SubscriptionRef: subscription})
	s.row("change a subscription", succeeds, &wire.SetSubscriptionAttributesRequest{SubscriptionRef: subscription, SubscriptionChange: raw})
	s.row("publish", succeeds, s.publishing())
	s.query("NextTransfers", copyLane, 1000)
	accepted := s.row("deliver", succeeds, s.NextTransfers(copyLane, 1000)).(*AcceptResponse)
	s.row("settle", succeeds, &SettleCommand{To: copyLane, Outcomes: accepted.Outcomes})
	s.row("unsubscribe", succeeds, &wire.UnsubscribeRequest{SubscriptionRef: subscription})
	s.row("get a missing subscription", fails, &wire.GetSubscriptionAttributesRequest{SubscriptionRef: subscription})
	s.row("delete a topic", succeeds, &wire.DeleteTopicRequest{TopicRef: s.topic})
	s.row("publish to a missing topic", fails, s.publishing())
}

func clusterRows(s *workShard) {
	s.row("get users", succeeds, &GetUsersCommand{})
	s.row("confirm that the users are unchanged", succeeds, &GetUsersCommand{After: 1})
	s.row("put users", succeeds, &PutUsersCommand{Users: Users{2, "users"}})
	s.row("put nodes", succeeds, &PutNodesCommand{Nodes: Nodes{1, "nodes"}})
	s.row("get nodes", succeeds, &GetNodesCommand{})
	s.row("get the namespace", succeeds, &GetNamespaceCommand{})
	s.row("require a format", succeeds, &RequireFormatCommand{})
	s.row("pass a barrier", succeeds, &BarrierCommand{Number: 1})
	s.row("import a deduplication ID", succeeds,
		&RememberCommand{QueueName: s.q.Name, sends: []rememberedSend{{dedup: "imported", acceptedSend: acceptedSend{at: s.clock}}}})
}

func splitRows(s *workShard) {
	s.row("start a split", succeeds, &SplitCommand{Shards: 3, Migrate: true})
	s.query("PendingMigrations")
	s.row("start a copy", succeeds, &CopyCommand{QueueName: s.q.Name})
	s.row("freeze", succeedsOnce, &FreezeCommand{})
	var chunks []*IngestCommand
	for last := new(IngestCommand); !last.Last; chunks = append(chunks, last) {
		s.query("NextChunk", last.Until, 4000)
		last, _ = s.NextChunk(last.Until, 4000)
	}
	s.row("cut over", succeeds, &CutoverCommand{Number: 1})
	s.row("send to a migrated queue", succeeds, s.sending(1, s.plain))
	for _, chunk := range chunks[:len(chunks)-1] { // the shard now plays the new one
		s.row("ingest a chunk", succeeds, chunk)
	}
	s.row("ingest the final chunk", succeeds, chunks[len(chunks)-1])
	s.row("reroute", succeeds, &RerouteCommand{Settled: 3})
}

func queryRows(s *workShard) {
	id, _ := s.Lookup(s.q.Name)
	for _, table := range []struct {
		methods   string
		arguments []any
	}{
		{"Err Format Now Checksum Barrier Namespace Epoch AwaitsImport ExpiryDeferral NextDue NextUrgent FirstExpiry TakeExpired", nil},
		{"Total MoveTasks BlockedNames FanOut DroppedAt Backlogs Transfers TransferTargets Sizes Users", nil},
		{"Redirect SettledShards QueuesToMigrate SplitDone BytesToMigrate Copying CanFreeze", nil},
		{"Lookup Oldest CountEmptyReceive AllowName CopyLag StatusOf", []any{s.q.Name}},
		{"Visible NextVisible WaitSeconds VisibilitySeconds MessageSizes", []any{id}},
		{"Place Deliverable NeedsImport OriginalResponse", []any{s.sending(10, s.plain)}},
		{"AcknowledgeRetry", []any{wire.Attempt{Number: 2}}},
		{"IsRetry", []any{s.attempt("deleted")}},
		{"Policy SizeOf", []any{s.q.Resource()}},
		{"Targets", []any{s.topic.Name}},
		{"Subscribers", []any{s.publishing()}},
		{"Statuses", []any{"", func(Status) bool { return false }}},
		{"TopicStatuses", []any{"", 10}},
		{"Copies FanOutBytes", []any{s.publishing(), 100}},
		{"FullOutbox", []any{s.topic.Name, 1}},
		{"Settled", []any{OutboxPosition{}}},
		{"SkipsImported", []any{s.arriving(10)}},
		{"RefuseExcess", []any{s.arriving(10), 1, s.clock}},
		{"ScanKeys KeyScanStep", []any{&KeyScan{}}},
		{"ReadCost ExpectedMoves", []any{id, s.clock}},
		{"HasColdDueWork", []any{s.clock + 10*second}},
		{"IsBehind", []any{standardQueue}},
		{"PrefetchEntry", []any{Stamp{Time: s.clock + 10*second, Limits: Limits{DueBatch: meteredDueBatch}}, []wire.Request{}}},
		{"Complete", []any{Result{}}},
		{"PrefetchEntry", []any{
			Stamp{Time: s.clock + 10*second, Limits: s.Machine.limits}, []wire.Request{s.receiving(10, 30), s.deleting(s.deleted)},
		}},
		{"PrefetchOldest", []any{s.q.Name, never}},
		{"PrefetchPeek", []any{&wire.PeekRequest{QueueRef: s.q}, never}},
		{"PrefetchTransfers", []any{copyLane, 1000, never}},
		{"PrefetchChunk", []any{"", 1000, never}},
	} {
		for method := range strings.FieldsSeq(table.methods) {
			s.query(method, table.arguments...)
		}
	}
}
