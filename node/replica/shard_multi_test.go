package replica

import (
	"fmt"
	"slices"
	"testing"

	"pgregory.net/rapid"

	"sqsd/node/queue"
	"sqsd/node/topology"
	"sqsd/wire"
)

// shardPages returns each shard's response to a listing of up to size names; names must be sorted.
func shardPages(names []string, shards int, size int32) (responses []wire.Response, listed int) {
	pages := make([]wire.ListQueuesResponse, shards)
	for _, name := range names {
		if p := &pages[topology.ShardOf(name, shards)]; len(p.QueueURLs) < int(size) {
			p.QueueURLs, listed = append(p.QueueURLs, name), listed+1
		} else {
			p.NextToken = p.QueueURLs[size-1]
		}
	}
	for i := range pages {
		responses = append(responses, &pages[i])
	}
	return responses, listed
}

func TestListPageHasNoGaps(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		names := rapid.SliceOfDistinct(rapid.StringMatching(`[a-z0-9_-]{1,20}`), rapid.ID).Draw(t, "names")
		slices.Sort(names)
		limit := rapid.Int32Range(1, 10).Draw(t, "limit")
		size := rapid.Int32Range(1, limit).Draw(t, "size")
		responses, _ := shardPages(names, rapid.IntRange(1, 4).Draw(t, "shards"), size)
		got, next, complete := mergePages(responses, wire.Int(limit))
		if !complete && size < limit {
			return
		}
		if !complete || !slices.Equal(got, names[:min(len(names), int(limit))]) || (next != "") != (len(names) > int(limit)) {
			t.Fatalf("page %v, next %q, complete %t", got, next, complete)
		}
	})
}

func TestListPageOverfetchIsBounded(t *testing.T) {
	var names []string
	for i := range 20_000 {
		names = append(names, fmt.Sprintf("tenant-%06d", i))
	}
	for _, shards := range []int{1, 3, 8, 64} {
		responses, listed := shardPages(names, shards, (&Config{Shards: shards}).shareOfPage(1000))
		if _, _, complete := mergePages(responses, wire.Int(1000)); !complete || listed > 2100 {
			t.Errorf("%d shards list %d names for a page of 1,000; complete: %t", shards, listed, complete)
		}
	}
}

func TestListPageFromOneShardIsFull(t *testing.T) {
	w := newConfiguredWorld(t, 1, func(c *Config) { c.Shards = 4 }) // the one replica responds for all shards
	var names []string
	var creates []wire.Request
	for i := 0; len(names) < 120; i++ {
		if name := fmt.Sprintf("q%04d", i); topology.ShardOf(name, 4) == 0 {
			names, creates = append(names, name), append(creates, &wire.CreateQueueRequest{QueueName: name})
		}
	}
	w.do(w.leader(), creates...)
	call := submit(w.leader(), &wire.ListQueuesRequest{MaxResults: wire.Int(100)})
	w.settle()
	got, _ := call.res.Response.(*wire.ListQueuesResponse)
	if got == nil || !slices.Equal(got.QueueURLs, names[:100]) || got.NextToken != names[99] {
		t.Errorf("got %+v, %v; want the first 100 names and a token", got, call.res.Err)
	}
}

func TestListingQueriesAShardOnlyAfterItsParent(t *testing.T) {
	const shards = 8
	w := newWorld(t, 1) // the one replica responds for all shards
	w.run(DefaultConfig().CallTimeout)
	w.do(w.leader(), &queue.SplitCommand{Shards: shards, Migrate: true})
	var queried, responded topology.ShardID
	w.lose = func(p packet) bool {
		switch frameKind(p.frame[1]) {
		case frameCrossReply:
			responded++
		case frameCrossCall:
			if queried > 0 && topology.ParentOf(queried, 1) >= responded {
				t.Errorf("shard %d is queried after only %d responses", queried, responded)
			}
			queried++
		}
		return false
	}
	w.do(w.leader(), &wire.ListQueuesRequest{})
	if queried <= shards/2 {
		t.Errorf("only %d shards were queried", queried)
	}
}

func TestCrossQueueChecksDoNotConsumeWriteTimeout(t *testing.T) {
	w := newWorld(t, 3)
	leader, follower := w.replicas[0], w.replicas[2]
	w.do(leader, &wire.CreateQueueRequest{QueueName: "q"}, &wire.CreateQueueRequest{QueueName: "dead"})
	policy := `{"deadLetterTargetArn":"arn:aws:sqs:us-east-1:000000000000:dead","maxReceiveCount":2}`
	attributes := wire.Pairs{}.With(wire.AttrRedrivePolicy, policy)
	c := submit(follower, &wire.SetQueueAttributesRequest{QueueRef: refTo("q"), Attributes: attributes})
	for range 3 { // two reads and the write
		release := w.hold(func(p packet) bool { return frameKind(p.frame[1]) == frameReply })
		w.run(leader.cfg.CallTimeout * 3 / 5)
		release()
		w.round()
	}
	if w.settle(); !c.ended || c.res.Err != nil {
		t.Errorf("the call ended %t with %v, want success", c.ended, c.res.Err)
	}
}

func TestQueueMustAllowItselfAsItsDeadLetterQueue(t *testing.T) {
	w := newWorld(t, 1)
	allowed := createWithDeadLetters("q", usual.ARN("q")).Attributes
	denyAll := wire.Pairs{}.With(wire.AttrRedriveAllowPolicy, `{"redrivePermission":"denyAll"}`)
	for i, c := range []struct {
		req     wire.Request
		isValid bool
	}{
		{&wire.CreateQueueRequest{QueueName: "q", Attributes: wire.MergeAttributes(allowed, denyAll)}, false},
		{&wire.CreateQueueRequest{QueueName: "q", Attributes: denyAll}, true},
		{&wire.SetQueueAttributesRequest{QueueRef: refTo("q"), Attributes: allowed}, false},
		{&wire.SetQueueAttributesRequest{QueueRef: refTo("q"), Attributes: allowed.With(wire.AttrRedriveAllowPolicy, "")}, true},
	} {
		call := submit(w.replicas[0], c.req)
		w.run(agreeTime)
		if err := call.res.Err; !call.ended || (err == nil) != c.isValid || (err != nil && err.Code != wire.InvalidParameterValue) {
			t.Errorf("request %d: got %+v", i, call.res)
		}
	}
}
