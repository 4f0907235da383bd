package e2e

import (
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"

	"github.com/aws/aws-sdk-go-v2/service/sqs"

	"sqsd/node/codec"
	"sqsd/sim/mutants"
)

// nextVersion returns the path of a future release of sqsd: this tree with one more data format, and one more action that needs it. A build
// overlay makes these changes, so that the product needs no hooks for them. "make test-upgrades" selects its tests by "NextVersion".
func nextVersion(t *testing.T) string {
	t.Helper()
	skipUnlessOtherReleases(t)
	defer lockBuild(t, "next")()
	program, err := buildNextVersion()
	must(t, err)
	return program
}

var buildNextVersion = sync.OnceValues(func() (string, error) {
	root, err := mutants.SourceRoot()
	if err != nil {
		return "", err
	}
	overlay := map[string]string{}
	for target, source := range map[string]string{
		"node/codec/format.go":  "../../../node/codec/format.go",
		"wire/zz_next.go":       "testdata/next/wire.go", // the name makes its init run last
		"node/queue/zz_next.go": "testdata/next/queue.go",
	} {
		text, err := os.ReadFile(source)
		if err != nil {
			return "", err
		}
		overlay[filepath.Join(root, target)] = strings.Replace(string(text), "NewestFormat = NextFormat - 1", "NewestFormat = NextFormat", 1)
	}
	program := filepath.Join(buildDir, "sqsd-next")
	return program, mutants.Build(root, "./cmd/sqsd", program, overlay)
})

// touch calls the action that the next version adds.
func (p *process) touch(t *testing.T, queue string) (status int, answer string) {
	t.Helper()
	req, err := http.NewRequest(http.MethodPost, p.endpoint, strings.NewReader(`{"QueueUrl":"`+queue+`"}`))
	must(t, err)
	req.Header.Set("Content-Type", "application/x-amz-json-1.0")
	req.Header.Set("X-Amz-Target", "AmazonSQS.TouchQueue")
	resp, err := p.http.Do(req)
	must(t, err)
	return resp.StatusCode, body(t, resp)
}

// waitTouch waits until a node executes the new action.
func (p *process) waitTouch(t *testing.T, queue string) {
	t.Helper()
	eventually(t, func() bool {
		status, _ := p.touch(t, queue)
		return status == http.StatusOK
	})
}

// formatUpgradeLog is what a node logs when a shard upgrades its format.
var formatUpgradeLog = fmt.Sprintf("to %d; binaries without that format can no longer open this data", codec.NextFormat)

// waitFormatUpgrade waits until a node has upgraded the format of all shards, and returns how often it has announced that to operators. The
// node must log at debug level.
func waitFormatUpgrade(t *testing.T, p *process, shards int) (told int) {
	t.Helper()
	p.waitLogs(t, `msg="format upgraded"`, shards)
	for line := range strings.Lines(p.stderr.String()) {
		if strings.Contains(line, formatUpgradeLog) && !strings.Contains(line, "level=DEBUG") {
			told++
		}
	}
	return told
}

func TestFormatAdvancesOnceAllNodesRunTheNextVersion(t *testing.T) {
	next := nextVersion(t)
	m := newMembership(t, 3)
	nodes := m.start(t, 1) // the first node is the preferred leader
	l := startLoad(t, nodes)
	for i, old := range nodes {
		l.wantProgress(t)
		old.wantStop(t)
		if !old.hasLogged("transferred leadership of all shards") {
			t.Errorf("node %d stopped without handing over what it led", i+1)
		}
		for _, c := range nodes[:i] {
			if status, answer := c.touch(t, "load"); status != http.StatusServiceUnavailable || !strings.Contains(answer, "all nodes are upgraded") {
				t.Errorf("while node %d has the old version, the new operation is answered with %d %s", i+1, status, answer)
			}
			if c.hasLogged(formatUpgradeLog) {
				t.Errorf("a node went over to the new format while node %d had the old version: %s", i+1, c.stderr)
			}
		}
		nodes[i] = startProgram(t, next, m.BootstrapArgs(i+1, 3)...)
		nodes[i].waitReady(t)
		if i == 0 { // a leader of the next version has two followers of this one
			nodes[0].waitHealth(t, "/health/leader", func(_ int, body string) bool { return strings.Contains(body, `"led":1`) })
		}
	}
	for _, c := range nodes {
		c.waitLog(t, formatUpgradeLog)
		c.waitTouch(t, "load")
	}
	l.wantProgress(t)
	l.finish(t)

	// Only a tick can end the delay now.
	url := createQueue(t, nodes[0].client(), "late")
	_, err := nodes[1].client().SendMessage(t.Context(), &sqs.SendMessageInput{QueueUrl: url, MessageBody: new("late"), DelaySeconds: 1})
	must(t, err)
	if got := bodies(receive(t, nodes[2].client(), url, 1)); got != "late" {
		t.Errorf("received %q, want the delayed message", got)
	}
	for _, c := range nodes {
		c.wantStop(t)
	}
}

func TestNextVersionRollsBackUntilTheFormatAdvances(t *testing.T) {
	next := nextVersion(t)
	dir := t.TempDir()
	p := start(t, "--data-dir", dir, "--shards", "3")
	url := createQueue(t, p.client(), "q")
	send(t, p.client(), url, "a")
	p.stop(t)

	held := startProgram(t, next, "--data-dir", dir, "--max-format", fmt.Sprint(codec.NextFormat-1))
	send(t, held.client(), url, "b")
	held.wantStop(t)
	if held.hasLogged(formatUpgradeLog) {
		t.Error("a node that is to hold its format has raised it")
	}
	p = start(t, "--data-dir", dir)
	send(t, p.client(), url, "c")
	p.stop(t)

	newer := startProgram(t, next, "--data-dir", dir, "--log-level", "debug")
	if told := waitFormatUpgrade(t, &newer.process, 3); told != 1 {
		t.Errorf("that there is no way back is told %d times: %s", told, newer.stderr)
	}
	send(t, newer.client(), url, "d")
	newer.waitTouch(t, "q")
	newer.wantStop(t)
	for range 2 {
		code, stderr := try(t, "--data-dir", dir, "--listen", "127.0.0.1:0")
		for _, part := range []string{
			"written by a newer version", fmt.Sprint("format ", codec.NextFormat), fmt.Sprint("up to ", codec.NextFormat-1), "is intact", dir,
		} {
			if code != exitUsage || !strings.Contains(stderr, part) {
				t.Errorf("exit code %d, and the message does not say %q: %s", code, part, stderr)
			}
		}
	}
	newer = startProgram(t, next, "--data-dir", dir)
	if got := bodies(receive(t, newer.client(), url, 10)); got != "a b c d" {
		t.Errorf("received %q, want %q", got, "a b c d")
	}
}

// A new cluster has no older binary to roll back to.
func TestFirstStartOfNextVersionDoesNotWarnAboutOlderBinaries(t *testing.T) {
	next := nextVersion(t)
	m := newMembership(t, 3)
	start := func(id int) *child {
		return startProgram(t, next, m.BootstrapArgs(id, 3, "--shards", "2", "--log-level", "debug")...)
	}
	start(1).wantStop(t) // it restarts together with the others
	for i, c := range []*child{start(1), start(2), start(3)} {
		if told := waitFormatUpgrade(t, &c.process, 2); told > 0 {
			t.Errorf("node %d of a new cluster says %d times that it cannot go back", i+1, told)
		}
	}
}
