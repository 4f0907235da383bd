package e2e

import (
	"net"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func TestBadSettingsAreRejected(t *testing.T) {
	const peers = "1=127.0.0.1:1,2=127.0.0.1:2,3=127.0.0.1:3"
	for _, c := range []struct {
		args string
		says []string // what is wrong, and what would be right
	}{
		{"serve", []string{`unknown command "serve"`, "--name value"}},
		{"queu", []string{`unknown command "queu"`, "did you mean sqsd queue?"}},
		{"version", []string{"did you mean sqsd --version?"}},
		{"--no-such-flag", []string{"--no-such-flag", "sqsd -h"}},
		{"--data_dir x", []string{"--data_dir", "did you mean --data-dir?"}},
		{"--data-dir=", []string{"--data-dir", "is empty"}},
		{"--listen 9324", []string{`"9324"`, "host:port"}},
		{"--listen 127.0.0.1:port", []string{`"port"`, "0 to 65535"}},
		{"--listen 127.0.0.1:70000", []string{`"70000"`, "0 to 65535"}},
		{"--listen 0.0.0.0:9324", []string{"0.0.0.0:9324", "--open-access"}},
		{"--listen 0.0.0.0:9324", []string{"0.0.0.0:9324", "--credentials"}},
		{"--listen :9324", []string{":9324", "--open-access"}},
		{"--listen example.org:9324", []string{"example.org", "--open-access"}},
		{"--open-access --credentials keys.ini", []string{"--open-access", "--credentials", "conflicts"}},
		{"--open-access --access enforce", []string{"--open-access", "--access", "conflicts"}},
		{"--credentials absent.ini", []string{"--credentials", "absent.ini"}},
		{"--max-format 99", []string{`"99"`, "from 1 to "}},
		{"--web-origins http://localhost:3000/app", []string{`"http://localhost:3000/app"`, "must be a web origin"}},
		{"--max-connections 0", []string{`"0"`, "from 1 to 1000000"}},
		{"--public-url queues.example.org", []string{"queues.example.org", "http://host:port"}},
		{"--account 12", []string{`"12"`, "12 digits"}},
		{"--region US_EAST", []string{"US_EAST", "us-east-1"}},
		{"--deleted-queue-window 1.800", []string{`"1.800"`, "ambiguous"}},
		{"--deleted-queue-window 25h", []string{`"25h"`, "from 0s"}},
		{"--purge-window soon", []string{`"soon"`, "such as 90s"}},
		{"--purge-window 0.5ms", []string{`"0.5ms"`, "whole number of milliseconds"}},
		{"--shards 0", []string{`"0"`, "from 1 to 256"}},
		{"--shards many", []string{`"many"`, "from 1 to 256"}},
		{"--id 0", []string{`"0"`, "from 1 to 65535"}},
		{"--id 4 --peers " + peers, []string{"4", "--peers " + peers}},
		{"--peers " + peers, []string{"--id"}},
		{"--id 1 --peers 127.0.0.1:1", []string{"127.0.0.1:1", "1=host:port"}},
		{"--id 1 --peers 1=127.0.0.1", []string{"127.0.0.1", "host:port"}},
		{"--id 1 --peers 1=:9325", []string{`":9325"`, "host:port"}},
		{"--id 1 --peers 1=a:1,1=b:2", []string{"1=b:2", "must be unique"}},
		{"--id 1 --peers 1=a:1,2=a:1", []string{"2=a:1", "must be unique"}},
		{"--join a", []string{`"a"`, "host:port"}},
		{"--join a:1", []string{"--peer-address is missing", "host:port"}},
		{"--join a:1 --peer-address :9325", []string{`":9325"`, "host:port"}},
		{"--join a:1 --peer-address b:1 --id 4", []string{"--id", "the cluster assigns an ID"}},
		{"--join a:1 --peer-address b:1", []string{"--peer-address", "b:1", "--peer-certs", "--insecure-peers", "sqsd cert"}},
		{"--id 1 --peer-listen :1 --peers " + peers, []string{"--peer-listen", `":1"`, "--peer-certs"}},
		{"--join a:1 --peer-address b:1 --peer-certs c --insecure-peers", []string{"--peer-certs conflicts with --insecure-peers"}},
		{"--id 1 --access enforce --peers " + peers, []string{"any user of this machine", "--peer-certs", "--insecure-peers"}},
		{"--id 1 --credentials keys.ini --peers " + peers, []string{"any user of this machine"}},
		{"--peer-certs absent", []string{"--peer-certs", "absent", "no such file"}},
		{"--tls-cert a.crt", []string{"--tls-cert and --tls-key must be used together"}},
		{"--tls-cert absent.crt --tls-key absent.key", []string{"--tls-cert", "absent.crt", "no such file"}},
		{"--peer-listen 127.0.0.1:9325", []string{"--peer-address is missing"}},
		{"--id 1 --peer-listen nowhere --peers " + peers, []string{`"nowhere"`, "host:port"}},
		{"--log-level loud", []string{"loud", "debug, info, warn or error"}},
		{"--log-format xml", []string{"xml", "text or json"}},
		{"--config absent.conf", []string{"absent.conf"}},
	} {
		t.Run(c.args, func(t *testing.T) {
			code, stderr := try(t, strings.Fields(c.args)...)
			if code != exitUsage {
				t.Errorf("exit code %d, want %d", code, exitUsage)
			}
			for _, part := range c.says {
				if !strings.Contains(stderr, part) {
					t.Errorf("the message does not say %q: %s", part, stderr)
				}
			}
		})
	}
}

func TestPortInUseIsRejected(t *testing.T) {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	must(t, err)
	defer l.Close()
	dir := filepath.Join(t.TempDir(), "data")
	code, stderr := try(t, "--data-dir", dir, "--listen", l.Addr().String())
	if code != exitUsage || !strings.Contains(stderr, l.Addr().String()) || !strings.Contains(stderr, "in use") {
		t.Errorf("exit code %d: %s", code, stderr)
	}
	if _, err := os.Stat(dir); err == nil {
		t.Error("the data directory was made all the same")
	}
}

func TestLockedDataDirectoryIsRejected(t *testing.T) {
	dir := t.TempDir()
	start(t, "--data-dir", dir)
	code, stderr := try(t, "--data-dir", dir, "--listen", "127.0.0.1:0")
	if code != exitUsage || !strings.Contains(stderr, dir) || !strings.Contains(stderr, "in use by another sqsd") {
		t.Errorf("exit code %d: %s", code, stderr)
	}
}

func TestForeignDirectoryIsRejected(t *testing.T) {
	dir := t.TempDir()
	must(t, os.WriteFile(filepath.Join(dir, "thesis.tex"), nil, 0o644))
	code, stderr := try(t, "--data-dir", dir, "--listen", "127.0.0.1:0")
	if code != exitUsage || !strings.Contains(stderr, "thesis.tex") {
		t.Errorf("exit code %d: %s", code, stderr)
	}
	file := filepath.Join(dir, "thesis.tex")
	code, stderr = try(t, "--data-dir", file, "--listen", "127.0.0.1:0")
	if code != exitUsage || !strings.Contains(stderr, file) {
		t.Errorf("a file as data directory: exit code %d: %s", code, stderr)
	}
}

func TestNodeIDWithoutPeersIsRejected(t *testing.T) {
	code, stderr := try(t, "--data-dir", t.TempDir(), "--listen", "127.0.0.1:0", "--id", "2")
	if code != exitUsage || !strings.Contains(stderr, "--id 2 is given without --peers") {
		t.Errorf("exit code %d: %s", code, stderr)
	}
}

func TestDataDirectoryKeepsItsSettings(t *testing.T) {
	dir := t.TempDir()
	start(t, "--data-dir", dir, "--shards", "3").stop(t)
	for _, c := range []struct {
		name string
		args []string
		says string
	}{
		{"shards", []string{"--shards", "4"}, `--shards was "3" and is now "4"`},
		{"id", []string{"--id", "2"}, `--id was "1" and is now "2"`},
		{"peers", []string{"--id", "1", "--peers", "1=127.0.0.1:65001,2=127.0.0.1:65002"},
			"single-node server, which can only become the first node of a cluster (--peers 1=host:port)"},
	} {
		t.Run(c.name, func(t *testing.T) {
			code, stderr := try(t, append(c.args, "--data-dir", dir, "--listen", "127.0.0.1:0")...)
			if code != exitUsage || !strings.Contains(stderr, c.says) {
				t.Errorf("exit code %d: %s", code, stderr)
			}
		})
	}
	p := start(t, "--data-dir", dir, "--id", "1") // without --shards it keeps its shard count
	p.waitHealth(t, "/health/leader", func(_ int, body string) bool { return strings.Contains(body, `"shards":3`) })
}

func TestCorruptDataDirectoryIsRejected(t *testing.T) {
	for _, c := range []struct {
		name   string
		damage func(t *testing.T, dir string)
		says   string
	}{
		{"metadata and its copy", func(t *testing.T, dir string) {
			must(t, os.WriteFile(filepath.Join(dir, metadataName), []byte("{"), 0o644))
			must(t, os.RemoveAll(filepath.Join(dir, "log")))
		}, "sqsd.json is corrupt"},
		{"metadata of a newer version", func(t *testing.T, dir string) {
			must(t, os.WriteFile(filepath.Join(dir, metadataName), []byte(`{"format":3,"node":1,"shards":8}`), 0o644))
		}, "has format 3"},
	} {
		t.Run(c.name, func(t *testing.T) {
			dir := t.TempDir()
			p := start(t, "--data-dir", dir)
			createQueue(t, p.client(), "q")
			p.stop(t)
			c.damage(t, dir)
			code, stderr := try(t, "--data-dir", dir, "--listen", "127.0.0.1:0")
			if code != exitUsage || !strings.Contains(stderr, c.says) {
				t.Errorf("exit code %d: %s", code, stderr)
			}
		})
	}
}
