//go:build unix

package e2e

import (
	"os"
	"testing"
)

func TestCAAndCertificateRotationCausesNoClientErrors(t *testing.T) {
	skipIfShort(t)
	const heading = "Rotating the CA"
	m, certs, clients := newMembership(t, 4), t.TempDir(), t.TempDir() // all nodes share the certificates, and all clients HAProxy's CAs
	book := openRunbook(t, "operate/security.md").replacing(t, "/etc/sqsd/certs", certs, "/etc/haproxy", clients)
	book.provide(t, "systemctl", "true")
	book.follow(t, "TLS", 1)
	must(t, os.CopyFS(certs, os.DirFS(book.home+"/certs/a.example.org")))
	var nodes []*child
	for id := range 3 {
		nodes = append(nodes, startChild(t, m.BootstrapArgs(id+1, 3, append(secured(certs), "--shards", "1")...)...))
	}
	waitLoads := func(times int) {
		for _, c := range nodes {
			c.waitLogs(t, "loaded certificate", times)
		}
	}
	for block := range 3 {
		book.follow(t, heading, block+1)
	}
	waitLoads(3) // two were read at the start
	for _, c := range nodes {
		c.trust(t, clients)
		c.waitReady(t)
	}
	l := startLoad(t, nodes)
	book.follow(t, heading, 4)
	waitLoads(5)
	t.Run("HAProxy accepts the new certificate", func(t *testing.T) {
		startHAProxy(t, m.Clients[:3], "#default-server ssl", "default-server ssl", "/etc/haproxy", clients)
	})
	book.follow(t, heading, 5)
	waitLoads(6)
	l.wantProgress(t)
	l.wantNoFailure(t, "during the rotation")

	// Clients and joining nodes no longer need the old CA.
	after := book.home + "/new-certs"
	joined := startChild(t, m.JoinArgs(4, 1, secured(after+"/b.example.org")...)...)
	joined.trust(t, after)
	joined.waitReady(t)
	nodes[0].trust(t, after)
	nodes[0].waitReady(t)
}
