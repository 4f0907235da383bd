package repository

import (
	"bytes"
	"fmt"
	"io"
	"math/rand/v2"
	"strings"
	"testing"
	"time"

	"sqsd/node/backup"
	"sqsd/node/codec"
	"sqsd/node/disk"
	"sqsd/node/disk/memdisk"
	"sqsd/node/queue"
	"sqsd/node/store"
	"sqsd/wire"
)

const testPackBytes = 64 << 10

// shard is a state machine and the repository of its backups.
type shard struct {
	*store.State
	t      *testing.T
	disk   content
	config queue.Config
	m      *queue.Machine
	random *rand.ChaCha8
	now    wire.Time
	bodies int // how many the store has returned
	header backup.Header
	repair string
	dir    Memory
}

type content struct{ *memdisk.Content }

func (c content) Apply(b *disk.Batch) error { return c.Write(b) }

func must(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func newShard(t *testing.T, queues ...string) *shard {
	s := &shard{t: t, random: rand.NewChaCha8([32]byte{}), now: 1767225600000, dir: Memory{}}
	s.open(memdisk.New())
	for _, name := range queues {
		s.do(&wire.CreateQueueRequest{QueueName: name})
	}
	return s
}

func (s *shard) open(image *memdisk.Content) {
	var err error
	s.disk = content{image}
	s.State = store.NewState(s.disk, 0, 1)
	s.m, err = queue.Open(s, s.config)
	must(s.t, err)
}

func (s *shard) count(key []byte) {
	if queue.IsMessage(key) {
		s.bodies++
	}
}

func (s *shard) Get(key []byte) ([]byte, error) {
	s.count(key)
	return s.State.Get(key)
}

func (s *shard) Scan(lo, hi []byte, f func(key, value []byte) bool) error {
	return s.State.Scan(lo, hi, func(key, value []byte) bool { s.count(key); return f(key, value) })
}

func (s *shard) do(req wire.Request) wire.Response {
	s.t.Helper()
	stamp := queue.Stamp{Time: s.now, Limits: queue.DefaultLimits(), Format: byte(codec.NewestFormat)}
	s.random.Read(stamp.Seed[:])
	s.m.Begin(stamp)
	result := s.m.Apply(req, true)
	if s.m.Flush(); result.Err != nil {
		s.t.Fatal(result.Err)
	}
	must(s.t, s.Commit(store.Applied{}))
	s.ReleaseBuffer() // the content refers to it
	return result.Response
}

func ref(name string) wire.QueueRef { return wire.QueueRef{Name: name} }

// send sends messages. Except in queue "plain", each group gets 100 in a row, so that receives are scattered.
func (s *shard) send(name string, n int) {
	for i := range n {
		body, req := make([]byte, 300), &wire.SendMessageRequest{QueueRef: ref(name)}
		s.random.Read(body)
		if req.MessageBody = fmt.Sprintf("%x", body); name != "plain" {
			req.MessageGroupID = fmt.Sprint(i / 100)
		}
		if wire.IsFIFO(name) {
			req.MessageDeduplicationID = req.MessageBody[:16]
		}
		s.do(req)
	}
}

func (s *shard) receive(name string, n int, thenDelete bool) {
	for range n {
		for _, m := range s.do(&wire.ReceiveMessageRequest{QueueRef: ref(name)}).(*wire.ReceiveMessageResponse).Messages {
			if thenDelete {
				s.do(&wire.DeleteMessageRequest{QueueRef: ref(name), ReceiptHandle: m.ReceiptHandle})
			}
		}
	}
}

func (s *shard) write(base *backup.Base) string {
	var file strings.Builder
	m, err := queue.OpenForBackup(s, s.config)
	must(s.t, err)
	parts := []backup.Part{backup.Local([]*queue.Machine{m}, nil)}
	_, err = backup.Write(&file, s.header, parts, backup.Options{Origin: s.header.Origin, Base: base})
	must(s.t, err)
	return file.String()
}

func (s *shard) fetch(base *backup.Base) (io.ReadCloser, error) {
	s.header.ID, s.header.Made, base.Repair = fmt.Sprintf("%032x", s.random.Uint64()), time.UnixMilli(int64(s.now)).UTC(), s.repair
	return io.NopCloser(strings.NewReader(s.write(base))), nil
}

func (s *shard) options() Options {
	return Options{PackBytes: testPackBytes, Warn: func(err error) { s.t.Log(err) }}
}

func (s *shard) add() *Point {
	s.t.Helper()
	p, err := Add(s.dir, s.options(), s.fetch)
	must(s.t, err)
	return p
}

// wantCurrent compares the latest point with a full backup.
func (s *shard) wantCurrent(p *Point) {
	s.t.Helper()
	var got bytes.Buffer
	if must(s.t, p.Extract(s.dir, &got)); got.String() != s.write(nil) {
		s.t.Fatalf("%s differs from a full backup:\n%.3000s\nwant\n%.3000s", p.Name, &got, s.write(nil))
	}
}

// verify checks all points, and returns their names.
func (s *shard) verify() []string {
	s.t.Helper()
	l, _ := List(s.dir)
	names := append(l.Pinned, l.Points...)
	for _, name := range names {
		p, err := l.Point(name)
		must(s.t, err)
		must(s.t, (&Verifier{Storage: s.dir}).Verify(p))
	}
	return names
}
