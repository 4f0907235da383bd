package simdisk

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"slices"
	"time"

	"sqsd/model"
	"sqsd/node/disk"
	"sqsd/node/disk/memdisk"
	"sqsd/node/disk/steplog"
	"sqsd/sim/internal/engine"
)

const (
	minSegmentBits, maxSegmentBits = 12, 16 // segments have 4 to 64 KiB

	// The process dies after fewer file operations than these, unless its work ends first.
	commitOperations   = 8
	recoveryOperations = 50

	powerCutPercent      = 70 // of crashes; the others only kill the process
	keepVersionPercent   = 20 // of watermark syncs, which save the versions to which Outdated reverts files
	damageNewestPercent  = 50 // of damages, which hit the newest segment
	damageLastTwoPercent = 30 // of the other damages, which hit it and the watermark
)

// segments stores the durable writes of a log volume in the production segment log. What that log recovers decides what a crash keeps.
// The volume's own content is the oracle for it, and serves the reads.
type segments struct {
	volume       *Volume
	random       engine.Random
	segmentBytes int
	files        *files
	log          *steplog.Log
	watermarkAt  time.Duration // when the watermark was last synced
}

func newSegments(v *Volume) *segments {
	r := engine.NewNumberedRandom(v.disk.env.Seed, "segments", int(v.disk.machine))
	s := &segments{volume: v, random: r, segmentBytes: 1 << r.Between(minSegmentBits, maxSegmentBits)}
	s.reset()
	return s
}

func (s *segments) must(err error) {
	engine.NoError(err, model.Durable, "the %s failed although its files are intact", s.volume.name)
}

// reset replaces the files with a new log that holds the volume's durable content.
func (s *segments) reset() {
	var err error
	s.files = newFiles()
	s.log, err = steplog.Create(s.files, s.segmentBytes, s.random)
	s.must(err)
	s.must(s.commit([]write{{batch: batchOf(s.volume.Durable())}}))
}

func batchOf(c *memdisk.Content) *disk.Batch {
	var b disk.Batch
	c.Tree.Scan(func(r memdisk.Record) bool {
		b.Set(r.Key, r.Value)
		return true
	})
	return &b
}

// commit makes writes durable.
func (s *segments) commit(writes []write) (err error) {
	if now := s.volume.disk.env.Now(); now-s.watermarkAt >= steplog.WatermarkInterval {
		s.watermarkAt = now
		err = s.log.SyncWatermark()
		if s.random.Chance(keepVersionPercent) {
			for _, n := range s.files.names { // order: any
				if !bytes.Equal(n.older, n.data) { // most segments are sealed
					n.older = slices.Clone(n.data)
				}
			}
		}
	}

	for _, w := range writes {
		err = cmp.Or(err, s.log.Apply(w.batch))
	}
	return cmp.Or(err, s.log.Step())
}

// crash kills the process or cuts the power at a random file operation of a commit, and perhaps again during recovery. It returns how many
// of the writes have survived.
func (s *segments) crash(writes []write) (kept int) {
	_, _ = s.tryDamage(Damage(s.random.IntN(int(Damages))))

	s.files.operationsLeft = s.random.IntN(commitOperations)
	acknowledged := s.commit(writes) == nil

	for s.log = nil; s.log == nil; {
		if s.random.Chance(powerCutPercent) {
			s.files.cutPower(s.random)
		}
		s.files.operationsLeft = s.random.IntN(recoveryOperations)
		var err error
		if s.log, err = steplog.Open(s.files, s.segmentBytes, s.random); !errors.Is(err, errDied) {
			s.must(err)
		}
	}
	s.files.operationsLeft = -1

	// The log must hold the durable content plus a prefix of the writes: all of them if the commit was acknowledged.
	for want := s.volume.Durable().Clone(); (acknowledged && kept < len(writes)) || !holds(s.log, want); kept++ {
		if kept == len(writes) {
			engine.Violate(model.Durable, "", "the %s has not recovered its synced writes after a crash", s.volume.name)
		}
		_ = want.Write(writes[kept].batch) // makeVisible checks it
	}
	return kept
}

// holds reports whether a log has exactly the wanted content.
func holds(log disk.Reader, want *memdisk.Content) bool {
	rest := want.Tree.Items()
	equal := true
	err := log.Scan(nil, []byte{0xff}, func(key, value []byte) bool {
		equal = len(rest) > 0 && bytes.Equal(key, rest[0].Key) && bytes.Equal(value, rest[0].Value)
		if equal {
			rest = rest[1:]
		}
		return equal
	})
	return err == nil && equal && len(rest) == 0
}

// Damage is a kind of file corruption.
type Damage int

// The kinds of damage, and their number.
const (
	Truncated Damage = iota
	Emptied
	Deleted
	Flipped
	Outdated
	Damages
)

func (d Damage) String() string {
	return [...]string{"truncated", "emptied", "deleted", "flipped", "outdated"}[d]
}

// ParseDamage is the inverse of String.
func ParseDamage(text string) (Damage, error) {
	var names []string
	for d := range Damages {
		if d.String() == text {
			return d, nil
		}
		names = append(names, d.String())
	}
	return 0, fmt.Errorf("want one of %v", names)
}

func (fs *files) damage(name string, d Damage, r engine.Random) {
	n := fs.names[name]
	used := len(bytes.TrimRight(n.data, "\x00"))
	at := max(0, used-1-r.IntN(1+used>>r.IntN(8))) // often in the last frames

	switch {
	case d == Truncated:
		n.set(n.data[:at])
	case d == Emptied:
		n.set(nil)
	case d == Deleted:
		delete(fs.names, name)
		delete(fs.syncedNames, name)
	case d == Flipped && used > 0:
		n.data[at] ^= 1 << r.IntN(8)
		n.set(n.data)
	case d == Outdated:
		n.set(n.older)
	}
}

// tryDamage recovers a copy of the log in which one or two files are damaged. The log must report corruption unless it has lost nothing.
func (s *segments) tryDamage(d Damage) (damaged segments, err error) {
	damaged = *s
	damaged.files = s.files.clone()

	names := s.files.sortedNames()
	switch newest := len(names) - 2; { // the newest segment and the watermark sort last
	case s.random.Chance(damageNewestPercent):
		names = names[newest:][:1]
	case d != Outdated && d != Flipped && s.random.Chance(damageLastTwoPercent): // those two could roll the log back consistently
		names = names[newest:]
	default:
		names = names[s.random.IntN(len(names)):][:1]
	}
	for _, name := range names {
		damaged.files.damage(name, d, s.random)
	}

	damaged.log, err = steplog.Open(damaged.files, s.segmentBytes, s.random)
	if !errors.Is(err, disk.ErrCorrupt) && (err != nil || !holds(damaged.log, s.volume.Durable())) {
		engine.Violate(model.OneBadNode, "", "the %s loses synced writes without reporting corruption if %v is %v (error: %v)",
			s.volume.name, names, d, err)
	}
	return damaged, err
}

// DamageLog damages the log's files while the node is down. If the log then fails to open, LogError returns why.
func (d *Disk) DamageLog(how Damage) {
	damaged, err := d.Log.segments.tryDamage(how)
	d.Log.openErr = err
	if err == nil {
		*d.Log.segments = damaged
	}
}

// LogError returns the error of opening the log store. It lasts until the volume is restored.
func (d *Disk) LogError() error { return d.Log.openErr }
