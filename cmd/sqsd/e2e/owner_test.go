package e2e

import (
	"net/http"
	"os"
	"strings"
	"testing"

	"sqsd/cmd/internal/system"
	"sqsd/cmd/sqsd/internal/cli"
	"sqsd/cmd/sqsd/internal/server/admin"
)

func TestAuthenticationExemptsOnlyTheNodesOSUser(t *testing.T) {
	p, _ := startTeam(t)
	info, err := os.Stat(admin.Socket(p.dir))
	must(t, err)
	if system.HasFileModes && info.Mode().Perm() != 0o600 {
		t.Errorf("the socket has mode %v", info.Mode())
	}
	for _, path := range []string{
		"/users", "/archive", "/queues/q/messages", "/access?action=SendMessage&queue=q", "/debug/pprof/", "/trace?sample=1&for=1ms", "/members",
		"/users/secrets",
	} {
		if status, said := p.admin(t).get(t, path); status != http.StatusForbidden || !strings.Contains(said, "with sudo") {
			t.Errorf("anybody on the machine gets %s: %d %s", path, status, said)
		}
		if status, said := p.atSocket().get(t, path); status != http.StatusOK {
			t.Errorf("the node's user does not get %s: %d %s", path, status, said)
		}
	}
	r, err := http.NewRequest(http.MethodGet, "http://localhost/users", nil)
	must(t, err)
	r.Host = "evil.example.org" // a cross-site page, through an operator's tunnel
	resp, err := p.atSocket().http.Do(r)
	must(t, err)
	if said := body(t, resp); resp.StatusCode != http.StatusForbidden {
		t.Errorf("a page of another site gets %d %s", resp.StatusCode, said)
	}
}

func TestCommandFindsTheLocalNode(t *testing.T) {
	p, _ := startTeam(t)
	t.Setenv("SQSD_DATA_DIR", p.dir)
	for words, want := range map[string]string{
		"user list": "USER", "members": "node 1 is a single-node server", "health": "ready",
		"user list --admin " + p.admin(t).endpoint: "run the command on the node's machine",
		"user list --data-dir none":                "no node is running on none",
	} {
		var out strings.Builder
		if cli.Run(t.Context(), strings.Fields(words), &out, &out); !strings.Contains(out.String(), want) {
			t.Errorf("sqsd %s says %s", words, &out)
		}
	}
}

func TestNodeThatJoinsWithoutAccessControlIsReported(t *testing.T) {
	skipIfShort(t)
	m := newMembership(t, 2)
	first := start(t, m.BootstrapArgs(1, 1, "--shards", "1", "--access", "enforce")...)
	first.waitReady(t)
	second := start(t, append(m.JoinArgs(2, 1), "--access", "off", "--admin-listen", "127.0.0.1:0")...)
	second.waitLog(t, "--access is off, but the cluster uses enforce")
	first.waitFinding(t, "node 2: --access is off")
	var out strings.Builder
	cli.Run(t.Context(), []string{"doctor", "--data-dir", first.dir}, &out, &out)
	if text := out.String(); !strings.Contains(text, "node 2: --access is off, but the cluster uses enforce") ||
		strings.Contains(text, "different authentication settings") {
		t.Errorf("sqsd doctor does not report the mismatch once: %s", text)
	}
	if _, body := second.admin(t).get(t, "/metrics"); !strings.Contains(body, "\nsqsd_settings_mismatches 1\n") {
		t.Error("sqsd_settings_mismatches is not 1")
	}
}
