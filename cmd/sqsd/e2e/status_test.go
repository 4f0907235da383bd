package e2e

import (
	"net/http"
	"strings"
	"testing"

	"sqsd/cmd/sqsd/internal/cli"
)

func TestAnyNodeReportsClusterStatus(t *testing.T) {
	skipIfShort(t)
	nodes := startCluster(t)
	dead := createQueue(t, nodes[0].client(), "dead")
	send(t, nodes[0].client(), dead, "letter")
	nodes[0].wantQueueOutput(t, nil, "create", "jobs", "--dead-letter-queue", "dead")
	admin := nodes[1].admin(t)
	admin.waitHealth(t, "/queues", func(_ int, body string) bool { // a follower may lag briefly
		return strings.Contains(body, `"visible":1`) && strings.Contains(body, `"deadLetterQueue":"dead"`)
	})
	ask := func(want int, parts []string, words ...string) {
		t.Helper()
		var out strings.Builder
		code := cli.Run(t.Context(), append(words, "--admin", admin.endpoint), &out, &out)
		for _, part := range parts {
			if code != want || !strings.Contains(out.String(), part) {
				t.Errorf("sqsd %v: exit code %d, want %d and %q in\n%s", words, code, want, part, &out)
			}
		}
	}
	ask(exitOK, []string{"queues 2, messages: 1 visible", "shards 4, 0 without a leader", "\n1 ", "\n2 ", "\n3 "}, "status", "--wait", "10s")
	ask(1, []string{"a dead-letter queue has messages: dead: 1 message", "sqsd queue redrive"}, "doctor")
	ask(exitOK, []string{"It is safe to stop node 3."}, "safe-to-stop", "3", "--wait", "10s")
	ask(10, []string{`"safe": false`}, "safe-to-stop", "2", "3", "-o", "json")
	nodes[2].stop(t)
	ask(10, []string{"NOT safe to stop node 2", "node 3 is not responding"}, "safe-to-stop", "2")
	ask(10, []string{`"problem": "nodes are unreachable"`, `"node 3 for `}, "status", "-o", "json")
	nodes[1].consoleClient(t).sees("", nil, http.StatusOK, "<b>Nodes are unreachable</b>: node 3 for ")
}
