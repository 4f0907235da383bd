package e2e

import (
	"fmt"
	"net/http"
	"net/url"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// exitUnhealthy is the exit code of sqsd status and sqsd recover while the cluster needs attention.
const exitUnhealthy = 10

// The survivor misses the last sends, so the recovery loses them. They remain in the data that a returning node keeps.
func TestOneOfThreeNodesRecoversTheCluster(t *testing.T) {
	skipIfShort(t)
	m := newMembership(t, 3)
	settings := []string{"--shards", "2", "--access", "enforce", "--admin-listen", "127.0.0.1:0", "--zone", "rack-1"}
	nodes := m.start(t, 2, settings...)
	nodes[0].users(t, "user add root")
	nodes[0].users(t, "user policy root admin")
	key := nodes[0].makeKey(t, "key create root")
	jobs := createQueue(t, nodes[0].by(key), "jobs")
	for _, body := range []string{"a", "b", "c"} {
		send(t, nodes[0].by(key), jobs, body)
	}
	eventually(t, func() bool {
		_, status := nodes[0].admin(t).get(t, "/status")
		return strings.Contains(status, `"visible":3`)
	})
	nodes[0].wantStop(t)
	for _, body := range []string{"missed", "missed too"} {
		send(t, nodes[1].by(key), jobs, body)
	}
	nodes[1].end(t, os.Kill)
	nodes[2].end(t, os.Kill)
	book := openRunbook(t, "troubleshoot/data-loss.md").on(m.Dirs[0]).replacing(t, "DIR", m.Dirs[0], "4,5", "2,3", "/var/lib/sqsd", m.Dirs[1])
	step := func(part string) string { return book.quote(t, "Disaster recovery", part) }
	book.want(t, step("sqsd check"), exitOK)
	survivor := startChild(t, m.BootstrapArgs(1, 3, settings...)...)
	survivor.recoveryPlan(t)
	shard := survivor.shardList(t, "--queue", "jobs")[0].ID
	source := fmt.Sprintf("Shard %d continues from node 1 (messages: 3,", shard)

	t.Run("status and the console name the queues and the command", func(t *testing.T) {
		survivor.wantOutput(t, "status", exitUnhealthy, "nodes 2, 3 are down", "jobs: shard", "run sqsd recover")
		g, login := survivor.consoleClient(t), url.Values{"key": {key.AccessKeyId}, "secret": {key.SecretAccessKey}}
		g.sees("login", login, http.StatusOK, "2 of 2 shards have lost their quorum")
		g.sees("recovery", nil, http.StatusOK, source)
		g.sees("recovery", nil, http.StatusOK, "this node may be isolated")
		survivor.wantOutput(t, "recover -o json", exitUnhealthy, `"minority": true`, "MAY BE ISOLATED")
	})
	t.Run("nothing changes without the right confirmation", func(t *testing.T) {
		survivor.wantOutput(t, "recover --lost 2 --yes", exitFailed, "unreachable too")
		survivor.wantOutput(t, "recover --lost 1,2,3 --yes", exitFailed, "node 1 is not lost")
		survivor.wantOutput(t, "recover --no-backup", exitFailed, "a recovery must come first")
		book.want(t, step("sudo sqsd recover"), exitUnhealthy, m.Peers[1], source, "Queues: jobs", "really down", step("--lost"))
	})
	book.want(t, step("--lost"), exitOK, "The recovery is complete")
	t.Run("the recovery is audited and idempotent", func(t *testing.T) {
		survivor.waitLog(t, `action="Recover lost=[2 3] shards=[0 1] empty=false"`)
		survivor.wantOutput(t, "recover --lost 2,3 --yes", exitOK, "nothing to recover")
	})
	t.Run("the user receives what the plan has kept", func(t *testing.T) {
		send(t, survivor.by(key), jobs, "new")
		if got := bodies(receive(t, survivor.by(key), jobs, 10)); got != "a b c new" {
			t.Errorf("received %q", got)
		}
	})
	t.Run("a lost node rejoins and keeps its old data", func(t *testing.T) {
		returned := launch(t, m.BootstrapArgs(2, 3, settings...)...)
		returned.waitLog(t, "sqsd recover has declared this node permanently lost")
		m.waitMembers(t, 1, 2, 1, 4)
		eventually(t, func() bool {
			said, _ := book.try(t, step("sqsd doctor"))
			return strings.Contains(said, "node 4: set-aside")
		})
		book.want(t, book.quote(t, "If a lost node returns", "sqsd export"), exitOK)
		file := filepath.Join(book.home, "old.jsonl")
		if saved, err := os.ReadFile(file); err != nil || !strings.Contains(string(saved), `"missed"`) {
			t.Errorf("the export lacks the message that the recovery lost: %v\n%s", err, saved)
		}
	})
}

func TestRecoverRejectsInvalidUse(t *testing.T) {
	p := start(t, "--data-dir", shortDir(t), "--shards", "2")
	for words, says := range map[string]string{
		"recover":                      "single-node server",
		"recover --yes":                "--yes requires --lost",
		"recover --lost 4 5":           "as in --lost 4,5",
		"recover --lost 4,x":           `--lost: node "x" must be a whole number`,
		"recover --no-backup --lost 4": "cannot be combined",
		"import --shard 2 backup":      "the cluster has shards 0 to 1",
		"import --shard= backup":       "is empty",
	} {
		p.wantOutput(t, words, exitFailed, says)
	}
}

func TestImportByShardRestoresOnlyItsQueues(t *testing.T) {
	from, to := start(t, "--data-dir", shortDir(t), "--shards", "1"), start(t, "--data-dir", shortDir(t), "--shards", "2")
	for _, name := range []string{"a", "b"} { // which hash to shards 0 and 1
		send(t, from.client(), createQueue(t, from.client(), name), "for "+name)
	}
	t.Chdir(t.TempDir())
	from.wantOutput(t, "backup all.jsonl", exitOK)
	to.wantOutput(t, "import --shard 1 all.jsonl", exitOK, "restored 1 queue and 1 new message ")
	if got := bodies(receive(t, to.client(), new("b"), 10)); got != "for b" {
		t.Errorf("received %q", got)
	}
}
