//go:build linux

package e2e

import (
	"fmt"
	"os"
	"strings"
	"testing"
)

// openUpgrade opens an upgrade runbook on a host of a release. The programs that would restart a node only print their arguments.
func openUpgrade(t *testing.T, page string, r *release) runbook {
	needProgram(t, "jq")
	book := openRunbook(t, page)
	book.link(t, "sqsd", r.program)
	book.provide(t, "apt-get", `echo apt-get "$@"`)
	book.provide(t, "helm", `echo helm "$@"`)
	book.provide(t, "kubectl", `if [ "$1" = exec ]; then shift 4; exec sqsd "$@"; fi`)
	return book
}

// The runbook pins the format with --max-format. The second upgrade does not, and so is final.
func TestUpgradeIsRolledBackNodeByNodeUnderLoad(t *testing.T) {
	r := previousRelease(t)
	book, m := openUpgrade(t, "operate/systemd.md", r), newMembership(t, 3)
	nodes := m.bootstrap(t, r.program, 3, 2)
	b := startBalancer(t, nodes)
	l := startLoad(t, []*balancer{b})
	l.addTopic(t, &b.process, 2)
	book.want(t, "for i in 0 1 2; do echo '# settings' >$i.conf; done", exitOK)
	for _, step := range []struct{ heading, program string }{{"Upgrade", os.Args[0]}, {"Roll back", r.program}} {
		for i, c := range nodes {
			config := fmt.Sprintf("%s/%d.conf", book.home, i)
			wantParts(t, book.on(c.dir).replacing(t, "/etc/sqsd/sqsd.conf", config).follow(t, step.heading, 1), "apt-get install")
			c.wantStop(t)
			nodes[i] = startProgram(t, step.program, m.BootstrapArgs(i+1, len(nodes), "--config", config)...)
			nodes[i].waitReady(t)
			l.wantProgress(t)
		}
		book.link(t, "sqsd", step.program)
	}

	m.roll(t, nodes, l)
	nodes[0].waitUpgraded(t)
	l.wantProgress(t)
	l.finish(t)
	l.wantNoFailure(t, "during the upgrades and the rollback")
}

func TestUpgradeRunbooksPinTheFormatOfTheRunningNode(t *testing.T) {
	r := previousRelease(t)
	pinned := fmt.Sprintf("shards 1\nmax-format %d\n", r.Format)
	for _, settings := range []string{"shards 1\n", pinned} {
		dir := shortDir(t)
		kubernetes := openUpgrade(t, "operate/kubernetes.md", r).on(dir)
		config := kubernetes.home + "/sqsd.conf"
		must(t, os.WriteFile(config, []byte(settings), 0o600))
		startProgram(t, r.program, "--data-dir", dir, "--config", config)
		if said := kubernetes.follow(t, "Upgrade", 1); !strings.HasSuffix(said, fmt.Sprintf("settings.max-format=%d\n", r.Format)) {
			t.Errorf("want format %d in:\n%s", r.Format, said)
		}

		// A single node is never safe to stop, so the test ends the block there.
		systemd := kubernetes.turnTo(t, "operate/systemd.md").replacing(t, "/etc/sqsd/sqsd.conf", config)
		systemd.provide(t, "sudo", `[ "$2" != safe-to-stop ] || exit 10; exec "$@"`)
		systemd.want(t, systemd.block(t, "Upgrade", 1), exitUnhealthy)
		if got := systemd.want(t, "cat sqsd.conf", exitOK); got != pinned {
			t.Errorf("want format %d in:\n%s", r.Format, got)
		}
	}
}
