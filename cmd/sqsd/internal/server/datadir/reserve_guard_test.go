package datadir

import (
	"bytes"
	"io"
	"strings"
	"syscall"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"
)

func TestGuardedCopyStopsBeforeTheReserve(t *testing.T) {
	const total, room = 100 << 20, 10 << 20
	var stored bytes.Buffer
	g := &ReserveGuard{Reader: bytes.NewReader(make([]byte, 2*room)), usage: func(string) (vfs.DiskUsage, error) {
		return vfs.DiskUsage{TotalBytes: total, AvailBytes: reserveOf(total) + room - uint64(stored.Len())}, nil
	}}
	n, err := io.Copy(&stored, g)
	if n > room || n < room-guardStep || err == nil || !strings.Contains(err.Error(), "reserves 25 MiB") {
		t.Errorf("copied %d bytes into a room of %d: %v", n, room, err)
	}
}

func TestGuardedCopySurvivesAnInterruptedQuery(t *testing.T) {
	interruption := error(syscall.EINTR)
	g := &ReserveGuard{Reader: strings.NewReader("backup"), usage: func(string) (_ vfs.DiskUsage, err error) {
		err, interruption = interruption, nil
		return vfs.DiskUsage{TotalBytes: 1 << 30, AvailBytes: 1 << 30}, err
	}}
	if got, err := io.ReadAll(g); string(got) != "backup" || err != nil {
		t.Errorf("read %q, %v", got, err)
	}
}
