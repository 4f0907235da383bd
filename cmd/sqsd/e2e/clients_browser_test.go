//go:build browser

package e2e

import (
	"fmt"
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

// firstScreen is a script for the text of the elements that a selector matches, and that are visible without scrolling.
func firstScreen(selector string) string {
	return fmt.Sprintf(`[...document.querySelectorAll(%q)]
		.filter(e => e.checkVisibility() && e.getBoundingClientRect().bottom <= innerHeight)
		.map(e => e.innerText.replace(/\s+/g, " ")).join("\n")`, selector)
}

func TestFirstScreenOfABrowserNamesTheCauseOfEachIncident(t *testing.T) {
	b := openTab(t)
	b.do(t, "Emulation.setDeviceMetricsOverride", object{"width": 1280, "height": 800, "deviceScaleFactor": 1, "mobile": false}, nil)
	runIncidents(t, func(console string, root pair, cause string) {
		b.do(t, "Network.clearBrowserCookies", nil, nil)
		b.navigate(t, func() { b.do(t, "Page.navigate", object{"url": console + "login"}, nil) })
		b.click(t, "Log in", object{"key": root.AccessKeyId, "secret": root.SecretAccessKey}, "Queues")
		var problems, clients string
		b.run(t, becomes(fmt.Sprintf("%s.includes(%q)", firstScreen(".problem"), cause)), nil) // the console's findings lag behind doctor's
		b.run(t, firstScreen(".problem"), &problems)
		wantParts(t, problems, "A quota is reached", "shop-*")
		b.click(t, "clients of shop-*", nil, "Clients")
		b.run(t, firstScreen("tbody tr"), &clients)
		wantParts(t, clients, "shop 127.0.0.1")
		t.Logf("the console shows\n%s\n%s", problems, clients)
	})
}
