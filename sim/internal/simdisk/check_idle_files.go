package simdisk

import (
	"errors"
	"strings"

	"sqsd/model"
	"sqsd/node/disk"
	"sqsd/node/disk/steplog"
	"sqsd/sim/internal/engine"
)

// spareSegments exceeds the number of spare, dead and sparse files that the segment log may keep.
const spareSegments = 20

// CheckAtRest checks the files of an idle node.
func (d *Disk) CheckAtRest() {
	d.checkLog()
	if d.State.bodies != nil {
		d.State.bodies.checkAtRest()
	}
}

// checkLog checks that the segment log returns what was written to it, knows the size of its files, and has reclaimed its garbage.
func (d *Disk) checkLog() {
	s := d.Log.segments
	want := d.Log.Durable()
	s.must(s.log.Step()) // the last commit may have retired segments, and woken the reclaimer
	if !holds(s.log, want) {
		engine.Violate(model.Durable, "", "the %s does not return its synced writes", d.Log.name)
	}

	var bytes, files int
	for name, n := range s.files.names { // order: sums commute
		if strings.HasSuffix(name, ".seg") {
			bytes += len(n.data)
			files++
		}
	}
	live := batchOf(want).Size() + 8*want.Tree.Len()
	if most := 2*live/s.segmentBytes + spareSegments; files > most || uint64(bytes) != s.log.Size() {
		engine.Violate(model.GracefulOverload, "", "the %s has %d bytes in %d segments, want the %d that it reports in at most %d",
			d.Log.name, bytes, files, s.log.Size(), most)
	}

	s.tryRelocation()
}

// tryRelocation writes to a copy of the log while its reclaimer reads, as the replicas do in production. Smaller segments make the
// reclaimer relocate values.
func (s *segments) tryRelocation() {
	r := engine.NewNumberedRandom(s.volume.disk.env.Seed, "relocation", int(s.volume.disk.machine))
	files := s.files.clone()
	want := s.volume.Durable().Clone()
	log, err := steplog.Open(files, s.segmentBytes/4, r)
	s.must(err)

	files.onRead = func() {
		var b disk.Batch
		for _, record := range want.Tree.Items() {
			switch r.IntN(4) { // a quarter of the records is deleted, and a quarter overwritten
			case 0:
				b.Delete(record.Key)
			case 1:
				b.Set(record.Key, []byte("newer"))
			}
		}
		files.onRead = nil
		s.must(errors.Join(log.Apply(&b), want.Write(&b)))
	}

	s.must(log.Step())
	files.onRead = nil
	if !holds(log, want) {
		engine.Violate(model.Durable, "", "the %s loses writes that arrive while it relocates values", s.volume.name)
	}
}
