package datadir

import (
	"fmt"
	"io"

	"github.com/cockroachdb/pebble/v2/vfs"
)

// ReserveGuard reads data that another process stores in a running node's directory. It fails before that data reaches the node's reserve
// (see [Space]), at which the node would reject sends.
type ReserveGuard struct {
	io.Reader
	Dir     string
	allowed int                                 // bytes that may be read before the next check
	usage   func(string) (vfs.DiskUsage, error) // replaced in tests
}

// guardStep is small, because the node writes to the same disk.
const guardStep = 4 << 20

func (g *ReserveGuard) Read(p []byte) (int, error) {
	if g.usage == nil {
		g.usage = vfs.Default.GetDiskUsage
	}

	if g.allowed == 0 {
		disk, err := diskUsage(g.usage, g.Dir)
		if err != nil {
			return 0, err
		}
		if reserve := reserveOf(disk.TotalBytes); disk.AvailBytes < reserve+guardStep {
			return 0, fmt.Errorf("the disk has %d MiB free, and the node reserves %d MiB: enlarge it", disk.AvailBytes>>20, reserve>>20)
		}
		g.allowed = guardStep
	}

	n, err := g.Reader.Read(p[:min(len(p), g.allowed)])
	g.allowed -= n
	return n, err
}
