package datadir

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"sync/atomic"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"

	"sqsd/cmd/sqsd/internal/server/ticker"
	"sqsd/node"
)

const (
	// reservePart of the file system is kept free, within these bounds.
	reservePart = 4
	minReserve  = 16 << 20
	maxReserve  = 2 << 30
	// maxBallast is enough to replay the log of all shards, and minBallast while there is hardly any.
	minBallast = 16 << 20
	maxBallast = 256 << 20
	// interval is how often the free space is looked up. A fast producer fills some ten megabytes meanwhile. Where much more is free than
	// the reserve, it is looked up every calmInterval.
	interval     = 100 * time.Millisecond
	calmInterval = time.Second
	// much is what nobody writes in calmInterval.
	much = 4 << 30

	ballastName = "ballast"
)

// Space is the file system that a node's data is on, and keeps it from filling up.
//
// A node whose disk has no space at all must stop, because it can promise nothing any more. So a part of the file system is a reserve. As
// soon as less is free the disk is low, and when half of the reserve is gone it is full: see [node.Space]. Should the space end all the
// same, as when something else writes to the disk, the node stops, and then needs some to start. That is kept by a file without use, the
// ballast, which is removed at the start if there is no other way. It grows with what the node has stored, because a start replays the log.
type Space struct {
	dir     string
	logger  *slog.Logger
	total   uint64
	reserve uint64
	left    atomic.Uint32 // a node.Space
	free    atomic.Uint64
	kept    uint64 // size of the ballast that is there, or cannot be made; only Watch uses it
}

// OpenSpace looks at the file system of a directory. If it is full, the ballast goes, so that a node can start.
func OpenSpace(dir string, logger *slog.Logger) (*Space, error) {
	s := &Space{dir: dir, logger: logger}
	if err := s.look(); err != nil {
		return nil, err
	}
	s.reserve = min(max(s.total/reservePart, minReserve), maxReserve)
	if s.free.Load() < s.mostBallast() {
		if err := os.Remove(filepath.Join(dir, ballastName)); err == nil {
			logger.Warn("the disk is full; deleted the ballast file in order to start", "dir", dir)
		} else if !errors.Is(err, os.ErrNotExist) {
			return nil, err
		}
		return s, s.look()
	}
	return s, nil
}

func (s *Space) look() error {
	usage, err := vfs.Default.GetDiskUsage(s.dir)
	if err != nil {
		return fmt.Errorf("cannot read the free disk space of %s: %w", s.dir, err)
	}
	s.total = usage.TotalBytes
	s.free.Store(usage.AvailBytes)
	return nil
}

// mostBallast is how large that file can become.
func (s *Space) mostBallast() uint64 { return min(s.reserve/2, maxBallast) }

// Total is the size of the file system, Free what of it is free, and Reserve how much of that is not for messages.
func (s *Space) Total() uint64   { return s.total }
func (s *Space) Free() uint64    { return s.free.Load() }
func (s *Space) Reserve() uint64 { return s.reserve }

// Left says how much of the reserve is left.
func (s *Space) Left() node.Space { return node.Space(s.left.Load()) }

// Watch reports each change of what is left, until ctx ends. stored says how many bytes the node has stored.
func (s *Space) Watch(ctx context.Context, stored func() uint64, report func(node.Space)) {
	for {
		if err := s.look(); err != nil {
			s.logger.Error("cannot check the free disk space", "error", err)
		} else {
			if s.judge() {
				report(s.Left())
			}
			s.keepBallast(stored)
		}
		wait := interval
		if s.Free() > 2*s.reserve+much {
			wait = calmInterval
		}
		if !ticker.Wait(ctx, wait) {
			return
		}
	}
}

// spaceText says what each kind of space means, to the log.
var spaceText = map[node.Space]string{
	node.Ample: "the disk has enough free space again",
	node.Low: "low on disk space: this node leads only if no other node can, and sends are accepted only while a quorum has free " +
		"space; consume messages or add disk space",
	node.Full: "the disk is full: this node stops storing data as long as a quorum of other nodes has free space; add disk space",
}

// judge decides anew how much is left, and says whether that has changed.
func (s *Space) judge() (changed bool) {
	was, left := s.Left(), node.Ample
	for _, at := range []struct {
		space node.Space
		free  uint64
	}{{node.Low, s.reserve}, {node.Full, s.reserve / 2}} {
		if was >= at.space {
			at.free += at.free / 4 // or it would go to and fro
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
	s.logger.Log(context.Background(), level, spaceText[left], "free", s.Free(), "reserve", s.reserve, "dir", s.dir)
	return true
}

// keepBallast makes the ballast if there is room, and a larger one when that would be too small for what is stored: a start may write the log
// twice, into tables of its own store and into those of the state's.
func (s *Space) keepBallast(stored func() uint64) {
	if s.kept == s.mostBallast() || s.Left() != node.Ample || s.Free() < 2*s.reserve {
		return
	}
	size, needed := max(s.kept, minBallast), 2*stored()
	for size < needed {
		size *= 2
	}
	if size = min(size, s.mostBallast()); size == s.kept {
		return
	}
	s.kept = size
	name := filepath.Join(s.dir, ballastName)
	f, err := vfs.Default.Create(name, vfs.WriteCategoryUnspecified)
	if err == nil {
		err = errors.Join(f.Preallocate(0, int64(size)), f.Close())
	}
	if err != nil {
		s.logger.Warn("cannot create the ballast file; this node may be unable to start if the disk fills up", "error", err)
		os.Remove(name)
	}
}
