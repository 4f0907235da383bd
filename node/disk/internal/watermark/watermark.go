// Package watermark records how far a log has been synced, in a file of its own. A log cannot show by itself whether an invalid or missing
// tail is a write that a crash interrupted, which is harmless, or acknowledged data that was destroyed later. The watermark tells them
// apart, like the persist records of Alagappan et al., "Protocol-Aware Recovery for Consensus-Based Storage" (FAST 2018).
//
// The log advances the watermark after a sync and before it acknowledges that sync. The watermark is therefore never ahead of an intact
// log, so no crash looks like corruption. It is synced in the background, so no write waits for a second sync. It is exact after a process
// crash, and up to [SyncInterval] behind after a power cut.
//
// # Format
//
// The file has three slots in separate blocks. Numbers are little-endian, and the checksum is the CRC-32C of the rest of the slot.
//
//	slot  version(1) segment(8) offset(8) checksum(4)
//
// The highest valid slot counts. Advance writes slot 0, and Sync alternates between the other two, so a power cut cannot tear all three.
package watermark

import (
	"cmp"
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"os"
	"slices"
	"sync"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"

	"sqsd/node/codec"
	"sqsd/node/disk/internal/fsutil"
)

// SyncInterval is how long an advance waits for its sync to begin.
const SyncInterval = 200 * time.Millisecond

const (
	version    = 1
	slots      = 3
	slotBytes  = 21
	blockBytes = 4 << 10
)

// Position is a point in a log. No valid position is zero.
type Position struct{ Segment, Offset uint64 }

// Compare orders two positions.
func (p Position) Compare(q Position) int {
	return cmp.Or(cmp.Compare(p.Segment, q.Segment), cmp.Compare(p.Offset, q.Offset))
}

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

func (p Position) encode() []byte {
	b := append(make([]byte, 0, slotBytes), version)
	b = binary.LittleEndian.AppendUint64(binary.LittleEndian.AppendUint64(b, p.Segment), p.Offset)
	return binary.LittleEndian.AppendUint32(b, crc32.Checksum(b, castagnoli))
}

// readSlots returns the positions of all slots, with zero for an invalid one.
func readSlots(f io.ReaderAt) (all [slots]Position, err error) {
	for i := range all {
		var b [slotBytes]byte
		if _, err := f.ReadAt(b[:], int64(i*blockBytes)); err != nil && !errors.Is(err, io.EOF) {
			return all, fsutil.Classify(err)
		}

		if crc32.Checksum(b[:slotBytes-4], castagnoli) != binary.LittleEndian.Uint32(b[slotBytes-4:]) {
			continue
		}
		if b[0] > version {
			return all, fmt.Errorf("%w: the log's watermark has version %d", codec.ErrNewerFormat, b[0])
		}
		all[i] = Position{binary.LittleEndian.Uint64(b[1:]), binary.LittleEndian.Uint64(b[9:])}
	}
	return all, nil
}

// Read returns the position that a file records, or zero if the file is missing or has no valid slot.
func Read(fs vfs.FS, path string) (Position, error) {
	f, err := fs.Open(path)
	if errors.Is(err, os.ErrNotExist) {
		return Position{}, nil
	} else if err != nil {
		return Position{}, fsutil.Classify(err)
	}
	defer f.Close()
	all, err := readSlots(f)
	return slices.MaxFunc(all[:], Position.Compare), err
}

// File is an open watermark. Advance may run concurrently with Sync, but neither with itself.
type File struct {
	file     vfs.File
	next     int // the slot of the next Sync
	advanced chan struct{}
	closing  chan struct{}
	syncer   sync.WaitGroup

	mu     sync.Mutex
	latest Position
}

// Open opens or creates a file, and durably sets it to a position up to which the log is durable.
func Open(fs vfs.FS, path string, at Position) (*File, error) {
	file, err := fs.OpenReadWrite(path, vfs.WriteCategoryUnspecified)
	if err != nil {
		return nil, fsutil.Classify(err)
	}

	f := &File{file: file, next: 1, latest: at, advanced: make(chan struct{}, 1), closing: make(chan struct{})}
	if err = f.reset(); err == nil {
		err = fsutil.SyncDir(fs, fs.PathDir(path))
	}
	if err != nil {
		return nil, fsutil.Classify(errors.Join(err, file.Close()))
	}
	return f, nil
}

// reset overwrites every slot, which also allocates the blocks before the disk can fill. It begins with one that recovery does not need.
func (f *File) reset() error {
	if err := f.file.SyncData(); err != nil { // the previous process may have crashed within a Sync
		return err
	}

	all, err := readSlots(f.file)
	if err != nil {
		return err
	}
	if all[2].Compare(all[1]) < 0 {
		f.next = 2
	}

	if err := f.Sync(); err != nil {
		return err
	}
	return errors.Join(f.write(0, f.latest), f.Sync())
}

func (f *File) write(slot int, p Position) error {
	_, err := f.file.WriteAt(p.encode(), int64(slot*blockBytes))
	return err
}

// Advance records that the log is durable up to p. It does not wait for the disk.
func (f *File) Advance(p Position) error {
	f.mu.Lock()
	f.latest = p
	f.mu.Unlock()

	select {
	case f.advanced <- struct{}{}:
	default:
	}
	return f.write(0, p)
}

// Sync makes the latest position durable.
func (f *File) Sync() error {
	f.mu.Lock()
	p := f.latest
	f.mu.Unlock()

	if err := f.write(f.next, p); err != nil {
		return err
	}
	if err := f.file.SyncData(); err != nil {
		return err
	}

	f.next = slots - f.next
	return nil
}

// SyncInBackground starts a goroutine that calls Sync after each advance, at most once per SyncInterval. It passes its first error to fail.
func (f *File) SyncInBackground(fail func(error)) {
	f.syncer.Go(func() {
		for await(f.advanced, f.closing) && await(time.After(SyncInterval), f.closing) {
			if err := f.Sync(); err != nil {
				fail(err)
				return
			}
		}
	})
}

func await[T any](event <-chan T, closing <-chan struct{}) bool {
	select {
	case <-event:
		return true
	case <-closing:
		return false
	}
}

// Close syncs and closes the file. It does nothing if f is nil.
func (f *File) Close() error {
	if f == nil {
		return nil
	}
	close(f.closing)
	f.syncer.Wait()
	return fsutil.Classify(errors.Join(f.Sync(), f.file.Close()))
}
