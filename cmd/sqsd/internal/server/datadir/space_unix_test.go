//go:build unix

package datadir

import (
	"os"
	"path/filepath"
	"syscall"
	"testing"
)

func TestBallastOccupiesSpaceWithoutPreallocation(t *testing.T) {
	occupied := func(name string) int64 {
		var stat syscall.Stat_t
		must(t, syscall.Stat(name, &stat))
		return min(stat.Size, stat.Blocks*512)
	}
	ballast, probe := filepath.Join(t.TempDir(), ballastName), filepath.Join(t.TempDir(), "zeros")
	if must(t, os.WriteFile(probe, make([]byte, 1<<20), 0o600)); occupied(probe) < 1<<20 {
		t.Skip("this file system compresses zeros, or counts them late")
	}
	for _, size := range []int64{1 << 19, 3<<20 + 1, 1 << 20} {
		must(t, fillWithZeros(ballast, size))
		if got := occupied(ballast); got != size {
			t.Errorf("the ballast occupies %d bytes, want %d", got, size)
		}
	}
}
