package e2e

import (
	"path/filepath"
	"strings"
	"testing"
)

func TestTopicImportRestoresOnlyTheTopicAndResumesDelivery(t *testing.T) {
	p, queue := startTeam(t, "--access", "enforce")
	useKey(t, pair{AccessKeyId: "admin", SecretAccessKey: "admin"})
	p.runClient(t, exitOK, "topic", "create", "orders")
	p.runClient(t, exitOK, "topic", "subscribe", "orders", "q", "--raw")
	send(t, p.member("admin"), queue, "handled")
	file, dir := filepath.Join(t.TempDir(), "full"), t.TempDir()
	p.users(t, "backup "+file)
	p.users(t, "backup --incremental "+dir)
	p.runClient(t, exitOK, "queue", "purge", "q", "--yes")
	points, err := filepath.Glob(filepath.Join(dir, "*.point"))
	must(t, err)

	for _, source := range []string{file, points[0]} {
		p.runClient(t, exitOK, "topic", "delete", "orders", "--yes")
		p.wantOutput(t, "import --topic order "+source, exitFailed, "has no topic order; nothing was imported")
		said := p.wantOutput(t, "import --topic orders "+source, exitOK, "restored 1 topic", "restored the grant of queue q for orders")
		if strings.Contains(said, "message") || strings.Contains(said, "warning") {
			t.Errorf("sqsd import printed:\n%s", said)
		}
		p.runClient(t, exitOK, "topic", "publish", "orders", "new")
		eventually(t, func() bool { return visible(t, p.member("admin"), "q") != "0" })
		if got := bodies(receive(t, p.member("admin"), queue, 10)); got != "new" {
			t.Errorf("from %s: received %q, want only the new message", source, got)
		}
	}
}

func TestTopicImportDoesNotOverwriteNewerSubscription(t *testing.T) {
	p, _ := startTeam(t)
	useKey(t, pair{AccessKeyId: "admin", SecretAccessKey: "admin"})
	p.runClient(t, exitOK, "topic", "create", "orders")
	p.runClient(t, exitOK, "topic", "subscribe", "orders", "q", "--filter", `{"kind":["old"]}`)
	file := filepath.Join(t.TempDir(), "full")
	p.users(t, "backup "+file)
	p.runClient(t, exitOK, "topic", "unsubscribe", "orders", "q")
	p.runClient(t, exitOK, "topic", "subscribe", "orders", "q", "--raw")
	for _, flag := range []string{"--dry-run", "", "--dry-run"} {
		p.wantOutput(t, "import --topic orders "+file+" "+flag, exitOK, "q FilterPolicy at (none)", "q RawMessageDelivery at true")
	}
	p.waitLog(t, "action=Import topics=[orders]")

	p.runClient(t, exitOK, "topic", "unsubscribe", "orders", "q")
	p.users(t, "import --topic orders "+file)
	wantParts(t, p.runClient(t, exitOK, "topic", "show", "orders"), `"old"`)
}
