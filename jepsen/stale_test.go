package jepsen

import (
	"testing"

	"sqsd/model"
	"sqsd/wire"
)

func TestListingWithoutAnExistingTagIsStale(t *testing.T) {
	at := func(call, end int64, outcome Outcome, req wire.Request, resp wire.Response) *Attempt {
		return &Attempt{Operation: model.Operation{Call: call, Return: end, Request: req, Response: resp}, Outcome: outcome}
	}
	add := &wire.TagQueueRequest{QueueRef: ref("q"), Tags: wire.Pairs{{Name: "k", Value: "1"}}}
	remove := &wire.UntagQueueRequest{QueueRef: ref("q"), TagKeys: wire.Names{"k"}}
	list := &wire.ListQueueTagsRequest{QueueRef: ref("q")}
	for _, c := range []struct {
		name       string
		call, end  int64
		tags       wire.Pairs
		staleLists int
	}{
		{"before the tag is certain", 15, 30, nil, 0},
		{"while it is there", 21, 30, nil, 1},
		{"with it", 21, 30, add.Tags, 0},
		{"while it may be removed", 21, 41, nil, 0},
	} {
		got := staleLists([]*Attempt{
			at(0, 10, TimedOut, add, nil), at(11, 20, Succeeded, add, wire.Empty{}),
			at(c.call, c.end, Succeeded, list, &wire.ListQueueTagsResponse{Tags: c.tags}), at(40, 50, TimedOut, remove, nil),
		})
		if len(got) != c.staleLists {
			t.Errorf("%s: %v, want %d", c.name, got, c.staleLists)
		}
	}
}
