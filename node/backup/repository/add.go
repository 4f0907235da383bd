package repository

import (
	"bufio"
	"cmp"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"hash"
	"hash/crc32"
	"io"
	"slices"
	"strconv"

	"github.com/go-json-experiment/json"

	"sqsd/node/backup"
	"sqsd/node/backup/internal/delta"
	"sqsd/node/topology/cluster"
)

// Options controls [Add].
type Options struct {
	Full bool // reuse nothing
	// PackBytes is the size at which a pack is complete; the default is 8 MiB. The sizes of chunks follow from it.
	PackBytes int
	// Warn is told why the previous point cannot be used. The backup is then a full one.
	Warn func(error)
}

// Add stores a backup. fetch requests the increment over a base from the cluster.
func Add(s Storage, o Options, fetch func(*backup.Base) (io.ReadCloser, error)) (_ *Point, err error) {
	l, err := List(s)
	if err != nil {
		return nil, err
	}

	p := &Point{Format: format, Packs: map[string]int64{}}
	w := &writer{packer: packer{storage: s, point: p, limit: cmp.Or(o.PackBytes, 8<<20)}, sizes: l.sizes, sum: sha256.New()}
	w.owner = l.owner()
	defer func() {
		if err != nil {
			l.discard(p)
		}
	}()

	// The new point is numbered after the newest one, which is also its parent unless the backup is a full one.
	number := 0
	if n := len(l.Points); n > 0 {
		number, _ = strconv.Atoi(l.Points[n-1][:8]) // pointName has matched
		last, err := l.Point(l.Points[n-1])
		if err == nil && !o.Full {
			w.parent, err = l.loadParent(last, int64(w.limit))
		}
		if err != nil {
			o.Warn(err)
		}
	}

	in, err := fetch(w.parent.base())
	if err != nil {
		return nil, err
	}
	defer in.Close()
	w.in = bufio.NewReaderSize(in, 64<<10)
	if err := w.run(); err != nil {
		return nil, err
	}

	p.Name = fmt.Sprintf("%08d-%s.point", number+1, p.Header.Made.UTC().Format("20060102T150405Z"))
	file, err := p.encode()
	if err != nil {
		return nil, err
	}
	return p, s.Write(p.Name, file)
}

// owner returns the cluster of the newest readable point that names one. Pinned points count as the oldest.
func (l *Listing) owner() cluster.ID {
	for _, name := range slices.Backward(slices.Concat(l.Pinned, l.Points)) {
		if p, err := l.Point(name); err == nil && p.Header.Cluster.IsCluster() {
			return p.Header.Cluster
		}
	}
	return cluster.ID{}
}

// discard deletes the packs that a failed backup has added since the listing. Unlike [Prune], it works beside readers and unreadable
// points.
func (l *Listing) discard(p *Point) {
	now, err := List(l.storage)
	if err != nil || slices.Contains(now.Points, p.Name) { // a write can take effect and still fail
		return
	}
	own := slices.DeleteFunc(now.matching(packName), func(name string) bool { return p.Packs[name] == 0 || l.sizes[name] > 0 })
	_ = l.storage.Delete(own) // Prune deletes what remains
}

// writer turns an increment into packs.
type writer struct {
	packer
	parent parent
	owner  cluster.ID       // of the repository
	sizes  map[string]int64 // of the existing packs
	in     *bufio.Reader
	sum    hash.Hash // of the lines before the current one
	line   []byte
	index  []byte // its next chunk
}

// next reads a line.
func (w *writer) next() error {
	w.sum.Write(w.line)
	for w.line = w.line[:0]; w.err == nil; {
		part, err := w.in.ReadSlice('\n')
		w.line = append(w.line, part...)
		if err == nil {
			break
		} else if !errors.Is(err, bufio.ErrBufferFull) || len(w.line) > maxChunk/2 {
			return fmt.Errorf("the backup is incomplete: %w", err)
		}
	}
	return w.err
}

// frame is the first or the last line of a backup.
type frame struct {
	Header *backup.Header  `json:"archive,omitempty"`
	End    *backup.Summary `json:"end,omitempty"`
}

func (w *writer) run() error {
	p := w.point
	if err := w.next(); err != nil {
		return err
	}
	if err := json.Unmarshal(w.line, &frame{Header: &p.Header}); err != nil || !packName.MatchString(w.name()) {
		return errors.New("the response does not begin with a backup header")
	}

	// Two clusters would displace each other's points, and neither could reuse its previous one.
	if w.owner != (cluster.ID{}) && w.owner != p.Header.Cluster {
		if p.Header.Cluster == (cluster.ID{}) { // a recovery can return the owner itself to a format whose backups have no ID
			return fmt.Errorf("this backup has no cluster ID, so it may be from another cluster than the directory's (%v): "+
				"if it is the same, finish its format upgrade; otherwise give each cluster its own directory", w.owner)
		}
		return fmt.Errorf("the directory has the backups of another cluster (%v): give each cluster its own", w.owner)
	}

	for {
		if err := w.next(); err != nil {
			return err
		}
		kind := kindOf(w.line)
		if kind == "topic" {
			p.Topics++
		}

		switch kind {
		case "series":
			if err := w.series(); err != nil {
				return err
			}
		case "end":
			if err := json.Unmarshal(w.line, &frame{End: &p.Summary}); err != nil || p.Summary.SHA256 != hex.EncodeToString(w.sum.Sum(nil)) {
				return errors.New("the backup was corrupted in transit: try again")
			}
			w.flushIndex()
			w.flush()
			return w.err
		default:
			w.addToIndex(w.line)
		}
	}
}

// addToIndex appends a line to the index. The content decides where chunks end, so the unchanged parts of an index recur, and are stored
// once. That covers queue definitions, receive counts, and the messages of a node that is too old to write increments.
func (w *writer) addToIndex(line []byte) {
	usual := w.limit / 128
	w.index = append(w.index, line...)
	if int(crc32.ChecksumIEEE(line)%uint32(usual)) < len(line) || len(w.index) > 8*usual {
		w.flushIndex()
	}
}

func (w *writer) flushIndex() {
	if len(w.index) == 0 {
		return
	}

	c, ok := w.parent.index[checksumOf(w.index)]
	if ok {
		w.reuse(c)
	} else {
		c = w.add(w.index)
	}

	w.point.Index = append(w.point.Index, c)
	w.index = w.index[:0]
}

func (w *writer) reuse(c chunk) { w.point.Packs[c.Pack] = w.sizes[c.Pack] }

// series stores the series that begins with the current line.
func (w *writer) series() error {
	var s delta.Series
	if err := json.Unmarshal(w.line, &delta.Line{Series: &s}); err != nil {
		return err
	}

	e := extents{writer: w}
	reused := s.Reused.Cursor()
	if old := w.parent.series[s.Name]; old != nil {
		e.later = old.Extents
	}

	for at, end := range s.Ordinals.Runs() {
		for at < end {
			var err error
			if has, until := reused.Seek(at); has {
				at, err = e.keep(at, min(until, end))
			} else {
				err = e.store(at)
				at++
			}
			if err != nil {
				return fmt.Errorf("%s: %w", s.Name, err)
			}
		}
	}

	e.close()
	line, err := json.Marshal(&storedSeries{s.Name, s.Anchors, e.done})
	w.addToIndex(append(line, '\n'))
	return err
}

// extents builds the extents of a series, in ordinal order. The open extent has new lines, or else is a part of old.
type extents struct {
	*writer
	done  []extent
	live  delta.Builder // of the open extent
	lines []byte

	old   extent       // of the parent
	inOld delta.Cursor // in old.Live
	later []extent     // follow old
}

// store adds the next line of the increment.
func (e *extents) store(ordinal uint64) error {
	if len(e.lines) == 0 || len(e.lines) >= e.limit/8 {
		e.close()
	}
	err := e.next()
	e.lines = append(e.lines, e.line...)
	e.live.Add(ordinal, ordinal+1)
	return err
}

// keep adds records of the parent from first on, and returns how far it got.
func (e *extents) keep(first, end uint64) (uint64, error) {
	has, until := e.inOld.Seek(first)
	if !has || len(e.lines) > 0 {
		e.close()
	}

	for ; !has; has, until = e.inOld.Seek(first) {
		if len(e.later) == 0 {
			return 0, fmt.Errorf("the cluster has omitted record %d, which the previous backup lacks", first)
		}
		e.old = e.later[0]
		e.inOld = e.later[0].Live.Cursor()
		e.later = e.later[1:]
	}

	e.live.Add(first, min(until, end))
	return min(until, end), nil
}

func (e *extents) close() {
	if live := e.live.Set(); len(e.lines) > 0 {
		e.done = append(e.done, extent{e.add(e.lines), live, live})
	} else if len(live) > 0 {
		e.reuse(e.old.Chunk)
		e.done = append(e.done, extent{e.old.Chunk, e.old.Holds, live})
	}
	e.live = delta.Builder{}
	e.lines = e.lines[:0]
}
