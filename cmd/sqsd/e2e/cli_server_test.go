package e2e

import (
	"strings"
	"testing"
)

func TestServerFlagOverridesTheEnvironment(t *testing.T) {
	a := start(t, "--data-dir", shortDir(t), "--shards", "1", "--admin-listen", "127.0.0.1:0")
	b := startChild(t, "--data-dir", shortDir(t), "--shards", "1")
	send(t, a.client(), createQueue(t, a.client(), "q"), "order-a")
	send(t, b.client(), createQueue(t, b.client(), "q"), "order-b")
	withoutAWSSettings(t)
	run := func(words string, wantCode int, parts ...string) {
		t.Helper()
		said, code := runCLI(t, strings.Fields("queue "+words)...)
		if code != wantCode {
			t.Fatalf("sqsd queue %s: exit code %d: %s", words, code, said)
		}
		wantParts(t, said, parts...)
	}
	t.Setenv("AWS_ENDPOINT_URL_SQS", b.endpoint)
	for _, variable := range [][2]string{{"SQSD_DATA_DIR", a.dir}, {"SQSD_ADMIN", a.admin(t).endpoint}} {
		t.Setenv(variable[0], variable[1])
		run("delete-messages q --find order --dry-run --endpoint "+b.endpoint, exitOK, "-b", "permanently on "+b.endpoint)
		run("peek q", exitOK, "order-b")
	}
	run("purge q --yes --admin "+a.admin(t).endpoint, exitFailed, b.endpoint, "are different servers")
	run("purge q --yes --data-dir "+shortDir(t), exitFailed, "no node is running")
	run("purge q --data-dir "+a.dir, exitFailed, "permanently on the node in "+a.dir)
	run("purge q --yes --data-dir "+a.dir, exitOK)
	wantCounters(t, a.client(), new("q"), 0, 0)
	wantCounters(t, b.client(), new("q"), 1, 0)
}
