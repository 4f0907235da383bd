package certs

import (
	"bytes"
	"context"
	"crypto/x509"
	"encoding/pem"
	"errors"
	"log/slog"
	"net"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"sqsd/cmd/internal/system"
)

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// newNode creates a CA, and a node certificate that it issued some years ago.
func newNode(t *testing.T, years int) (dir string) {
	t.Helper()
	authority := t.TempDir()
	must(t, NewCA(authority, time.Now()))
	dir, err := NewNode(authority, []string{"a.example.org", "10.0.0.1"}, time.Now().AddDate(-years, 0, 0))
	must(t, err)
	return dir
}

func open(t *testing.T, dir string) *Pair {
	t.Helper()
	p, err := OpenNode(t.Context(), dir, slog.New(slog.DiscardHandler))
	must(t, err)
	return p
}

// greet connects two nodes, each of which sends a hello. It returns their read errors.
func greet(t *testing.T, dials, answers *Pair) (dialler, answerer error) {
	t.Helper()
	plain, err := net.Listen("tcp", "127.0.0.1:0")
	must(t, err)
	defer plain.Close()
	hear := func(conn net.Conn) error {
		defer conn.Close()
		must(t, conn.SetDeadline(time.Now().Add(20*time.Second)))
		if _, err := conn.Write([]byte("hello")); err != nil {
			return err
		}
		_, err := conn.Read(make([]byte, 5))
		return err
	}
	heard := make(chan error)
	go func() {
		conn, err := answers.Listen(plain).Accept()
		if err == nil {
			err = hear(conn)
		}
		heard <- err
	}()
	conn, err := net.Dial("tcp", plain.Addr().String())
	must(t, err)
	return hear(dials.Client(conn)), <-heard
}

func TestNodesAcceptOnlyPeersOfTheirCA(t *testing.T) {
	dir := newNode(t, 0)
	us, them, old := open(t, dir), open(t, newNode(t, 0)), open(t, newNode(t, 3))
	if dialler, answerer := greet(t, us, open(t, dir)); dialler != nil || answerer != nil {
		t.Errorf("two nodes do not hear each other: %v, %v", dialler, answerer)
	}
	for _, other := range []*Pair{them, old} {
		for _, pair := range [][2]*Pair{{us, other}, {other, us}} {
			if dialler, answerer := greet(t, pair[0], pair[1]); dialler == nil || answerer == nil {
				t.Errorf("somebody is heard: %v, %v", dialler, answerer)
			}
		}
	}
}

func TestReloadIgnoresFilesThatWouldLockNodeOut(t *testing.T) {
	dir, other := newNode(t, 0), newNode(t, 0)
	read := func(dir, name string) string {
		content, err := os.ReadFile(filepath.Join(dir, name))
		must(t, err)
		return string(content)
	}
	p := open(t, dir)
	before, certificate, key := p.latest.Load(), read(dir, certificateFile), read(dir, keyFile)
	for says, texts := range map[string][]string{
		"private key does not match":              {certificate, read(other, keyFile), read(dir, caFile)},
		"certificate signed by unknown authority": {certificate, key, read(other, caFile)},
		"contains no certificate":                 {certificate, key, ""},
		"begins on line 1 is truncated":           {certificate[:100], key, read(dir, caFile)},
	} {
		if err := p.use(texts); err == nil || !strings.Contains(err.Error(), says) || p.latest.Load() != before {
			t.Errorf("got %v, want %s", err, says)
		}
	}
	must(t, p.use([]string{certificate, key, read(other, caFile) + read(dir, caFile)}))
}

func TestCertificatesLoadDespiteFileFormatting(t *testing.T) {
	dir, other := newNode(t, 0), newNode(t, 0)
	read := func(dir, name string) string {
		content, err := os.ReadFile(filepath.Join(dir, name))
		must(t, err)
		return string(content)
	}
	p, ours, theirs := open(t, dir), read(dir, caFile), read(other, caFile)
	for name, both := range map[string]string{
		"byte order marks": "\ufeff" + theirs + "\ufeff" + ours,
		"no line between":  strings.TrimSpace(theirs) + strings.TrimSpace(ours),
		"Windows":          strings.ReplaceAll(theirs+ours, "\n", "\r\n"),
		"in quotes":        `"` + theirs + ours + `"`,
		"indented":         strings.ReplaceAll("Subject: CN=\xe9\n"+theirs+ours, "\n", "\n  "),
	} {
		if err := p.use([]string{read(dir, certificateFile), read(dir, keyFile), both}); err != nil {
			t.Errorf("%s: %v", name, err)
		}
	}
	damaged := ours + strings.Replace(theirs, "-----END", "-----KEIN", 1)
	if err := p.use([]string{read(dir, certificateFile), read(dir, keyFile), damaged}); err == nil ||
		!strings.Contains(err.Error(), "ca.crt: the PEM block that begins on line 12") {
		t.Errorf("one of two is damaged: %v", err)
	}
	err := p.use([]string{ours + read(dir, certificateFile), read(dir, keyFile), ours})
	if err == nil || !strings.Contains(err.Error(), "certificate comes first") {
		t.Errorf("the authority comes first: %v", err)
	}
}

func TestKeysArePrivateAndNeverOverwritten(t *testing.T) {
	dir := newNode(t, 0)
	for _, name := range []string{filepath.Join(dir, keyFile), filepath.Join(dir, "..", caKeyFile)} {
		info, err := os.Stat(name)
		must(t, err)
		if system.HasFileModes && info.Mode().Perm() != 0o600 {
			t.Errorf("%s has mode %v", name, info.Mode())
		}
	}
	authority := filepath.Dir(dir)
	_, again := NewNode(authority, []string{"a.example.org"}, time.Now())
	for _, err := range []error{again, NewCA(authority, time.Now()), NewCA(dir, time.Now())} {
		if err == nil || !strings.Contains(err.Error(), "never overwrites a") {
			t.Errorf("got %v", err)
		}
	}
	open(t, dir) // the files are unchanged
}

func TestNewNodeRejectsInvalidHosts(t *testing.T) {
	authority := filepath.Dir(newNode(t, 0))
	for _, host := range []string{"", "..", "../a", "a:9325", "a b"} {
		if _, err := NewNode(authority, []string{host}, time.Now()); err == nil || errors.Is(err, os.ErrNotExist) {
			t.Errorf("%q: got %v", host, err)
		}
	}
}

func TestNodeCertificateExpiryLogsWarning(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		authority := t.TempDir()
		must(t, NewCA(authority, time.Now()))
		dir, err := NewNode(authority, []string{"a"}, time.Now().AddDate(-nodeYears, 0, 0).Add(10*time.Second))
		must(t, err)
		ctx, end := context.WithCancel(t.Context())
		var log strings.Builder
		_, err = OpenNode(ctx, dir, slog.New(slog.NewTextHandler(&log, nil)))
		must(t, err)
		time.Sleep(10 * time.Second)
		synctest.Wait()
		want := time.Now().Format("15:04:05.000Z07:00") + ` level=WARN msg="this node's certificate has expired`
		if !strings.Contains(log.String(), want) || strings.Count(log.String(), "WARN") != 1 {
			t.Errorf("want one warning, at the time of expiry:\n%s", &log)
		}
		end()
	})
}

func TestCABundleToleratesUnsupportedCertificate(t *testing.T) {
	ours, err := os.ReadFile(filepath.Join(newNode(t, 0), caFile))
	must(t, err)
	block, _ := pem.Decode(ours)
	with := func(der []byte) string {
		return string(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: der})) + string(ours)
	}
	negative := bytes.Clone(block.Bytes)
	const version3 = "\xa0\x03\x02\x01\x02" // the tag, length and value of the serial number follow
	negative[bytes.Index(negative, []byte(version3))+len(version3)+2] = 0x80
	if _, err := x509.ParseCertificate(negative); err == nil {
		t.Fatal("a negative serial number is supported")
	}
	if _, err := parseCAs(with(negative)); err != nil {
		t.Errorf("a negative serial number: %v", err)
	}
	if _, err := parseCAs(with(block.Bytes[:100])); err == nil {
		t.Error("a truncated certificate is accepted")
	}
}
