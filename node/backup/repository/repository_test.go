package repository

import (
	"errors"
	"fmt"
	"io"
	"maps"
	"math/bits"
	"slices"
	"strings"
	"testing"

	"sqsd/node/backup"
	"sqsd/node/queue"
	"sqsd/node/topology/cluster"
	"sqsd/wire"
)

func TestIncrementalBackupCostIsProportionalToChanges(t *testing.T) {
	for _, name := range []string{"plain", "fair", "groups.fifo"} {
		t.Run(name, func(t *testing.T) {
			s := newShard(t, name)
			s.send(name, 3000)
			full := s.add()
			s.receive(name, 30, true)
			s.receive(name, 30, false)
			s.send(name, 30)
			s.bodies = 0
			p := s.add()
			if written := p.Added + int64(len(s.dir[p.Name])); written > full.Added/20 || s.bodies > 50 {
				t.Errorf("wrote %d bytes after %d, and read %d bodies for 30 new messages", written, full.Added, s.bodies)
			}
			s.wantCurrent(p)
		})
	}
}

func TestIncrementalBackupHandlesPurgeRollbackAndRecreatedQueue(t *testing.T) {
	for name, change := range map[string]func(s *shard, rollBack func()){
		"purge":    func(s *shard, _ func()) { s.do(&wire.PurgeQueueRequest{QueueRef: ref("q.fifo")}) },
		"rollback": func(_ *shard, rollBack func()) { rollBack() },
		"recreated queue": func(s *shard, _ func()) {
			s.do(&wire.DeleteQueueRequest{QueueRef: ref("q.fifo")})
			s.now += 61_000
			s.do(&wire.CreateQueueRequest{QueueName: "q.fifo"})
		},
	} {
		t.Run(name, func(t *testing.T) {
			s := newShard(t, "q.fifo")
			s.send("q.fifo", 250)
			image := s.disk.Clone()
			s.add()
			s.receive("q.fifo", 9, true)
			s.receive("q.fifo", 2, false)
			s.send("q.fifo", 20)
			s.add()
			change(s, func() { s.open(image) })
			s.send("q.fifo", 20)
			s.wantCurrent(s.add())
		})
	}
}

func TestIncrementReusesNothingAfterARepair(t *testing.T) {
	s := newShard(t, "plain")
	s.send("plain", 200)
	s.add()
	s.repair, s.bodies = "1", 0
	if s.add(); s.bodies < 200 {
		t.Errorf("read only %d of 200 messages", s.bodies)
	}
}

func TestIncrementalBackupReflectsRestartedRetention(t *testing.T) {
	s := newShard(t, "plain")
	s.send("plain", 3)
	s.add()

	s.now += month
	s.m.Begin(queue.Stamp{Time: s.now, ExpiryDeferral: &queue.ExpiryDeferral{RestartedAt: s.now}})
	s.do(&queue.TickCommand{})
	s.wantCurrent(s.add())
}

func TestIncrementalBackupReflectsExpiredMessageDelay(t *testing.T) {
	s := newShard(t)
	s.do(&wire.CreateQueueRequest{QueueName: "plain", Attributes: wire.Pairs{{Name: "DelaySeconds", Value: "5"}}})
	s.send("plain", 3)
	s.wantCurrent(s.add())
	s.now += 5000
	s.do(&queue.TickCommand{})
	s.wantCurrent(s.add())
}

func TestRepositoryStaysCompactOverManyBackups(t *testing.T) {
	s := newShard(t, "plain", "stuck")
	var p *Point
	written := int64(0)
	for range 200 { // every pack gets a message that stays
		s.receive("plain", 10, true)
		s.send("plain", 10)
		s.send("stuck", 1)
		p = s.add()
		written += p.Added
		_, err := Prune(s.dir, Retention{Last: 2})
		must(t, err)
	}
	s.wantCurrent(p)
	files, size := len(s.dir), len(slices.Concat(slices.Collect(maps.Values(s.dir))...))
	clear(s.dir)
	if full := s.add().Added; files > 25 || int64(size) > 5*full/2 || written > 30*full {
		t.Errorf("%d files of %d bytes remain of %d bytes written; a full backup has %d", files, size, written, full)
	}
}

// failing is a storage that stops working after some changes.
type failing struct {
	Memory
	left int
}

var errInjected = errors.New("injected")

func (f *failing) Write(name string, data []byte) error {
	if f.left--; f.left < 0 {
		return errInjected
	}
	return f.Memory.Write(name, data)
}

func (f *failing) Delete(names []string) error {
	for _, name := range names {
		if f.left--; f.left < 0 {
			return errInjected
		}
		delete(f.Memory, name)
	}
	return nil
}

func TestInterruptedBackupOrPruneKeepsRestorePointsValid(t *testing.T) {
	s := newShard(t, "plain")
	s.send("plain", 400)
	s.add()
	s.receive("plain", 300, true)
	s.send("plain", 300)
	before := s.dir
	for steps, err := 0, errInjected; err != nil; steps++ {
		s.dir = maps.Clone(before)
		f := &failing{s.dir, steps}
		if _, err = Add(f, s.options(), s.fetch); err == nil {
			_, err = Prune(f, Retention{Last: 1})
		}
		if len(s.verify()) == 0 || errors.Is(err, errInjected) != (f.left < 0) {
			t.Fatalf("after %d steps: points %v, error %v", steps, s.verify(), err)
		}
		p := s.add()
		if _, err := Prune(s.dir, Retention{Last: 1}); err != nil || len(s.dir) != 1+len(p.Packs) {
			t.Fatalf("after %d steps: %d files remain for %d packs: %v", steps, len(s.dir), len(p.Packs), err)
		}
		s.wantCurrent(p)
	}
}

func TestVerifyDetectsCorruptionInAnyFile(t *testing.T) {
	s := newShard(t, "plain")
	s.send("plain", 400)
	point := s.add().Name
	for name, data := range s.dir {
		flipped := slices.Clone(data)
		flipped[len(data)/2] ^= 1
		for _, damaged := range [][]byte{flipped, data[:len(data)/2], nil} {
			dir := maps.Clone(s.dir)
			dir[name] = damaged
			l, _ := List(dir)
			p, err := l.Point(point)
			if err == nil && p.Extract(dir, io.Discard) != nil {
				err = (&Verifier{Storage: dir}).Verify(p)
			}
			if err == nil || !strings.Contains(err.Error(), name) {
				t.Errorf("%s has %d damaged bytes: %v", name, len(damaged), err)
			}
		}
	}
}

func TestBackupReplacesAnyTruncatedFile(t *testing.T) {
	s := newShard(t, "plain")
	s.send("plain", 400)
	s.add()
	intact := s.dir
	for name, data := range intact {
		s.dir = maps.Clone(intact)
		s.dir[name] = data[:len(data)/2]
		s.wantCurrent(s.add())
	}
}

func TestRepositoryRejectsAnotherCluster(t *testing.T) {
	s := newShard(t, "plain")
	s.add()
	s.header.Cluster[15] = 1 // a single-node server may become a cluster
	s.add()
	s.header.Cluster[15] = 2
	if _, err := Add(s.dir, s.options(), s.fetch); err == nil || len(s.verify()) != 2 {
		t.Errorf("got %v and points %v", err, s.verify())
	}
}

func TestRepositoryDeduplicatesFullBackupsFromOlderNodes(t *testing.T) {
	s := newShard(t, "plain")
	s.send("plain", 500)
	var added [2]int64
	for i := range added {
		s.receive("plain", 5, true)
		p, err := Add(s.dir, s.options(), func(*backup.Base) (io.ReadCloser, error) {
			s.header.ID = strings.Repeat("ab"[i:i+1], 32)
			return io.NopCloser(strings.NewReader(s.write(nil))), nil
		})
		must(t, err)
		s.wantCurrent(p)
		added[i] = p.Added
	}
	if added[1] > added[0]/20 {
		t.Errorf("added %v bytes", added)
	}
}

func TestPruneKeepsRecentHourlyAndPinnedPoints(t *testing.T) {
	s := newShard(t, "plain")
	var names []string
	for range 12 {
		s.receive("plain", 1, true)
		s.send("plain", 1)
		names = append(names, s.add().Name)
		s.now += 20 * 60_000
	}
	s.dir["good.point"], s.dir["other.pack"] = s.dir[names[0]], []byte("x")
	_, err := Prune(s.dir, Retention{Last: 2, Hourly: 3})
	want := []string{"good.point", names[5], names[8], names[10], names[11]}
	if got := s.verify(); err != nil || !slices.Equal(got, want) || s.dir["other.pack"] == nil {
		t.Errorf("got %v, %v; want %v and the foreign file", got, err, want)
	}
}

func TestRetentionIsDueOnceAnHourUntilItIsApplied(t *testing.T) {
	for _, keep := range []Retention{{Last: 1}, {Hourly: 1}, {Last: 30, Hourly: 2}} {
		var points []string
		var due []int
		for minute := range 200 {
			points = append(points, fmt.Sprintf("%08d-20260301T%02d%02d00Z.point", minute, minute/60, minute%60))
			if !keep.IsDue(&Listing{Points: points, storage: Memory{}}) {
				continue
			}
			if due = append(due, minute); minute != 120 { // that attempt fails
				expired := keep.unwanted(points)
				points = slices.DeleteFunc(points, func(name string) bool { return slices.Contains(expired, name) })
			}
		}
		if want := []int{60, 120, 121, 180}; !slices.Equal(due, want) {
			t.Errorf("%+v is due in the minutes %v, want %v", keep, due, want)
		}
	}
}

func TestPruneSparesTheNewestPointOfAFormerServer(t *testing.T) {
	for name, former := range map[string]cluster.ID{"created by this release": {1}, "upgraded": {}} {
		s := newShard(t, "plain")
		s.header.Cluster = former
		s.add()
		last := s.add().Name
		s.header.Cluster = cluster.ID{2}
		s.add()
		want := []string{last, s.add().Name}

		_, err := Prune(s.dir, Retention{Last: 1})
		if got := s.verify(); err != nil || !slices.Equal(got, want) {
			t.Errorf("%s: got %v, %v; want %v", name, got, err, want)
		}
	}
}

func TestPruneAbortsOnUnreadableRestorePoint(t *testing.T) {
	s := newShard(t, "plain")
	s.add()
	s.dir[s.add().Name][30] ^= 1
	before := len(s.dir)
	if _, err := Prune(s.dir, Retention{Last: 1}); err == nil || len(s.dir) != before {
		t.Errorf("%d of %d files remain: %v", len(s.dir), before, err)
	}
}

func TestAddCountsUnchangedTopics(t *testing.T) {
	s := newShard(t)
	for i, name := range []string{"a", "b"} {
		s.do(&wire.CreateTopicRequest{Name: name})
		if got := s.add().Topics; got != i+1 {
			t.Errorf("counted %d topics, want %d", got, i+1)
		}
	}
}

func TestDeduplicationIDsAreBackedUpPerTopic(t *testing.T) {
	s := newShard(t)
	for _, name := range []string{"a.fifo", "b.fifo"} {
		s.do(&wire.CreateTopicRequest{Name: name, Attributes: wire.Pairs{{Name: wire.AttrFIFOTopic, Value: "true"}}})
		cmd := &queue.RememberCommand{QueueName: wire.Topic(name).Key()}
		must(t, cmd.Add(&queue.BackupSend{DeduplicationID: "d", Sent: s.now, MessageID: "00000000-0000-4000-8000-000000000001"}))
		s.do(cmd)
		s.wantCurrent(s.add())
	}
}

func TestPruneKeepsRenamedRestorePoint(t *testing.T) {
	for _, name := range []string{"good", ".good", "good.point.bak", "good.pack", "good.jsonl"} {
		s := newShard(t, "plain")
		s.send("plain", 1)
		old := s.add().Name
		s.dir[name], s.dir["notes"], s.dir["empty"] = s.dir[old], []byte("this is not a restore point"), nil
		delete(s.dir, old)
		if _, err := Prune(s.dir, Retention{Last: 1}); err != nil || !slices.Equal(s.verify(), []string{name}) {
			t.Errorf("%s: got the points %v: %v", name, s.verify(), err)
		}
	}
}

// denying is a storage with an unreadable file.
type denying struct {
	Memory
	name string
}

func (d denying) ReadAt(name string, p []byte, offset int64) error {
	if name == d.name {
		return errInjected
	}
	return d.Memory.ReadAt(name, p, offset)
}

func TestUnreadableFileStopsPruningUnlessItIsAFullBackup(t *testing.T) {
	for name, want := range map[string]error{"good": errInjected, "sqsd.jsonl": nil, "sqsd-20260301T090000Z.jsonl.gz": nil} {
		dir := readGolden(t)
		dir[name] = make([]byte, 100)
		if _, err := Prune(denying{dir, name}, Retention{Last: 1}); !errors.Is(err, want) {
			t.Errorf("%s: got %v, want %v", name, err, want)
		}
	}
}

func TestPruneDeletesAnUnreadablePointOnlyIfItIsCorrupt(t *testing.T) {
	s := newShard(t, "plain")
	last := s.add().Name
	s.header.Cluster = cluster.ID{2}
	s.add()
	with := func(file []byte) Memory {
		dir := maps.Clone(s.dir)
		dir[last] = file
		return dir
	}
	newer, err := (&Point{Format: format + 1}).encode()
	must(t, err)

	for name, c := range map[string]struct {
		dir   Storage
		stays bool
	}{
		"I/O error":    {denying{with(s.dir[last]), last}, true},
		"newer format": {with(newer), true},
		"truncated":    {with(s.dir[last][:50]), false},
		"zeroed":       {with(make([]byte, 50)), false},
		"empty":        {with(nil), false},
	} {
		_, err := Prune(c.dir, Retention{Last: 1})
		if files, _ := c.dir.List(); (files[last] > 0) != c.stays || (err != nil) != c.stays {
			t.Errorf("%s: got the files %v: %v", name, files, err)
		}
	}
}

func TestClusterIDCheckFallsBackToOlderRestorePoints(t *testing.T) {
	anonymous := readGolden(t)[goldenPoint]
	for name, change := range map[string]func(dir Memory, older, newest string){
		"the newest is corrupt": func(dir Memory, _, newest string) { dir[newest][30] ^= 1 },
		"the newest has no ID":  func(dir Memory, _, newest string) { dir[newest] = anonymous },
		"only a pinned one is left": func(dir Memory, older, newest string) {
			dir["good"] = dir[older]
			must(t, dir.Delete([]string{older, newest}))
		},
	} {
		s := newShard(t, "plain")
		s.header.Cluster[15] = 1
		change(s.dir, s.add().Name, s.add().Name)
		s.header.Cluster[15] = 2
		if _, err := Add(s.dir, s.options(), s.fetch); err == nil || !strings.Contains(err.Error(), "another cluster") {
			t.Errorf("%s: got %v", name, err)
		}
	}
}

func TestBackupWithoutClusterIDIsRejectedAsUnidentified(t *testing.T) {
	s := newShard(t, "plain")
	s.header.Cluster[15] = 1
	s.add()
	clear(s.header.Cluster[:])
	if _, err := Add(s.dir, s.options(), s.fetch); err == nil || !strings.Contains(err.Error(), "no cluster ID") {
		t.Errorf("got %v", err)
	}
}

// failingWrite is a storage in which one write fails, before or after it takes effect.
type failingWrite struct {
	Memory
	left    int
	applied bool
}

func (f *failingWrite) Write(name string, data []byte) error {
	if f.left--; f.left != -1 {
		return f.Memory.Write(name, data)
	} else if f.applied {
		f.Memory[name] = slices.Clone(data)
	}
	return errInjected
}

func TestFailedBackupLeavesNoUnusedPacks(t *testing.T) {
	s := newShard(t, "plain")
	s.send("plain", 100)
	s.add()
	s.send("plain", 400)
	before := s.dir
	for _, applied := range []bool{false, true} {
		for steps, err := 0, errInjected; errors.Is(err, errInjected); steps++ {
			s.dir = maps.Clone(before)
			_, err = Add(&failingWrite{s.dir, steps, applied}, s.options(), s.fetch)
			s.verify()
			if unused, err := Prune(s.dir, Retention{}); err != nil || unused.Bytes > 0 {
				t.Errorf("failing write %d (applied: %v) left %d bytes: %v", steps, applied, unused.Bytes, err)
			}
		}
	}
}

func TestFullBackupReclaimsSpaceOfInterleavedDeletedMessages(t *testing.T) {
	s := newShard(t, "plain")
	for range 20 {
		for range 3 {
			s.do(&wire.SendMessageRequest{QueueRef: ref("plain"), NewMessage: wire.NewMessage{MessageBody: "small"}})
		}
		s.send("plain", 1)
	}
	first := s.add()
	for i := range 80 {
		s.receive("plain", 1, i%4 == 3)
	}
	p, err := Add(s.dir, Options{Full: true}, s.fetch)
	must(t, err)
	s.wantCurrent(p)
	if done, err := Prune(s.dir, Retention{Last: 1}); err != nil || done.Bytes < first.Added || p.Added > first.Added/2 {
		t.Errorf("freed %d of %d bytes, and added %d: %v", done.Bytes, first.Added, p.Added, err)
	}
}

func TestUnchangedQueueCostsLogarithmicReads(t *testing.T) {
	for _, n := range []uint{1, 30, 1000} {
		s := newShard(t, "plain")
		s.send("plain", int(n))
		s.add()
		s.bodies = 0
		if s.add(); s.bodies > bits.Len(n)+1 {
			t.Errorf("read %d of %d messages", s.bodies, n)
		}
	}
}
