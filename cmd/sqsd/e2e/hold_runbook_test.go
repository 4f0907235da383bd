package e2e

import (
	"strings"
	"testing"
	"time"
)

// A test cannot keep a cluster off for days, so it makes an old message overdue by shortening the retention period during the hold. The
// simulator covers messages that are overdue at the start.
func TestHoldExpiryRunbookKeepsAnOverdueMessage(t *testing.T) {
	skipIfShort(t)
	const heading, day = "Keeping a backlog after a long downtime", 24 * time.Hour
	m := newMembership(t, 3)
	book, nodes := openRunbook(t, "troubleshoot/clocks.md").on(m.Dirs[0]), m.start(t, 1)
	coldStart := func(flags ...string) {
		for _, n := range nodes {
			must(t, n.Kill())
		}
		nodes = m.start(t, 1, flags...)
	}
	setRetention := func(seconds string) {
		nodes[0].runClient(t, exitOK, "queue", "set", "jobs", "--yes", book.quote(t, heading, "RetentionPeriod")+"="+seconds, "--yes")
	}
	wantMessage := func(p *process, when string) {
		if got := visible(t, p.client(), "jobs"); got != "1" {
			t.Fatalf("the queue has %s messages %s, want 1", got, when)
		}
	}
	book.want(t, "sqsd import "+backupOfOneMessage(t, time.Now().Add(-5*day), 14*day), exitOK)

	coldStart(strings.Fields(book.quote(t, heading, "--hold-expiry"))...)
	setRetention("345600")
	wantMessage(&nodes[0].process, "during the hold")
	book.waitFor(t, book.quote(t, heading, "sqsd doctor")+" | grep 'the hold ends within 1h5'")

	book.want(t, "sqsd backup held.jsonl", exitOK)
	other := startReady(t, 1)
	book.on(other.dir).want(t, "sqsd import held.jsonl "+book.quote(t, heading, "--restart-retention"), exitOK)
	wantMessage(other, "after the import")

	setRetention("1209600")
	coldStart()
	wantMessage(&nodes[0].process, "after a start without the setting")
}
