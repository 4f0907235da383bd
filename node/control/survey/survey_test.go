package survey

import (
	"context"
	"strings"
	"testing"

	"github.com/go-json-experiment/json"

	"sqsd/node/control/controller"
	"sqsd/node/host"
	"sqsd/node/topology"
	"sqsd/node/topology/cluster"
)

type ids = []topology.NodeID

const encodedReport = `{"self":{"address":"a:1"},"format":7,"lowDisk":true,"unready":true,"leads":[1],"reaches":[1,2],` +
	`"control":{"shard":64,"applied":2,"voters":[1]},"shards":[{"shard":1,"leader":1,"applied":9,"voters":[1,2],"size":5,"format":7,` +
	`"splitDone":3,"barrier":4,"awaitsImport":true,"droppedAt":6,"catchUps":{"2":{"snapshot":true,"bytesDone":1,"bytesRemaining":2,` +
	`"bytesPerSecond":3,"secondsRemaining":4}}}],"details":{"stopping":true}}`

func TestReportKeysAreStable(t *testing.T) {
	var r Report
	if err := json.Unmarshal([]byte(encodedReport), &r); err != nil {
		t.Fatal(err)
	}
	if got, err := json.Marshal(r); err != nil || string(got) != encodedReport {
		t.Errorf("got %s, %v", got, err)
	}
}

func FuzzReport(f *testing.F) {
	f.Add([]byte(encodedReport))
	f.Fuzz(func(t *testing.T, data []byte) {
		var r Report
		if json.Unmarshal(data, &r) != nil {
			return
		}
		r.Decode(Detailed)
		v := NewView(Local{Self: 1, InitialShards: 1, Registry: &controller.Registry{}}, map[topology.NodeID]*Report{1: &r}, nil)
		if len(v.Shards) > topology.MaxShards || v.Home() == nil {
			t.Errorf("the view has %d shards, and the home %v", len(v.Shards), v.Home())
		}
	})
}

func TestAdapterRequestsOnlyTheMissingParts(t *testing.T) {
	for name, c := range map[string]struct {
		response, fails string
		depth           Depth
		asks            string
		incomplete      bool
	}{
		"this release":      {`{"self":{},"shards":[],"details":{"stopping":true}}`, "", Detailed, "", false},
		"0.5.0":             {`{"self":{}}`, "", Detailed, "details totals", false},
		"0.5.0, brief":      {`{"self":{}}`, "", Brief, "totals", false},
		"0.5.0, no totals":  {`{"self":{}}`, "totals", Detailed, "details totals", true},
		"0.5.0, no details": {`{"self":{}}`, "details", Detailed, "details totals", true},
		"0.1.0":             {`{}`, "totals", Detailed, "details totals", true},
	} {
		var asked []string
		fails := func(part string) bool { asked = append(asked, part); return part == c.fails }
		parts := Parts{
			Totals: func(context.Context, topology.NodeID) ([]host.Total, error) {
				if fails("totals") {
					return nil, context.DeadlineExceeded
				}
				return nil, nil
			},
			Details: func(context.Context, topology.NodeID) ([]byte, error) {
				if fails("details") {
					return nil, context.DeadlineExceeded
				}
				return []byte(`{"stopping":true}`), nil
			},
		}
		var r Report
		if err := json.Unmarshal([]byte(c.response), &r); err != nil {
			t.Fatal(err)
		}
		parts.Complete(t.Context(), 2, c.depth, &r)
		r.Decode(c.depth)
		if strings.Join(asked, " ") != c.asks || r.Incomplete != c.incomplete || r.Stopping != (c.depth == Detailed && c.fails != "details") {
			t.Errorf("%s: asked for %v, and got %+v", name, asked, r)
		}
	}
}

func TestMajorityExcludesNodesThatAreGone(t *testing.T) {
	for name, c := range map[string]struct {
		address string // of node 1
		state   controller.State
		fenced  ids
		want    bool
	}{
		"down":                    {"d:1", controller.Active, nil, false},
		"removed":                 {"d:1", controller.Removed, nil, true},
		"fenced":                  {"d:1", controller.Active, ids{1}, true},
		"own predecessor":         {"a:1", controller.Active, nil, true},
		"whose successor is down": {"c:1", controller.Active, nil, true},
		"a peer's predecessor":    {"b:1", controller.Active, nil, true},
	} {
		l := Local{
			Self: 4, Known: cluster.Peers{1: c.address, 2: "b:1", 3: "c:1", 4: "a:1"}, Reached: ids{2, 4}, Fenced: c.fenced,
			Registry: &controller.Registry{Nodes: []controller.Node{{ID: 1, State: c.state}}},
		}
		if got := l.ReachesMajority(); got != c.want {
			t.Errorf("two of three nodes, and one %s: got %t", name, got)
		}
	}
}
