package doctor

import (
	"strings"
	"testing"

	"sqsd/cmd/sqsd/internal/server/admin"
	"sqsd/node/topology"
)

func TestColocatedVotersAreReportedOnlyIfQuorumDependsOnThem(t *testing.T) {
	type ids = []topology.NodeID
	for name, c := range map[string]struct {
		machines       []string // of nodes 1, 2, …
		shard, control ids
		want           string
	}{
		"two of three":      {[]string{"a", "b", "a"}, ids{1, 2, 3}, nil, "a (nodes 1, 3): 1 of 1 shard"},
		"two of five":       {[]string{"a", "a", "b", "c", "d"}, ids{1, 2, 3, 4, 5}, nil, ""},
		"different shards":  {[]string{"a", "b", "c", "a"}, ids{1, 2, 3}, nil, ""},
		"a single replica":  {[]string{"a", "a"}, ids{1}, nil, ""},
		"unknown machines":  {[]string{"a", "", ""}, ids{1, 2, 3}, nil, ""},
		"the control group": {[]string{"a", "b", "c", "a"}, ids{1, 2, 3}, ids{1, 2, 4}, "a (nodes 1, 4): the control group"},
	} {
		f := &Facts{Status: admin.Status{Shards: 1, ShardList: []admin.ShardStatus{{Voters: c.shard}}, ControlGroup: &admin.ControlStatus{}}}
		f.ControlGroup.Voters = c.control
		for i, machine := range c.machines {
			f.Nodes = append(f.Nodes, admin.NodeStatus{ID: topology.NodeID(i + 1), Report: &admin.Report{Machine: machine}})
		}
		if got := strings.Join(machinesWithQuorums(f), "; "); got != c.want {
			t.Errorf("%s: got %q, want %q", name, got, c.want)
		}
	}
}

func TestFormerIDIsNotCountedAsANode(t *testing.T) {
	f := well()
	f.Nodes = append(f.Nodes, admin.NodeStatus{ID: 4, FormerID: true})
	if got := f.NodeCount(); got != 3 {
		t.Errorf("got %d nodes, want 3", got)
	}
}
