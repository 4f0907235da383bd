package e2e

import (
	"fmt"
	"net/http"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"testing"

	"github.com/aws/aws-sdk-go-v2/service/sqs"

	"sqsd/cmd/sqsd/internal/cli"
)

// Each of five nodes holds only some shards, but reports on the whole cluster.
func TestEveryNodeReportsRemoteShards(t *testing.T) {
	skipIfShort(t)
	const queues = 20
	m, nodes := startPlaced(t, 5, 5)
	for i := range queues {
		send(t, nodes[i%5].client(), createQueue(t, nodes[i%5].client(), fmt.Sprint("q", i)), fmt.Sprint("m", i))
	}
	for i, p := range nodes {
		admin := p.admin(t)
		for path, want := range map[string]string{
			"/health/ready": "ready", "/status": fmt.Sprintf(`"withoutLeader":[],"queues":%d,"visible":%d`, queues, queues),
			"/queues/q7/messages": "m7",
		} {
			admin.waitHealth(t, path, func(status int, body string) bool { // a follower may lag briefly
				return status == http.StatusOK && strings.Contains(body, want)
			})
		}
		if _, list := admin.get(t, "/queues"); strings.Count(list, `"visible":1`) != queues {
			t.Errorf("node %d lists %s", i+1, list)
		}
		p.consoleClient(t).sees("", nil, http.StatusOK, fmt.Sprintf("<b>%d</b> queues", queues))
		p.consoleClient(t).sees("cluster", nil, http.StatusOK, `<th scope="row">4</th>`)
		listed, err := p.client().ListQueues(t.Context(), &sqs.ListQueuesInput{})
		if err != nil || len(listed.QueueUrls) != queues {
			t.Errorf("node %d lists %v, %v", i+1, listed, err)
		}
		if code, out := runShards(t, m.Dirs[i], "5"); code != exitOK {
			t.Errorf("sqsd shards 5 at node %d: exit code %d, %s", i+1, code, out)
		}
		said, code := p.archiveCommand(t, "backup", filepath.Join(t.TempDir(), "backup.jsonl.gz"))
		if want := fmt.Sprintf("%d queues and %d messages", queues, queues); code != exitOK || !strings.Contains(said, want) {
			t.Errorf("sqsd backup at node %d: exit code %d, %s", i+1, code, said)
		}
	}
	visible := regexp.MustCompile(`sqsd_shard_messages{.*state="visible"} (\d+)`)
	eventually(t, func() bool { // a leadership transfer may be in progress
		sum := 0
		for _, p := range nodes {
			_, metrics := p.get(t, "/metrics")
			for _, found := range visible.FindAllStringSubmatch(metrics, -1) {
				n, _ := strconv.Atoi(found[1])
				sum += n
			}
		}
		return sum == queues
	})

	for i, p := range nodes {
		p.wantStop(t)
		if i == 3 { // no shard has a quorum
			nodes[4].waitHealth(t, "/health/ready", func(status int, _ string) bool { return status == http.StatusServiceUnavailable })
		}
	}
	for dirs, want := range map[int]string{1: "are missing: add the data directories of other nodes", 5: "20 queues and 20 messages"} {
		file := filepath.Join(t.TempDir(), "export.jsonl")
		var out strings.Builder
		code := cli.Run(t.Context(), append(append([]string{"export"}, m.Dirs[:dirs]...), file), &out, &out)
		if (code == exitOK) != (dirs == 5) || !strings.Contains(out.String(), want) {
			t.Errorf("sqsd export of %d nodes: exit code %d, %s", dirs, code, &out)
		}
	}
}
