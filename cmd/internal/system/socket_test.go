//go:build unix

package system

import (
	"io/fs"
	"net"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func bindSocket(address string) error {
	l, err := net.ListenUnix("unix", &net.UnixAddr{Net: "unix", Name: address})
	if err != nil {
		return err
	}
	l.SetUnlinkOnClose(false)
	return l.Close()
}

func wantSocket(t *testing.T, path string, bound error) {
	t.Helper()
	if info, err := os.Stat(path); bound != nil || err != nil || info.Mode().Type() != fs.ModeSocket {
		t.Errorf("%s is no socket: %v, %v", path, bound, err)
	}
}

func TestSocketWorksAtAnyPath(t *testing.T) {
	t.Chdir(t.TempDir())
	longest := strings.Repeat("d", maxSocketAddress-len("/s"))
	for _, dir := range []string{"d", "@d", longest, longest + "d", strings.Repeat("deep/", 100)} {
		if err := os.MkdirAll(dir, 0o700); err != nil {
			t.Fatal(err)
		}
		path := filepath.Join(dir, "s")
		wantSocket(t, path, WithSocketAddress(path, bindSocket))
	}
}

func TestSocketOutlastsItsLink(t *testing.T) {
	t.Chdir(t.TempDir())
	alias, release, err := aliasByLink(".")
	if err != nil {
		t.Fatal(err)
	}
	bound := bindSocket(filepath.Join(alias, "s"))
	if err := release(); err != nil {
		t.Error(err)
	}
	wantSocket(t, "s", bound)
}
