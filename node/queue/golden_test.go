package queue

import (
	"bytes"
	"cmp"
	"encoding/hex"
	"fmt"
	"net/netip"
	"reflect"
	"slices"
	"testing"

	"github.com/cockroachdb/datadriven"

	"sqsd/node/codec"
	"sqsd/node/queue/internal/keys"
	"sqsd/node/queue/internal/set"
	"sqsd/wire"
)

// TestGoldenFormats compares every stored or transmitted encoding with testdata/golden. A difference means that old data is no longer
// readable: add a format version instead of rewriting the golden file.
func TestGoldenFormats(t *testing.T) {
	formats := map[string]func(*testing.T) []sample{
		"keys": keySamples, "records": recordSamples, "commands": commandSamples, "answers": responseSamples, "handle": handleSamples,
	}
	datadriven.RunTest(t, "testdata/golden", func(t *testing.T, d *datadriven.TestData) string {
		var out bytes.Buffer
		for _, s := range formats[d.Cmd](t) {
			fmt.Fprintf(&out, "%s: %x\n", s.name, s.data)
		}
		return out.String()
	})
}

type sample struct {
	name string
	data []byte
}

const goldenSent = wire.Time(1_700_000_000_123)

var (
	goldenLimits = Limits{DeletedQueueWindow: 60_000, PurgeWindow: 30_000, MaxInFlight: 120_000, DueBatch: 4096}
	goldenTask   = wire.TaskHandle{TaskID: "01020000-0000-4000-8000-0000000000ff", SourceARN: "arn:dead"}
	goldenID     = messageID{1, 2, 6: 0x40, 8: 0x80, 15: 0xff}
)

func keySamples(*testing.T) []sample {
	const content = 0x0102
	at := state{ordinal: 7, group: "lane"}
	return []sample{
		{"shard", keys.InShard(nil, keys.Shard)},
		{"queue", keys.Numbered(nil, keys.ShardKeyspace, keys.Queue, 5)},
		{"counts", keys.Numbered(nil, keys.ShardKeyspace, keys.Counts, 5)},
		{"task", keys.ForTask(nil, keys.Task, 5, 11)}, {"progress of a task", keys.ForTask(nil, keys.Progress, 5, 11)},
		{"tombstone", keys.Numbered(nil, keys.ShardKeyspace, keys.Tombstone, 9)},
		{"outgoing", keys.ForOutboxEntry(nil, 3, 12)},
		{"outboxes", keys.InShard(nil, keys.Outboxes)},
		{"inbox", keys.ForRoute(nil, keys.Inbox, 3)},
		{"users", keys.InShard(nil, keys.Users)},
		{"nodes", keys.InShard(nil, keys.Nodes)},
		{"split", keys.InShard(nil, keys.Split)},
		{"namespace", keys.InShard(nil, keys.Namespace)},
		{"reprieve", keys.InShard(nil, keys.Deferral)},
		{"recovery", keys.InShard(nil, keys.Recovery)},
		{"message", keys.Numbered(nil, content, keys.Message, 7)},
		{"kept message", keys.Numbered(nil, content, keys.Kept, 7)},
		{"run", set.Key(nil, content, &run{7, 3})},
		{"visible", set.Key(nil, content, &at)},
		{"visible without a lane", set.Key(nil, content, &state{ordinal: 7})},
		{"in flight", keys.Numbered(nil, content, keys.InFlight, 7)},
		{"waiting", set.Key(nil, content, &delayed{goldenSent, at})},
		{"age", set.Key(nil, content, &age{goldenSent, 7})},
		{"turn", set.Key(nil, content, &turn{3, 7, "lane"})},
		{"lane", append(keys.Prefix(nil, content, keys.Group), "lane"...)},
		{"memory", set.Key(nil, content, &dedupRecord{at: goldenSent, number: 4})},
		{"accepted send", (&dedupRecord{class: keys.Send, id: "id"}).valueKey(nil, content)},
		{"accepted send of a lane", (&dedupRecord{class: keys.Send, group: "lane", id: "id"}).valueKey(nil, content)},
		{"attempt", (&dedupRecord{class: keys.Attempt, id: "id"}).valueKey(nil, content)},
		{"subscription", subscriptionKey(nil, content, "id")},
	}
}

func goldenMessage() message {
	return message{
		header: header{enqueued: goldenSent + 9, sent: goldenSent, due: goldenSent + 10, group: "g"},
		id:     goldenID, sender: "AIDA", attributes: goldenAttributes(), system: goldenTrace(), source: "from",
		dedup: "d", body: "hello",
	}
}

func goldenMove() Transfer {
	return Transfer{Source: "from", Target: "to", Reason: DeadLetter, first: goldenSent, receives: 2, record: goldenMessage()}
}

// goldenRecords returns a fully populated example of every record.
func goldenRecords() []codec.Record {
	s := state{
		sent: goldenSent, first: goldenSent + 1, last: goldenSent + 2, until: goldenSent + 3, receives: 4, token: 0xabcdef,
		attempt: 5, deliverFirst: true,
	}
	inGroup := s
	inGroup.group = "lane"
	changed := s
	changed.changed = true
	m := goldenMessage()
	letter := m
	letter.firstSent = goldenSent - 1
	g := &group{blockers: []uint64{3, 300}, turn: turn{number: 9}}
	g.visible.Load(2, state{ordinal: 7})
	q := newQueue(1, catalog{}, settings{})
	q.counts = counts{
		next: 300, oldest: oldestBound{1, uint64(goldenSent)}, visible: 12, ready: 11, turnCount: 10, purgedTransfers: 9,
		freshCounts: freshCounts{freshCount: 8, firstRun: run{4, 5}, lastRun: run{6, 7}},
		dedupCounts: dedupCounts{recorded: 3, sendsByScope: [2]uint64{2, 1}, swept: goldenSent},
		Statistics:  Statistics{Sent: 1, Received: 2, Deleted: 3, SentBytes: 4, Duplicates: 5, Expired: 6, DeadLettered: 7, Moved: 8},
	}
	q.turns.Load(2, turn{number: 3, ordinal: 4})
	delayedAgain := newQueue(1, catalog{}, settings{})
	delayedAgain.delayTo = 300
	sized := newQueue(1, catalog{}, settings{})
	sized.sizes = segments{{1, 7, 2, 300, 0}, {9, 10, 1, 5, 0}}
	bounded := newQueue(1, catalog{}, settings{})
	bounded.sizes = segments{{1, 7, 2, 300, 0}, {9, 10, 1, 5, 300}}
	bounded.catchUp = catchUp{until: goldenSent, bytes: 300}
	imported := newQueue(1, catalog{}, settings{})
	imported.sorted = sortedImport{300, goldenSent}
	retrying := newQueue(1, catalog{}, settings{})
	retrying.newIsNext = true
	retrying.retries.Load(2, turn{number: retryLine + 3, ordinal: 4})
	return slices.Concat([]codec.Record{
		&shard{now: goldenSent, limits: goldenLimits, numbers: 5, deletions: 2, barrier: 3, past: Statistics{Sent: 300, Moved: 1}},
		&catalog{
			name: "orders", nonce: 0xfeed, keyspace: 2, attributes: wire.Pairs{{Name: "DelaySeconds", Value: "5"}},
			tags: wire.Pairs{{Name: "k", Value: "v"}}, created: goldenSent, modified: goldenSent + 1, purged: never,
		},
		countsRecord{q}, countsRecord{delayedAgain}, &tombstone{name: "orders", at: goldenSent},
		&task{
			id: goldenID, sourceARN: "arn:dead", destination: "arn:orders", rate: wire.Int(20), started: goldenSent, end: 7, toMove: 300,
			positions: []uint64{3, 300},
		}, &taskProgress{taskRunning, noFailure, goldenSent + 1, true, 2, 3, 0, 0}, &taskProgress{status: taskRunning, from: 300, inFlight: 2},
		&outboxEntry{serial: 1, origin: 2, ordinal: 3, deliverFirst: true, task: 4, Transfer: goldenMove()},
		&outboxes{transfers: 9, boxes: []outbox{{3, 1, 5, detour{}}}}, &inbox{first: 12, outcomes: []Outcome{Accepted, Rejected}},
		&m, &run{}, &s, &state{}, &changed, &letter, withGroup{&inGroup}, &delayed{state: inGroup}, &age{}, &turn{group: "lane"}, g,
		&group{inTransfer: 300},
		&dedupRecord{class: keys.Send, group: "lane", id: "id"}, &acceptedSend{4, goldenSent, 7, goldenID},
		&attempt{number: 4, at: goldenSent, ordinals: []uint64{7, 300}}, &Users{Version: 300, Document: "who"},
		&Nodes{Version: 300, Document: "where"},
		&split{
			shards: 9, migrateBelow: 9, migration: 3, name: "orders", keyspace: 300, since: goldenSent,
			ingested: 1, arriving: arrival{2, 300, "m1"},
		},
		&Stamp{Time: goldenSent, Seed: [16]byte{1, 15: 2}, Limits: goldenLimits, Barrier: 3},
		&Stamp{Time: goldenSent, Seed: [16]byte{1, 15: 2}, Limits: implicitLimits},
		&Namespace{"123456789012", "eu-west-1"},
		&attempt{4, goldenSent, []uint64{7, 300}, receiveParameters{10, wire.Int(300)}},
		&shard{now: goldenSent, limits: goldenLimits, checksum: 0xfeed}, countsRecord{sized}, &recovery{300, true},
	}, goldenTopicRecords(), []codec.Record{countsRecord{bounded}, &outboxes{fanOut: FanOut{Dropped: 1}, droppedAt: goldenSent}},
		goldenRefusalRecords(),
		[]codec.Record{&ExpiryDeferral{goldenSent, goldenSent + 1, 300, false}, goldenSavedSends(savedSendsHex), countsRecord{imported}},
		[]codec.Record{countsRecord{retrying}}, goldenLimitRecords(), []codec.Record{&outboxEntry{isNew: true, Transfer: goldenMove()}},
		goldenLongDelayRecords(), []codec.Record{&state{until: goldenSent, token: 1, hasSizedHandle: true}}, goldenKeptRecords())
}

func goldenKeptRecords() []codec.Record {
	q := newQueue(1, catalog{}, settings{})
	q.kept = keptSpans{[]span{{300, 310, 2, 30, 20, 60_000}}, keptHistory{311, 5, goldenSent, goldenSent - 1}}
	return []codec.Record{countsRecord{q}, &keptMessage{
		at: goldenSent, user: "shop", accessKey: "AIDA", address: netip.MustParseAddr("192.0.2.7"), ordinal: 300, first: goldenSent, receives: 2,
		message: message{id: goldenID, body: "hello"},
	}}
}

func goldenLimitRecords() []codec.Record {
	q := newQueue(1, catalog{attributes: wire.Pairs{{Name: wire.AttrDeliveryRate, Value: "14/s burst=14"}}}, settings{})
	q.bucket, q.inFlight.endedBackoffRound = bucket{300, goldenSent}, 2
	return []codec.Record{
		&q.catalog, countsRecord{q}, &state{until: goldenSent, backoff: 300, token: 1}, &state{until: goldenSent, backoffRound: 3, token: 1},
	}
}

func goldenLongDelayRecords() []codec.Record {
	q := newQueue(1, catalog{}, settings{})
	q.scheduled = scheduledCounts{300, 2, 30, 20}
	return []codec.Record{countsRecord{q}, goldenSavedSends(savedLongDelaysHex)}
}

// The fields of recent sends are private, so these samples are decoded. A test of package recent pins what their bytes mean.
const (
	savedSendsHex = "0629f6a1abfef96202010200000000400080000000000000ff0900000000000000000000000000000002000000" +
		"00000000070000000000000001000000000000000007ac0201ad0202018008010001000000"
	savedLongDelaysHex = "0829f6a1abfef96202010200000000400080000000000000ff0900000000000000000000000000000002000000" +
		"0000000007000000000000000001000000000000000007ac0201ad0202018008901c010001000000"
)

func goldenSavedSends(text string) *SavedSends {
	var s SavedSends
	data, _ := hex.DecodeString(text)
	_ = codec.Read(data, &s) // after an error, the sample differs from the golden file
	return &s
}

// blank returns an empty record of r's type to decode into.
func blank(r codec.Record) codec.Record {
	switch r := r.(type) {
	case countsRecord:
		return countsRecord{newQueue(1, r.catalog, settings{})}
	case withGroup:
		return withGroup{&state{}}
	}
	return reflect.New(reflect.TypeOf(r).Elem()).Interface().(codec.Record)
}

// goldenNames maps renamed types to their names in the golden file. The file of a released format does not change.
var goldenNames = map[string]string{
	"*queue.group": "*queue.lane", "queue.withGroup": "queue.withLane", "*queue.delayed": "*queue.waiting",
	"*queue.dedupRecord": "*queue.memory", "*queue.outboxEntry": "*queue.outgoing",
	"*queue.Redirect": "*queue.Elsewhere", "*queue.IngestResponse": "*queue.ArriveResponse", "*queue.ExpiryDeferral": "*queue.Reprieve",
}

func recordSamples(t *testing.T) (samples []sample) {
	for _, r := range goldenRecords() {
		data, decoded := codec.Append(nil, r), blank(r)
		if err := codec.Read(data, decoded); err != nil || !bytes.Equal(codec.Append(nil, decoded), data) {
			t.Errorf("%T %x is read as %+v, %v", r, data, decoded, err)
		}
		name := fmt.Sprintf("%T", r)
		samples = append(samples, sample{cmp.Or(goldenNames[name], name), data})
	}
	return samples
}

func goldenAttributes() wire.MessageAttributes {
	return wire.MessageAttributes{
		{Name: "b", DataType: "Binary.x", BinaryValue: []byte{0, 255}},
		{Name: "n", DataType: "Number", StringValue: "12"},
	}
}

func goldenTrace() wire.MessageAttributes {
	return wire.MessageAttributes{{Name: "AWSTraceHeader", DataType: "String", StringValue: "Root=1"}}
}

// goldenCommands returns a fully populated example of every command.
func goldenCommands() []wire.Request {
	ref := wire.QueueRef{Caller: wire.Caller{Identity: "AIDA"}, Name: "orders"}
	attempted := ref
	attempted.Attempt = wire.Attempt{Call: 300, Number: 2, Via: 4}
	ofUser, ofAddress := ref, ref
	ofUser.UserID, ofAddress.Address = "shop", netip.MustParseAddr("2001:db8::7")
	entryError := wire.Errorf(wire.InvalidMessageContents, "bad")
	outgoing := wire.NewMessage{
		MessageBody: "hello", DelaySeconds: wire.Int(5), MessageAttributes: goldenAttributes(),
		MessageSystemAttributes: goldenTrace(), MessageGroupID: "g", MessageDeduplicationID: "d",
	}
	return append([]wire.Request{
		&wire.CreateQueueRequest{
			QueueName:  "orders",
			Attributes: wire.Pairs{{Name: "DelaySeconds", Value: "1"}}, Tags: wire.Pairs{{Name: "k", Value: "v"}},
		},
		&wire.DeleteQueueRequest{QueueRef: ref},
		&wire.GetQueueURLRequest{QueueName: "orders"},
		&wire.ListQueuesRequest{QueueNamePrefix: "o", MaxResults: wire.Int(10), After: "oa"},
		&wire.GetQueueAttributesRequest{QueueRef: ref},
		&wire.SetQueueAttributesRequest{QueueRef: ref, Attributes: wire.Pairs{{Name: "DelaySeconds", Value: "1"}}},
		&wire.PurgeQueueRequest{QueueRef: ref},
		&wire.SendMessageRequest{QueueRef: ref, NewMessage: outgoing},
		&wire.SendMessageRequest{QueueRef: attempted, NewMessage: outgoing},
		&wire.SendMessageBatchRequest{QueueRef: ref, Entries: []wire.SendMessageBatchEntry{
			{ID: "1", NewMessage: outgoing}, {ID: "2", Err: entryError}, {ID: "3", NewMessage: wire.NewMessage{MessageBody: "x"}},
		}},
		&wire.SendMessageRequest{QueueRef: ofUser, NewMessage: wire.NewMessage{MessageBody: "hello"}},
		&wire.ReceiveMessageRequest{
			QueueRef: ref, MaxNumberOfMessages: wire.Int(10), VisibilityTimeout: wire.Int(0), WaitTimeSeconds: wire.Int(20),
			ReceiveRequestAttemptID: "again",
		},
		&wire.DeleteMessageRequest{QueueRef: ref, ReceiptHandle: "handle"},
		&wire.DeleteMessageBatchRequest{QueueRef: ref, Entries: []wire.DeleteMessageBatchEntry{
			{ID: "1", ReceiptHandle: "handle"}, {ID: "2", Err: entryError},
		}},
		&wire.ChangeMessageVisibilityRequest{QueueRef: ref, ReceiptHandle: "handle", VisibilityTimeout: wire.Int(43200)},
		&wire.ChangeMessageVisibilityBatchRequest{QueueRef: ref, Entries: []wire.ChangeMessageVisibilityBatchEntry{
			{ID: "1", ReceiptHandle: "handle", VisibilityTimeout: wire.Int(-1)}, {ID: "2", Err: entryError},
		}},
		&wire.ChangeMessageVisibilityBatchRequest{QueueRef: ref, Mode: wire.VisibilityExtend},
		&wire.ChangeMessageVisibilityBatchRequest{QueueRef: ref, Mode: wire.VisibilityRelease},
		&wire.ChangeMessageVisibilityBatchRequest{QueueRef: ref, Mode: wire.VisibilityExact},
		&wire.ChangeMessageVisibilityBatchRequest{QueueRef: ref, Mode: wire.VisibilityRetry},
		&wire.ChangeMessageVisibilityBatchRequest{QueueRef: ref, Mode: wire.VisibilityDefer},
		&wire.ChangeMessageVisibilityBatchRequest{QueueRef: ref, Mode: wire.VisibilityFail},
		&TickCommand{},
		&BarrierCommand{Number: 300},
		&PutUsersCommand{Users: Users{Version: 300, Document: "who"}},
		&PutUsersCommand{Users: Users{Version: 300, Document: "who"}, Base: UsersBase{299, 5, 7}},
		&GetUsersCommand{After: 300},
		&PutNodesCommand{Nodes: Nodes{Version: 300, Document: "where"}},
		&GetNodesCommand{},
		&SplitCommand{Shards: 300, Migrate: true},
		&CopyCommand{QueueName: "orders"},
		&IngestCommand{Barrier: 5, Number: 300, Since: never, After: "m1", Until: "z2", Changed: []string{"m1"},
			Keys: []StoredKey{{"m2", "hello"}}},
		&FreezeCommand{},
		&IngestCommand{Barrier: 5, Number: 300, Since: goldenSent, Last: true, Catalog: "c", Counts: "n", Tasks: []StoredTask{{"t", "p"}}},
		&CutoverCommand{Barrier: 5, Number: 300},
		&ReleaseCommand{QueueName: "orders", Handles: []string{"h1", "h2"}},
		&wire.TagQueueRequest{QueueRef: ref, Tags: wire.Pairs{{Name: "k", Value: "v"}}},
		&wire.UntagQueueRequest{QueueRef: ref, TagKeys: wire.Names{"k"}},
		&wire.ListQueueTagsRequest{QueueRef: ref},
		&wire.AddPermissionRequest{
			QueueRef: ref, Label: "l", AWSAccountIDs: wire.Names{"111111111111"}, Actions: wire.Names{"SendMessage"},
		},
		&wire.RemovePermissionRequest{QueueRef: ref, Label: "l"},
		&wire.ListDeadLetterSourceQueuesRequest{QueueRef: ref, MaxResults: wire.Int(10), After: "oa"},
		&AcceptCommand{From: 3, To: 300, Barrier: 5, First: 12, Transfers: []Transfer{goldenMove()}},
		&SettleCommand{To: 300, Barrier: 5, First: 12, Outcomes: []Outcome{Accepted, Rejected}},
		&wire.StartMessageMoveTaskRequest{
			SourceARN: "arn:dead", Source: "dead", DestinationARN: "arn:orders", Destination: "orders",
			MaxNumberOfMessagesPerSecond: wire.Int(20), Positions: []uint64{3, 300},
		},
		&wire.CancelMessageMoveTaskRequest{Source: "dead", Task: goldenTask, TaskHandle: goldenTask.Encode()},
		&wire.ListMessageMoveTasksRequest{SourceARN: "arn:dead", Source: "dead", MaxResults: wire.Int(10)},
		&wire.PeekRequest{QueueRef: ref, After: 300, MaxResults: wire.Int(10)},
		&GetNamespaceCommand{},
		&RememberCommand{QueueName: "orders.fifo", sends: []rememberedSend{
			{"g", "d", acceptedSend{at: goldenSent, ordinal: 300, id: messageID{1}}},
		}},
		&RecoverCommand{Epoch: 300, Empty: true, Moved: []string{"orders"}},
		&ResumeCommand{},
		&ResetImportCommand{},
		&RerouteCommand{Settled: 300},
		&RequireFormatCommand{Format: 6},
		&wire.DiscardRequest{QueueRef: ref, Messages: []wire.MessageRef{{Position: 300, ID: messageID{1}.String()}}},
		&wire.ReceiveMessageRequest{QueueRef: ref, MaxNumberOfMessages: wire.Int(2), ReceiveRequestAttemptID: "a", OriginalMax: 10},
		&wire.DeleteMessageRequest{QueueRef: ofAddress, ReceiptHandle: "handle"},
		&wire.PeekRequest{QueueRef: ref, After: 300, Deleted: true, Since: goldenSent, Until: goldenSent + 1},
		&wire.UndeleteRequest{QueueRef: ref, Messages: []wire.MessageRef{{Position: 300, ID: messageID{1}.String()}}},
		&EvictCommand{QueueName: "orders", Through: 300},
	}, goldenTopicCommands()...)
}

func commandSamples(t *testing.T) (samples []sample) {
	found := map[byte]bool{}
	for _, cmd := range goldenCommands() {
		data := AppendCommand(nil, cmd)
		decoded, err := DecodeCommand(data)
		same(t, decoded, cmd, err)
		found[data[0]] = true
		samples = append(samples, sample{cmd.Action(), data})
	}
	if len(found) != len(commands)+2 { // attemptCode and userCode
		t.Errorf("the samples cover %d of %d commands", len(found), len(commands)+2)
	}
	return samples
}

// goldenResults returns a fully populated example of every result.
func goldenResults() []Result {
	sent := wire.SendMessageResponse{
		MessageID:      "id",
		SequenceNumber: "1",
	}
	failed := []wire.BatchResultError{{ID: "2", SenderFault: true, Code: "InvalidParameterValue", Message: "why"}}
	return append([]Result{
		{Err: wire.NoSuchQueue()},
		{Response: wire.Empty{}},
		{Response: &wire.CreateQueueResponse{QueueURL: "orders"}},
		{Response: &wire.GetQueueURLResponse{QueueURL: "orders"}},
		{Response: &wire.ListQueuesResponse{QueueURLs: []string{"a", "b"}, NextToken: "b"}},
		{Response: &wire.GetQueueAttributesResponse{Attributes: wire.Pairs{{Name: "DelaySeconds", Value: "1"}}}},
		{Response: &sent},
		{Response: &wire.SendMessageBatchResponse{
			Successful: []wire.SendMessageBatchResult{{ID: "1", SendMessageResponse: sent}}, Failed: failed,
		}},
		{Response: &wire.ReceiveMessageResponse{Messages: []wire.Message{{
			MessageID: "id", ReceiptHandle: "handle", Body: "hello",
			Attributes:        wire.Pairs{{Name: "SentTimestamp", Value: "1"}},
			MessageAttributes: goldenAttributes(),
		}}}},
		{Response: &wire.BatchResponse{Successful: []wire.BatchResultEntry{{ID: "1"}}, Failed: failed}},
		{Response: &wire.ListQueueTagsResponse{Tags: wire.Pairs{{Name: "k", Value: "v"}}}},
		{Response: &wire.ListDeadLetterSourceQueuesResponse{QueueURLs: []string{"a", "b"}, NextToken: "b"}},
		{Response: &AcceptResponse{Barrier: 5, First: 12, Outcomes: []Outcome{Accepted, Rejected}}},
		{Response: &wire.StartMessageMoveTaskResponse{TaskHandle: "handle"}},
		{Response: &wire.CancelMessageMoveTaskResponse{ApproximateNumberOfMessagesMoved: 300}},
		{Response: &wire.ListMessageMoveTasksResponse{Results: []wire.MoveTaskResult{{
			TaskHandle: "handle", Status: wire.MoveTaskFailed, SourceARN: "arn:dead", DestinationARN: "arn:orders",
			MaxNumberOfMessagesPerSecond: wire.Int(20), ApproximateNumberOfMessagesMoved: 2,
			ApproximateNumberOfMessagesToMove: 300, FailureReason: "why", StartedTimestamp: goldenSent,
		}}}},
		{Response: &wire.PeekResponse{More: true, Messages: []wire.PeekedMessage{{
			Position: 300, State: wire.InFlight, Until: goldenSent, Message: wire.Message{MessageID: "id", Body: "hello"},
		}}}},
		{Response: &wire.PeekResponse{Messages: []wire.PeekedMessage{{State: wire.InFlight, InBackoff: true}}}},
		{Response: &wire.PeekResponse{Messages: []wire.PeekedMessage{{State: wire.Deleted}}, EvictedThrough: goldenSent}},
		{Response: &Users{Version: 300, Document: "who"}},
		{Response: &Nodes{Version: 300, Document: "where"}},
		{Response: &Redirect{Barrier: 5}},
		{Response: &Listing{Names: []string{"a", "b"}, Next: "b", Shards: 300}},
		{Response: &IngestResponse{Barrier: 5, Ingested: 300, After: "m1"}},
		{Response: &Namespace{"123456789012", "eu-west-1"}},
	}, goldenTopicResults()...)
}

func responseSamples(t *testing.T) (samples []sample) {
	codes := map[byte]bool{}
	for _, result := range goldenResults() {
		data := encodeResult(result)
		codes[data[0]] = true
		decoded, err := decodeResult(data)
		same(t, decoded, result, err)
		name := fmt.Sprintf("%T", result.Response)
		samples = append(samples, sample{cmp.Or(goldenNames[name], name), data})
	}
	if len(codes) != len(responseTypes)+2 {
		t.Errorf("the samples cover %d of %d responses", len(codes), len(responseTypes)+2)
	}
	return samples
}

func handleSamples(t *testing.T) (samples []sample) {
	for _, isSized := range []bool{false, true} {
		h := handleOf(0xfeed, &state{ordinal: 7, token: 0xabcdef, hasSizedHandle: isSized}, &message{body: "hello"})
		decoded, ok := parseHandle(h.String())
		if !ok || decoded != h {
			t.Errorf("parsed %+v, %t; want %+v", decoded, ok, h)
		}
		samples = append(samples, sample{h.String(), []byte(h.String())})
	}
	return samples
}

func same(t *testing.T, got, want any, err error) {
	t.Helper()
	if err != nil || !reflect.DeepEqual(got, want) {
		t.Errorf("decoded %+v, %v; want %+v", got, err, want)
	}
}
