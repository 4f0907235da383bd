package controller

import (
	"reflect"
	"testing"

	"sqsd/node/queue"
	"sqsd/node/topology"
	"sqsd/wire"
)

// third is a registry with every field of format 3, and thirdText is its encoding in shard 0, which must always stay readable.
var third = &Registry{
	Version: 7, Shards: 10, AddedShards: [][]topology.NodeID{{1, 2, 4}},
	Nodes: []Node{
		{ID: 1, State: Active, Started: true, Replicated: true, Self: Self{Address: "a:1", Zone: "rack", Replicas: 3}},
		{ID: 2, State: Leaving, Started: true, StateVersion: 6},
		{ID: 3, State: Removed},
	},
}

const thirdText = `{"version":7,"nodes":[{"id":1,"state":"stays","met":true,"settled":true,"address":"a:1","zone":"rack","replicas":3},` +
	`{"id":2,"state":"leaves","met":true,"wanted":6},{"id":3,"state":"gone"}],"shards":10,"laterShards":[[1,2,4]]}`

// fourth has the fields that format 4 adds.
var fourth = &Registry{Version: 9, Nodes: []Node{{ID: 1, State: Active}}, Format: 4, Control: []topology.NodeID{1, 2, 3, 5, 8}}

const fourthText = `{"version":9,"nodes":[{"id":1,"state":"stays"}],"format":4,"control":[1,2,3,5,8]}`

// written returns the text that an update stores for a registry.
func written(t *testing.T, r Registry) (text string) {
	t.Helper()
	execute := func(_ topology.ShardID, req wire.Request) (wire.Response, error) {
		has := &queue.Nodes{}
		if put, is := req.(*queue.PutNodesCommand); is {
			has, text = &put.Nodes, put.Document
		}
		return has, nil
	}
	r.Version-- // Update increments it
	if _, err := Update(execute, &Registry{}, func(now *Registry) bool { *now = r; return true }); err != nil {
		t.Fatal(err)
	}
	return text
}

func TestGoldenRecord(t *testing.T) {
	for text, want := range map[string]*Registry{thirdText: third, fourthText: fourth} {
		if got, err := DecodeRegistry(&queue.Nodes{Version: 7, Document: text}); err != nil || !reflect.DeepEqual(got, want) {
			t.Errorf("read %+v, %v", got, err)
		}
		if got := written(t, *want); got != text {
			t.Errorf("written as %s", got)
		}
	}
}

// Every registry that decodes must survive a round trip.
func FuzzRecord(f *testing.F) {
	f.Add(thirdText)
	f.Add(fourthText)
	f.Fuzz(func(t *testing.T, text string) {
		first, err := DecodeRegistry(&queue.Nodes{Version: 1, Document: text})
		if err != nil {
			return
		}
		text = written(t, *first)
		if second, err := DecodeRegistry(&queue.Nodes{Version: 1, Document: text}); err != nil || written(t, *second) != text {
			t.Errorf("%s is read as %+v, %v", text, second, err)
		}
	})
}
