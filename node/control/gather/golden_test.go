package gather

import (
	"encoding/gob"
	"os"
	"reflect"
	"testing"
	"time"

	"sqsd/node/host"
	"sqsd/node/queue"
	"sqsd/node/replica"
	"sqsd/node/topology"
	"sqsd/wire"
)

// first holds the requests and responses in testdata, each as encoded by the first release that had the query.
var first = map[string]any{
	"asked": &arguments{Shards: []topology.ShardID{1, 7}, Leading: true, Most: 100, Names: []string{"jobs"}, Aged: true},
	"totals": &[]shardResult[host.Total]{{Shard: 7, Is: host.Total{
		Status: replica.Status{
			Shard: 7, Member: 2, Term: 3, Leader: 2, Leading: true, Last: 10, Applied: 9, Time: 1000, Format: 2, Polls: 1, Skew: time.Second,
			Members: topology.Members{Voters: []topology.NodeID{1, 2, 3}, Learners: []topology.NodeID{4}},
			Lags:    []replica.Lag{{Node: 1, Entries: 5}},
		},
		Cut: 4, Queues: 1, Sum: replica.QueueStatus{Status: queue.Status{Visible: 1, InFlight: 2, Delayed: 3}},
	}}},
	"queues": &[]shardResult[[]replica.QueueStatus]{{Shard: 7, Is: []replica.QueueStatus{{
		Status: queue.Status{
			Name: "jobs", Visible: 1, InFlight: 2, Delayed: 3, Retention: 60_000, DeadLetterQueue: "dead", Policy: "{}", EmptyReceives: 4, Next: 5,
			Statistics: queue.Statistics{Sent: 6, Received: 7, Deleted: 8},
		},
		Polls: 9, Oldest: 1000,
	}}}},
	"oldest": &[]shardResult[map[string]wire.Time]{{Shard: 7, Is: map[string]wire.Time{"jobs": 1000}}},
	"tasks": &[]shardResult[tasks]{{Shard: 7, Is: tasks{{
		TaskHandle: "h", Status: wire.MoveTaskRunning, SourceARN: "a", DestinationARN: "b", MaxNumberOfMessagesPerSecond: wire.Int(1),
		ApproximateNumberOfMessagesMoved: 2, ApproximateNumberOfMessagesToMove: 3, FailureReason: "r", StartedTimestamp: 4,
	}}}},
	"topics": &[]shardResult[[]queue.TopicStatus]{{Shard: 7, Is: []queue.TopicStatus{{
		Name: "events", Policy: "{}", FanOut: queue.FanOut{Published: 1, Filtered: 2, Delivered: 3, DeadLettered: 4, Dropped: 5},
		Subscriptions: []queue.SubscriptionStatus{
			{Queue: "jobs", DeadLetterQueue: "dead", Raw: true, FilterPolicy: `{"kind":["a"]}`, FiltersBody: true},
		},
	}}}},
}

func TestOriginalGobEncodingsStillDecode(t *testing.T) {
	for name, want := range first {
		f, err := os.Open("testdata/" + name + ".gob")
		if err != nil {
			t.Fatal(err)
		}
		defer f.Close()
		got := reflect.New(reflect.TypeOf(want).Elem())
		if err := gob.NewDecoder(f).DecodeValue(got); err != nil || !reflect.DeepEqual(got.Interface(), want) {
			t.Errorf("%s: read %+v, %v, want %+v", name, got.Elem(), err, reflect.ValueOf(want).Elem())
		}
	}
}
