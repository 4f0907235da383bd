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
	const total, free = 100 << 20, 10 << 20
	var stored bytes.Buffer
	g := &ReserveGuard{Reader: bytes.NewReader(make([]byte, 2*free)), usage: func(string) (vfs.DiskUsage, error) {
		return vfs.DiskUsage{TotalBytes: total, AvailBytes: reserveOf(total) + free - uint64(stored.Len())}, nil
	}}
	n, err := io.Copy(&stored, g)
	if n > free || n < free-guardStep || err == nil || !strings.Contains(err.Error(), "reserves 25 MiB") {
		t.Errorf("copied %d bytes into %d of free space: %v", n, free, err)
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
