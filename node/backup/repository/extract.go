package repository

import (
	"bufio"
	"bytes"
	"cmp"
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"io"
	"maps"
	"slices"

	"github.com/go-json-experiment/json"

	"sqsd/node/backup/internal/delta"
	"sqsd/node/queue"
	"sqsd/wire"
)

// Extract writes the file that a full backup would have produced at the point's barrier. After an error, the file lacks its end record.
func (p *Point) Extract(s Storage, out io.Writer) error {
	sum := sha256.New()
	x := &extractor{storage: s, out: bufio.NewWriterSize(io.MultiWriter(out, sum), 64<<10)}
	if err := cmp.Or(x.encode(&frame{Header: &p.Header}), p.walk(s, x.series, x.other), x.out.Flush()); err != nil {
		return err
	}

	end := p.Summary
	end.SHA256 = hex.EncodeToString(sum.Sum(nil))
	return cmp.Or(x.encode(&frame{End: &end}), x.out.Flush())
}

type extractor struct {
	storage   Storage
	out       *bufio.Writer
	now       wire.Time
	histories []delta.History // of the records of the series that are still to come
}

func (x *extractor) encode(record any) error {
	return cmp.Or(json.MarshalWrite(x.out, record, json.Deterministic(true)), x.out.WriteByte('\n'))
}

func (x *extractor) other(line []byte) (err error) {
	l := delta.Line{Time: &x.now}
	if kind := kindOf(line); kind != "time" && kind != "receives" {
		_, err = x.out.Write(line)
	} else if err = json.Unmarshal(line, &l); err == nil {
		x.histories, err = l.Receives.AppendTo(x.histories)
	}
	return err
}

func (x *extractor) series(s *storedSeries) error {
	slices.SortFunc(x.histories, func(a, b delta.History) int { return cmp.Compare(a.Ordinal, b.Ordinal) })
	for _, e := range s.Extents {
		if err := e.each(x.storage, x.record); err != nil {
			return err
		}
	}

	if len(x.histories) > 0 {
		return fmt.Errorf("queue %s has a receive count for message %d, which it lacks", s.Name, x.histories[0].Ordinal)
	}
	return nil
}

// record brings a message up to date. Most records need no decoding.
func (x *extractor) record(ordinal uint64, line []byte) error {
	var h delta.History
	if len(x.histories) > 0 && x.histories[0].Ordinal == ordinal {
		h, x.histories = x.histories[0], x.histories[1:]
	} else if !bytes.Contains(line, []byte(`,"due":`)) {
		_, err := x.out.Write(line)
		return err
	}

	var l struct {
		Message queue.BackupMessage `json:"message"`
	}
	if err := json.Unmarshal(line, &l, json.RejectUnknownMembers(true)); err != nil {
		return err
	}

	m := &l.Message
	m.FirstReceived = h.First
	m.Receives = h.Count
	if m.Due <= x.now && !m.IsScheduled() {
		m.Due = 0
	}
	return x.encode(&l)
}

// Verifier checks points. It reads the records that they share once.
type Verifier struct {
	Storage Storage
	intact  map[chunk]bool
}

// Verify checks that everything that a point refers to exists and has its checksum.
func (v *Verifier) Verify(p *Point) error { return v.verify(p, func(string) bool { return true }) }

// VerifyPresent is like Verify, but trusts the packs that a listing shows with the right size. If it shows all, nothing is read. Reading
// decides for the others, because the point may not need what a pack has lost.
func (v *Verifier) VerifyPresent(p *Point, l *Listing) error {
	inDoubt := func(pack string) bool { return l.sizes[pack] != p.Packs[pack] }
	if !slices.ContainsFunc(slices.Sorted(maps.Keys(p.Packs)), inDoubt) {
		return nil
	}
	return v.verify(p, inDoubt)
}

func (v *Verifier) verify(p *Point, inDoubt func(pack string) bool) error {
	if v.intact == nil {
		v.intact = map[chunk]bool{}
	}

	return p.walk(v.Storage, func(s *storedSeries) error {
		for _, e := range s.Extents {
			if inDoubt(e.Chunk.Pack) && !v.intact[e.Chunk] {
				if err := e.each(v.Storage, func(uint64, []byte) error { return nil }); err != nil {
					return err
				}
				v.intact[e.Chunk] = true
			}
		}
		return nil
	}, ignoreLine)
}
