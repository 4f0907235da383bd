package pebbledisk

import (
	"encoding/binary"
	"fmt"
	"math/rand/v2"
	"testing"
	"testing/synctest"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"

	"sqsd/node/disk"
)

const backlogBytes = 8 << 20 // of each queue

// backlogs is a state store with two queues that were filled at the same time.
type backlogs struct {
	*Disk
	t        *testing.T
	messages int // of each queue
}

func backlogKey(queue byte, i int) []byte {
	return binary.BigEndian.AppendUint64([]byte{queue}, uint64(i))
}

func newBacklogs(t *testing.T, size int) *backlogs {
	d, err := OpenDisk(Settings{Dir: "disk", FS: vfs.NewMem(), CacheBytes: 1 << 20, StateMemTableBytes: 1 << 20})
	ok(t, err)
	s := &backlogs{d, t, backlogBytes / size}
	t.Cleanup(func() { ok(t, s.Close()) })
	s.fill(1, 2)
	return s
}

func (s *backlogs) fill(queues ...byte) {
	noise, value := rand.NewChaCha8([32]byte{}), make([]byte, backlogBytes/s.messages)
	for i := range s.messages {
		s.apply(func(b *disk.Batch) {
			for _, queue := range queues {
				noise.Read(value)
				b.Set(backlogKey(queue, i), value)
			}
		})
	}
	<-time.After(5 * time.Minute)
}

func (s *backlogs) apply(fill func(*disk.Batch)) {
	var b disk.Batch
	b.Set([]byte{0}, []byte("the applied index"))
	fill(&b)
	ok(s.t, s.state.Apply(&b))
	synctest.Wait() // makes the shape of the tree independent of the scheduler
}

func (s *backlogs) purge() {
	s.apply(func(b *disk.Batch) { b.DeleteRange([]byte{1}, []byte{2}) })
}

func (s *backlogs) consume() {
	s.apply(func(b *disk.Batch) {
		for i := range s.messages {
			b.SingleDelete(backlogKey(1, i))
		}
	})
}

func (s *backlogs) compacted() uint64 {
	total := s.state.db.Metrics().Total()
	return total.TableBytesCompacted + total.BlobBytesCompacted
}

func TestDeletedBacklogFreesItsSpaceWithinAMinute(t *testing.T) {
	skipIfShort(t)
	duringSnapshot := func(remove func(*backlogs)) func(*backlogs) {
		return func(s *backlogs) {
			defer s.state.Snapshot().Close()
			remove(s)
			<-time.After(5 * time.Minute)
		}
	}
	for name, remove := range map[string]func(*backlogs){
		"purged":                     (*backlogs).purge,
		"consumed":                   (*backlogs).consume,
		"purged during a snapshot":   duringSnapshot((*backlogs).purge),
		"consumed during a snapshot": duringSnapshot((*backlogs).consume),
		"expired": func(s *backlogs) {
			for i := 0; i < s.messages; i += 100 {
				s.apply(func(b *disk.Batch) { b.DeleteRange(backlogKey(1, i), backlogKey(1, i+100)) })
			}
		},
		"purged before a restart": func(s *backlogs) {
			s.purge()
			ok(s.t, s.Close())
			var err error
			s.Disk, err = OpenDisk(s.settings)
			ok(s.t, err)
		},
	} {
		for _, size := range []int{500, 30_000} {
			t.Run(fmt.Sprint(name, "/", size), func(t *testing.T) {
				synctest.Test(t, func(t *testing.T) {
					s := newBacklogs(t, size)
					full := s.StateSize()
					remove(s)
					before := s.compacted()
					<-time.After(time.Minute)
					if got := s.StateSize(); got > full*2/3 {
						t.Errorf("the store has %d of %d bytes after deleting half:\n%s", got, full, s.state.db.Metrics())
					}
					if got := s.compacted() - before; size > separateBytes && got > backlogBytes/4 {
						t.Errorf("compactions rewrote %d of %d live bytes", got, backlogBytes)
					}
				})
			})
		}
	}
}

func TestReclaimerDoesNotFlushForAFewDeletions(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newBacklogs(t, 30_000)
		s.purge()
		<-time.After(3 * time.Minute)
		before := s.state.db.Metrics().Flush.Count
		s.apply(func(b *disk.Batch) { b.SingleDelete(backlogKey(2, 0)) })
		<-time.After(10 * time.Minute)
		if got := s.state.db.Metrics().Flush.Count - before; got != 0 {
			t.Errorf("the store flushed %d times", got)
		}
	})
}
