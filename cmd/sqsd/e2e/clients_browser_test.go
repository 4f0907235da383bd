//go:build browser

package e2e

import (
	"os"
	"strings"
	"testing"
)

func TestClientsAreReadableInEveryBrowser(t *testing.T) {
	p := start(t, "--data-dir", t.TempDir(), "--shards", "1", "--auto-create-queues", "--trust-forwarded")
	p.sendAs(t, map[string]string{"X-Forwarded-For": "10.0.0.7", "User-Agent": "Boto3/1.40.2 app/checkout"})
	p.sendAs(t, map[string]string{"X-Forwarded-For": "2001:db8:1234:5678:9abc:def0:1234:5678", "User-Agent": strings.Repeat("<b>W", 50)})
	p.runClient(t, exitFailed, "queue", "set", "q", "DelaySeconds=100000")
	must(t, os.MkdirAll(pictures, 0o755))
	b, axe := openTab(t), installScript(t, axe, "axe-core/axe.min.js")
	for _, path := range []string{"queue?name=q", "clients?prefix=q"} {
		b.inspect(t, p.admin(t).endpoint, path, axe)
	}
}
