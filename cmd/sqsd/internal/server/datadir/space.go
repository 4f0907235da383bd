package datadir

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"os"
	"path/filepath"
	"runtime"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"

	"sqsd/node/replica"
	"sqsd/node/task"
	"sqsd/node/task/goroutine"
)

const (
	// reservePart of the file system is kept free, within these bounds.
	reservePart = 4
	minReserve  = 16 << 20
	maxReserve  = 2 << 30
	// maxBallast is enough to replay the log of all shards, and minBallast while the log is nearly empty.
	minBallast = 16 << 20
	maxBallast = 256 << 20
	// interval is how often free space is checked; a fast producer writes about ten megabytes in that time. While free space far exceeds the
	// reserve, idleInterval applies instead.
	interval     = 100 * time.Millisecond
	idleInterval = time.Second
	// much is more than any workload writes in idleInterval.
	much = 4 << 30

	ballastName = "ballast"
)

// Space monitors the file system that holds a node's data, and keeps it from filling up.
//
// A node that runs out of space must stop, because it can no longer persist its votes and log. Part of the file system is therefore a
// reserve: with less than the reserve free the disk is low, and with less than half of it the disk is full (see [replica.Space]). If space
// runs out anyway, for example because another process writes to the disk, the node stops and needs space to restart. The ballast file
// holds that space, and is deleted at startup if necessary. It grows with the stored data, because startup replays the log.
type Space struct {
	dir     string
	logger  *slog.Logger
	total   uint64
	reserve uint64
	left    atomic.Uint32 // a replica.Space
	free    atomic.Uint64
	kept    uint64 // size of the ballast that exists or could not be created; only Watch uses it
}

// OpenSpace measures the file system that holds dir.
func OpenSpace(dir string, logger *slog.Logger) (*Space, error) {
	s := &Space{dir: dir, logger: logger}
	if err := s.look(); err != nil {
		return nil, err
	}

	s.reserve = reserveOf(s.total)
	return s, nil
}

// freeBallast deletes the ballast file if the disk is full, so that the node can start.
func (d *Dir) freeBallast() error {
	s, err := OpenSpace(d.path, nil)
	if err != nil || s.Free() >= s.mostBallast() || !isDataDir(d.path) {
		return err
	}

	name := filepath.Join(d.path, ballastName)
	err = os.Remove(name)
	d.DeletedBallast = err == nil
	switch {
	case errors.Is(err, os.ErrNotExist):
		return nil
	case err == nil && !isDataDir(d.path): // a damaged directory is recognized only by that name
		return os.WriteFile(name, nil, 0o666)
	}
	return err
}

func reserveOf(total uint64) uint64 { return min(max(total/reservePart, minReserve), maxReserve) }

// RequiredToResume returns the free space that a disk needs once it has fallen below a threshold, such as the reserve. The margin keeps
// the level from flapping.
func RequiredToResume(threshold uint64) uint64 { return threshold + threshold/4 }

// diskUsage repeats a query that a signal has interrupted, as happens on FUSE and network file systems.
func diskUsage(query func(dir string) (vfs.DiskUsage, error), dir string) (vfs.DiskUsage, error) {
	for {
		if usage, err := query(dir); !errors.Is(err, syscall.EINTR) {
			return usage, err
		}
	}
}

func (s *Space) look() error {
	usage, err := diskUsage(vfs.Default.GetDiskUsage, s.dir)
	if err != nil {
		return fmt.Errorf("cannot read the free disk space of %s: %w", s.dir, err)
	}
	s.total = usage.TotalBytes
	s.free.Store(usage.AvailBytes)
	return nil
}

// mostBallast returns the maximum size of the ballast file.
func (s *Space) mostBallast() uint64 { return min(s.reserve/2, maxBallast) }

// Total, Free and Reserve return the size of the file system, its free space, and the space that messages may not use.
func (s *Space) Total() uint64   { return s.total }
func (s *Space) Free() uint64    { return s.free.Load() }
func (s *Space) Reserve() uint64 { return s.reserve }

// Level returns whether disk space is ample, low or full.
func (s *Space) Level() replica.Space { return replica.Space(s.left.Load()) }

// Watch calls report whenever the level changes, and maintains the ballast file, until ctx ends. stored returns the size of the node's
// data.
func (s *Space) Watch(ctx context.Context, stored func() uint64, report func(replica.Space)) {
	for {
		if err := s.look(); err != nil {
			s.logger.Error("cannot check the free disk space", "error", err)
		} else {
			if s.updateLevel() {
				report(s.Level())
			}
			s.keepBallast(stored)
		}

		wait := interval
		if s.Free() > 2*s.reserve+much {
			wait = idleInterval
		}
		if !task.Pause(ctx, goroutine.Runtime{}, wait) {
			return
		}
	}
}

// spaceText has the log message for each level.
var spaceText = map[replica.Space]string{
	replica.SpaceOK: "the disk has enough free space again",
	replica.SpaceLow: "low on disk space: this node leads only if no other node can, and sends are accepted only while a quorum has free " +
		"space; consume messages or add disk space",
	replica.SpaceFull: "the disk is full: this node stops storing data as long as a quorum of other nodes has free space; add disk space",
}

// updateLevel recomputes the level, and reports whether it changed.
func (s *Space) updateLevel() (changed bool) {
	was := s.Level()
	left := replica.SpaceOK
	for _, at := range []struct {
		space replica.Space
		free  uint64
	}{{replica.SpaceLow, s.reserve}, {replica.SpaceFull, s.reserve / 2}} {
		if was >= at.space {
			at.free = RequiredToResume(at.free)
		}
		if s.Free() < at.free {
			left = at.space
		}
	}

	if left == was {
		return false
	}
	s.left.Store(uint32(left))

	level := slog.LevelInfo
	if left > was {
		level = slog.LevelWarn
	}
	fields := []any{"free", s.Free(), "reserve", s.reserve, "dir", s.dir}
	if left != replica.SpaceOK {
		fields = append(fields, "required", RequiredToResume(s.reserve))
	}
	s.logger.Log(context.Background(), level, spaceText[left], fields...)
	return true
}

// keepBallast creates the ballast file if there is space, and grows it with the stored data. Startup may write the log twice: to the tables
// of the log store and to those of the state store.
func (s *Space) keepBallast(stored func() uint64) {
	if s.kept == s.mostBallast() || s.Level() != replica.SpaceOK || s.Free() < 2*s.reserve {
		return
	}

	size := max(s.kept, minBallast)
	needed := 2 * stored()
	for size < needed {
		size *= 2
	}
	size = min(size, s.mostBallast())
	if size == s.kept {
		return
	}

	s.kept = size
	name := filepath.Join(s.dir, ballastName)
	if err := allocate(name, int64(size)); err != nil {
		s.logger.Warn("cannot create the ballast file; this node may be unable to start if the disk fills up",
			"error", err.Error()) // without Pebble's stack trace
		os.Remove(name)
	}
}

// allocate makes a file occupy size bytes of the disk.
func allocate(name string, size int64) error {
	if runtime.GOOS != "linux" { // Pebble's Preallocate does nothing there
		return fillWithZeros(name, size)
	}
	f, err := vfs.Default.Create(name, vfs.WriteCategoryUnspecified)
	if err != nil {
		return err
	}
	return errors.Join(f.Preallocate(0, size), f.Close())
}

// fillWithZeros resizes a file without leaving a hole. It keeps what the file has, so that a restart need not write it again.
func fillWithZeros(name string, size int64) error {
	f, err := os.OpenFile(name, os.O_WRONLY|os.O_CREATE, 0o666)
	if err != nil {
		return err
	}

	zeros := make([]byte, 1<<20)
	end, err := f.Seek(0, io.SeekEnd)
	for ; err == nil && end < size; end += int64(len(zeros)) {
		_, err = f.Write(zeros)
	}
	if err == nil {
		err = f.Truncate(size)
	}
	return errors.Join(err, f.Close())
}
