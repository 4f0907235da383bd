package e2e

import (
	"crypto/tls"
	"crypto/x509"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"sqsd/cmd/sqsd/internal/certs"
	"sqsd/cmd/sqsd/internal/cli"
)

// newCA creates a CA and a certificate for a node named "node".
func newCA(t *testing.T) (dir string) {
	t.Helper()
	dir = t.TempDir()
	runCurrent(t, "cert", "ca", dir)
	runCurrent(t, "cert", "node", dir, "--host", "node")
	return dir
}

// secured returns the flags that enable TLS on the SQS, admin and peer endpoints with the certificate in a directory.
func secured(dir string) []string {
	return []string{"--peer-certs", dir, "--tls-cert", filepath.Join(dir, "tls.crt"), "--tls-key", filepath.Join(dir, "tls.key")}
}

// trust makes the test's clients trust only the given CAs, on new connections.
func (p *process) trust(t *testing.T, authorities ...string) {
	t.Helper()
	roots := x509.NewCertPool()
	for _, authority := range authorities {
		text, err := os.ReadFile(filepath.Join(authority, "ca.crt"))
		must(t, err)
		roots.AppendCertsFromPEM(text)
	}
	p.http = http.Client{Transport: &http.Transport{TLSClientConfig: &tls.Config{RootCAs: roots}, MaxIdleConnsPerHost: 100}}
}

func TestClientsAndOperatorsUseHTTPS(t *testing.T) {
	authority := newCA(t)
	node := filepath.Join(authority, "node")
	p := start(t, append(secured(node), "--data-dir", t.TempDir(), "--shards", "1", "--admin-listen", "127.0.0.1:0")...)
	p.trust(t, authority)
	p.waitReady(t)
	queueLife(t, p.client(), "life")
	if url := createQueue(t, p.client(), "q"); !strings.HasPrefix(*url, "https://127.0.0.1:") {
		t.Errorf("the queue's URL is %s", *url)
	}
	t.Setenv("AWS_ENDPOINT_URL_SQS", p.endpoint)
	admin := strings.Replace(p.admin(t).endpoint, "https", "http", 1) // --ca means HTTPS
	saved := filepath.Join(t.TempDir(), "saved")
	for _, command := range []string{"health", "status --wait 10s", "queue list", "queue peek q", "backup " + saved} {
		for _, ca := range []string{filepath.Join(authority, "ca.crt"), filepath.Join(node, "tls.crt")} {
			words := append(strings.Fields(command), "--admin", admin, "--ca", ca)
			if code, said := try(t, words...); code != exitOK {
				t.Errorf("sqsd %v: exit code %d: %s", words, code, said)
			}
		}
	}
	for _, command := range []string{"health", "queue list"} {
		code, said := try(t, append(strings.Fields(command), "--admin", p.admin(t).endpoint)...)
		if code != exitFailed || !strings.Contains(said, "specify the CA certificate with --ca") {
			t.Errorf("sqsd %s believes a server whose authority nobody knows: exit code %d: %s", command, code, said)
		}
	}
}

func TestPeerPortRequiresAValidNodeCertificate(t *testing.T) {
	authority, other, expired := newCA(t), newCA(t), t.TempDir()
	must(t, os.CopyFS(expired, os.DirFS(authority)))
	must(t, os.RemoveAll(filepath.Join(expired, "node")))
	_, err := certs.NewNode(expired, []string{"node"}, time.Now().AddDate(-3, 0, 0))
	must(t, err)
	m := newMembership(t, 2)
	p := start(t, m.BootstrapArgs(1, 1, secured(filepath.Join(authority, "node"))...)...)
	launch(t, m.JoinArgs(2, 1)...).waitLog(t, "cannot join the cluster yet")
	p.waitLog(t, "first record does not look like a TLS handshake")
	for _, c := range []struct{ name, dir, says string }{
		{"no certificate", "", "client didn't provide a certificate"},
		{"one of another authority", other, "certificate signed by unknown authority"},
		{"an expired one", expired, "certificate has expired"},
	} {
		t.Run(c.name, func(t *testing.T) {
			config := &tls.Config{InsecureSkipVerify: true}
			if c.dir != "" {
				pair, err := tls.LoadX509KeyPair(filepath.Join(c.dir, "node", "tls.crt"), filepath.Join(c.dir, "node", "tls.key"))
				must(t, err)
				config.Certificates = []tls.Certificate{pair}
			}
			conn, err := net.Dial("tcp", m.Peers[0])
			must(t, err)
			defer conn.Close()
			must(t, conn.SetDeadline(time.Now().Add(waitLimit)))
			if n, err := tls.Client(conn, config).Read(make([]byte, 1)); n > 0 || !strings.Contains(err.Error(), "remote error: tls:") {
				t.Errorf("read %d bytes, %v", n, err)
			}
			p.waitLog(t, c.says)
		})
	}
}

func TestExpiredCertificateIsDistinguishedFromADeadNode(t *testing.T) {
	authority := newCA(t)
	expired, err := certs.NewNode(authority, []string{"second"}, time.Now().AddDate(-3, 0, 0))
	must(t, err)
	m := newMembership(t, 2)
	first := start(t, m.BootstrapArgs(1, 2, "--peer-certs", filepath.Join(authority, "node"))...)
	second := start(t, m.BootstrapArgs(2, 2, "--peer-certs", expired)...)
	first.waitLog(t,
		`level=WARN msg="peer is unreachable" peer=2 address=`+m.Peers[1]+` error="certificate has expired: \"second\" was valid until `)
	second.waitLog(t, `level=WARN msg="this node's certificate has expired`)
	second.waitLog(t, `error="the peer rejects this node, whose certificate expired at `)
	for id, says := range []string{
		"certificate has expired: \"second\" was valid until ", "the peer rejects this node, whose certificate expired at ",
	} {
		m.want(t, id+1, "", says)
		var said strings.Builder
		cli.Run(t.Context(), []string{"doctor", "--data-dir", m.Dirs[id]}, &said, &said)
		if want := "a certificate has expired, so peers and clients reject it: node 2: "; !strings.Contains(said.String(), want) {
			t.Errorf("sqsd doctor at node %d says\n%s\nwant %s", id+1, &said, want)
		}
	}
}
