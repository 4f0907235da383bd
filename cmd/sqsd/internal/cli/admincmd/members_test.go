package admincmd

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"testing/iotest"

	"github.com/go-json-experiment/json"
	"github.com/spf13/cobra"

	"sqsd/cmd/sqsd/internal/cli/adminclient"
	"sqsd/node/control/membership"
	"sqsd/node/topology"
	"sqsd/node/topology/cluster"
)

func TestNameSelectsOnlyOneNode(t *testing.T) {
	nodes := []membership.MemberStatus{
		{ID: 1, Address: "sqsd-1.sqsd-nodes.default.svc:7001"}, {ID: 4, Address: "sqsd-10.sqsd-nodes.default.svc:7001"},
		{ID: 5, Address: "10.0.0.7:7001"}, {ID: 6, Address: "10.0.0.7:7002"}, {ID: 7},
	}
	for name, want := range map[string]string{
		"sqsd-1":                         "1 <nil>",
		"sqsd-10.sqsd-nodes.default.svc": "4 <nil>",
		"SQSD-1":                         "1 <nil>",
		"10.0.0.7:7002":                  "6 <nil>",
		"10.0.0.7":                       "0 nodes [5 6] are all at",
		"sqsd":                           "0 no node",
	} {
		if got := fmt.Sprintln(nodeAt(nodes, name)); !strings.HasPrefix(got, want) {
			t.Errorf("%s: got %q, want %q", name, got, want)
		}
	}
}

func TestFollowReportsWhyProgressStreamEnded(t *testing.T) {
	interrupted, interrupt := context.WithCancel(t.Context())
	interrupt()
	for says, c := range map[string]struct {
		ctx  context.Context
		body io.Reader
	}{
		"the server stopped":     {t.Context(), strings.NewReader(`{"text":"x"}` + "\n")},
		"interrupted":            {interrupted, iotest.ErrReader(context.Canceled)},
		"lost the connection":    {t.Context(), iotest.ErrReader(errors.New("broken"))},
		"late":                   {t.Context(), strings.NewReader(`{"end":true,"error":"late"}`)},
		"interrupted before the": {interrupted, strings.NewReader("")},
	} {
		if err := follow(c.ctx, io.Discard, c.body); err == nil || !strings.Contains(err.Error(), says) {
			t.Errorf("got %v, want %q", err, says)
		}
	}
}

func TestMembersSaysWhyANodeNoLongerCounts(t *testing.T) {
	for want, n := range map[string]membership.MemberStatus{
		"node 4 was replaced":   {ID: 4, Replaced: true},
		"node 4 is a former ID": {ID: 4, Replaced: true, FormerID: true},
	} {
		var out strings.Builder
		printMembers(&out, &membership.ClusterStatus{Cluster: cluster.ID{1}, Nodes: []membership.MemberStatus{n}})
		if !strings.Contains(out.String(), want) {
			t.Errorf("want %q in:\n%s", want, &out)
		}
	}
}

func TestMembersAdvisesStoppingARemovedNodeOnlyWithoutReplicas(t *testing.T) {
	for _, c := range []struct {
		voter, learner int
		control        []topology.NodeID
		want           string
	}{
		{want: "stop it"},
		{voter: 1, want: "keep it running"},
		{learner: 1, want: "keep it running"},
		{control: []topology.NodeID{4}, want: "keep it running"},
	} {
		var out strings.Builder
		printMembers(&out, &membership.ClusterStatus{
			Cluster: cluster.ID{1}, ControlGroup: &membership.ControlGroup{Voters: c.control},
			Nodes: []membership.MemberStatus{{ID: 4, Gone: true, Voter: c.voter, Learner: c.learner}},
		})
		if !strings.Contains(out.String(), c.want) {
			t.Errorf("want %q in:\n%s", c.want, &out)
		}
	}
}

func TestRemovalPromptCountsTheVotersOfOneShard(t *testing.T) {
	for replicas, want := range map[int]string{0: "if 3 of them fail", 3: "if 2 of them fail", 7: "if 3 of them fail"} {
		now := membership.ClusterStatus{Replicas: replicas}
		for id := range topology.NodeID(7) {
			now.Nodes = append(now.Nodes, membership.MemberStatus{ID: id + 1, Voter: 1})
		}
		server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { json.MarshalWrite(w, now) }))
		t.Cleanup(server.Close)

		var out strings.Builder
		cmd := &cobra.Command{}
		cmd.SetContext(t.Context())
		cmd.SetIn(strings.NewReader("7\n"))
		cmd.SetOut(&out)

		s := session{admin: adminclient.Client{URL: server.URL, Target: &adminclient.Target{}}}
		if err := s.confirmLoss(cmd, 7); err != nil || !strings.Contains(out.String(), want) {
			t.Errorf("%d replicas: got %q and %v, want %q", replicas, &out, err, want)
		}
	}
}
