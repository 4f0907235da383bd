package e2e

import (
	"net/http"
	"net/http/httptest"
	"path/filepath"
	"strings"
	"testing"
)

func TestServerFlagOverridesTheEnvironment(t *testing.T) {
	a := start(t, "--data-dir", shortDir(t), "--shards", "1")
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

func TestCommandsDoNotMixAClusterWithAnotherServer(t *testing.T) {
	nodes := newMembership(t, 2).startInProcess(t)
	locked := start(t, "--data-dir", shortDir(t), "--shards", "1", "--access", "enforce")
	locked.waitReady(t)
	foreign := httptest.NewServer(http.NotFoundHandler())
	defer foreign.Close()
	a, admin := nodes[0].client(), nodes[0].admin(t).endpoint
	send(t, a, createQueue(t, a, "q"), "order")
	withoutAWSSettings(t)
	run := func(words string, wantCode int, part string) {
		t.Helper()
		if said, code := runCLI(t, strings.Fields(words)...); code != wantCode || !strings.Contains(said, part) {
			t.Errorf("sqsd %s: exit code %d, want %d and %q: %s", words, code, wantCode, part, said)
		}
	}
	const remove = "queue delete-messages q --find order --yes --endpoint "
	for _, variable := range [][2]string{{"SQSD_DATA_DIR", nodes[0].dir}, {"SQSD_ADMIN", admin}} {
		t.Setenv(variable[0], variable[1])
		run(remove+locked.endpoint, exitFailed, "")
		run("queue peek q --endpoint "+locked.endpoint, exitFailed, "")
		run(remove+foreign.URL, exitFailed, "did not respond like an SQS endpoint")
		run("queue peek q --endpoint "+foreign.URL, exitFailed, "did not respond like an SQS endpoint")
	}
	run(remove+locked.endpoint+" --admin "+admin, exitFailed, "are different servers")
	t.Setenv("AWS_ENDPOINT_URL_SQS", locked.endpoint)
	for _, words := range []string{"queue purge q --yes", "queue delete q --yes", "queue redrive q --find order --yes", "topic create t"} {
		run(words+" --admin "+admin, exitFailed, "are different servers")
	}
	wantCounters(t, a, new("q"), 1, 0)
	run(remove+nodes[1].endpoint+" --admin "+admin, exitOK, "")
	wantCounters(t, a, new("q"), 0, 0)
}

func TestCommandsWithTheRightCACauseNoWarning(t *testing.T) {
	authority := newCA(t)
	p := start(t, append(secured(filepath.Join(authority, "node")), "--data-dir", t.TempDir(), "--admin-listen", "127.0.0.1:0")...)
	p.trust(t, authority)
	p.waitReady(t)
	withoutAWSSettings(t)
	t.Setenv("AWS_ENDPOINT_URL_SQS", p.endpoint)
	ca := filepath.Join(authority, "ca.crt")
	for _, c := range []struct {
		flags    []string
		variable string
	}{{flags: []string{"--ca", ca}}, {variable: ca}} {
		t.Setenv("AWS_CA_BUNDLE", c.variable)
		for _, words := range []string{"queue create q", "queue peek q", "topic create t", "topic subscribe t q"} {
			runCurrent(t, append(strings.Fields(words), c.flags...)...)
		}
	}
	said, _ := runCLI(t, "status")
	wantParts(t, said, "cannot determine the admin endpoint")
	if p.stop(t); p.hasLogged("rejected this node's certificate") {
		t.Error(p.stderr)
	}
}
