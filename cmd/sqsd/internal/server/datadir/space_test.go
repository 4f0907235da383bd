package datadir

import (
	"log/slog"
	"os"
	"path/filepath"
	"syscall"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"

	"sqsd/node/replica"
	"sqsd/node/topology/cluster"
)

func TestSpaceLevelFollowsFreeSpaceWithHysteresis(t *testing.T) {
	s := &Space{dir: t.TempDir(), logger: slog.New(slog.DiscardHandler), reserve: 100}
	for i, step := range []struct {
		free uint64
		left replica.Space
	}{
		{150, replica.SpaceOK}, {99, replica.SpaceLow}, {50, replica.SpaceLow},
		{110, replica.SpaceLow}, // hysteresis prevents flapping
		{125, replica.SpaceOK}, {100, replica.SpaceOK},
		{49, replica.SpaceFull}, {60, replica.SpaceFull}, {63, replica.SpaceLow}, {10, replica.SpaceFull}, {200, replica.SpaceOK},
	} {
		s.free.Store(step.free)
		was := s.Level()
		if changed := s.updateLevel(); changed != (was != step.left) || s.Level() != step.left {
			t.Errorf("step %d, %d free: %d is left, changed %t; want %d", i+1, step.free, s.Level(), changed, step.left)
		}
	}
}

func TestBallastIsKeptWhileSpaceIsFree(t *testing.T) {
	s := &Space{dir: t.TempDir(), logger: slog.New(slog.DiscardHandler), reserve: 1 << 20}
	ballast, nothing := filepath.Join(s.dir, ballastName), func() uint64 { return 0 }
	s.free.Store(s.reserve)
	s.keepBallast(nothing)
	if _, err := os.Stat(ballast); err == nil {
		t.Error("the ballast was made of the reserve")
	}
	s.free.Store(2 * s.reserve)
	s.keepBallast(nothing)
	if _, err := os.Stat(ballast); err != nil {
		t.Error(err)
	}
}

func TestBallastGrowsWithStoredData(t *testing.T) {
	s := &Space{dir: t.TempDir(), logger: slog.New(slog.DiscardHandler), reserve: 200 << 20}
	s.free.Store(2 * s.reserve)
	for _, step := range []struct{ stored, size uint64 }{
		{0, 16 << 20}, {8 << 20, 16 << 20}, {9 << 20, 32 << 20}, {1 << 20, 32 << 20}, {1 << 40, 100 << 20}, {0, 100 << 20},
	} {
		if s.keepBallast(func() uint64 { return step.stored }); s.kept != step.size {
			t.Errorf("with %d bytes stored the ballast has %d, want %d", step.stored, s.kept, step.size)
		}
	}
}

// fullFS is a file system that has no free space while the ballast file exists.
type fullFS struct {
	vfs.FS
	ballast string
}

func (f fullFS) isFull() bool {
	_, err := os.Stat(f.ballast)
	return err == nil
}

func (f fullFS) GetDiskUsage(string) (vfs.DiskUsage, error) {
	if f.isFull() {
		return vfs.DiskUsage{TotalBytes: 1 << 30}, nil
	}
	return vfs.DiskUsage{TotalBytes: 1 << 30, AvailBytes: minBallast}, nil
}

func (f fullFS) MkdirAll(dir string, perm os.FileMode) error {
	if _, err := os.Stat(dir); err != nil && f.isFull() {
		return syscall.ENOSPC
	}
	return f.FS.MkdirAll(dir, perm)
}

// fillDisk makes the file system of a directory full, and returns the path of its ballast file.
func fillDisk(t *testing.T, dir string) string {
	full := fullFS{vfs.Default, filepath.Join(dir, ballastName)}
	must(t, os.WriteFile(full.ballast, nil, 0o600))
	vfs.Default = full
	t.Cleanup(func() { vfs.Default = full.FS })
	return full.ballast
}

func TestRejoinIsCommittedOnAFullDisk(t *testing.T) {
	dir := t.TempDir()
	d, err := Open(dir)
	must(t, err)
	must(t, d.Claim(Claim{Shards: 1}))
	must(t, d.StageMetadata(Metadata{Node: 4, Shards: 1, Cluster: cluster.ID{1, 15: 1}, Peers: cluster.Peers{2: "b:2"}}))
	must(t, d.Close())

	fillDisk(t, dir)
	d, err = Open(dir)
	must(t, err)
	defer d.Close()
	if latest, _ := d.Quarantines(); latest == "" {
		t.Errorf("the old data is not quarantined: %v", d.Defects)
	}
}

func TestBallastOfAnotherProgramIsKeptOnAFullDisk(t *testing.T) {
	dir := t.TempDir()
	ballast := fillDisk(t, dir)
	d, err := Open(dir)
	must(t, err)
	defer d.Close()
	if _, err := os.Stat(ballast); err != nil {
		t.Error(err)
	}
}

// Without the metadata and one of the stores, the ballast file is what tells a data directory from another program's.
func TestDamagedDirectoryIsRecognizedOnAFullDisk(t *testing.T) {
	for _, remaining := range []string{logDir, stateDir} {
		t.Run(remaining, func(t *testing.T) {
			dir := t.TempDir()
			must(t, os.Mkdir(filepath.Join(dir, remaining), 0o700))
			must(t, os.WriteFile(filepath.Join(dir, remaining, lockName), nil, 0o600))
			fillDisk(t, dir)

			d, err := Open(dir)
			must(t, err)
			defer d.Close()
			if !d.DeletedBallast || !isDataDir(dir) {
				t.Errorf("the ballast was deleted: %t; the directory is recognized: %t", d.DeletedBallast, isDataDir(dir))
			}
		})
	}
}
