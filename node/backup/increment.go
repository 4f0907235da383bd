package backup

import (
	"crypto/sha256"
	"encoding/base64"
	"fmt"
	"io"
	"slices"

	"github.com/go-json-experiment/json"

	"sqsd/node/backup/internal/delta"
	"sqsd/node/queue"
	"sqsd/wire"
)

// Base describes what a repository holds, so that an incremental backup can omit it.
type Base = delta.Base

// ReadBase decodes a base from JSON.
func ReadBase(in io.Reader) (*Base, error) {
	var b Base
	if err := json.UnmarshalRead(in, &b); err != nil {
		return nil, fmt.Errorf("invalid base for an incremental backup: %w", err)
	}
	if b.Format != delta.Format {
		return nil, fmt.Errorf("the incremental backup has format %d, but this node writes %d: use the node's version of sqsd", b.Format,
			delta.Format)
	}
	return &b, nil
}

func (w *writer) delta(l delta.Line) {
	if w.err == nil {
		w.fail(json.MarshalWrite(&w.out, &l))
		w.fail(w.out.WriteByte('\n'))
	}
}

// series writes an inventory of m, unless it is nil.
func (w *writer) series(m *queue.Machine, name string, v *queue.Inventory) {
	if v == nil {
		return
	}
	if err := w.increment(name, v); m.Err() == nil { // otherwise that is the cause
		w.fail(err)
	}
}

// increment writes the messages of a queue as a series. It reads only those that the base lacks, and about log2(n)+1 anchors.
func (w *writer) increment(name string, v *queue.Inventory) error {
	want := v.Len()
	before := w.end.Messages
	live := w.list(v)
	known := w.base.Series[name]
	reused, added := live.Split(known.Ordinals, w.trustedBelow(v, known.Anchors))
	w.delta(delta.Line{Series: &delta.Series{Name: name, Known: delta.Known{Ordinals: live, Anchors: w.anchors(v, live)}, Reused: reused}})
	w.end.Messages += int(reused.Len())

	for first, end := range added.Runs() {
		if w.err == nil {
			v.Read(first, end, w.message)
		}
	}

	if got := w.end.Messages - before; got != want || live.Len() != uint64(want) {
		return fmt.Errorf("queue %s counts %d messages, but indexes %d and stores %d: run sqsd doctor", name, want, live.Len(), got)
	}
	return nil
}

// historiesPerLine is the usual length of a receives record. Ordinals determine where records end, so that most of them recur in the next
// backup, and the repository stores them once.
const historiesPerLine = 509

// list writes the receive histories of a queue, and returns its ordinals.
func (w *writer) list(v *queue.Inventory) delta.Set {
	live := delta.Bitmap{}
	var histories []delta.History
	flush := func() {
		if len(histories) > 0 {
			w.delta(delta.Line{Receives: delta.EncodeReceives(histories)})
		}
		histories = histories[:0]
	}

	v.List(live.Add, func(ordinal uint64, first wire.Time, receives uint32) {
		live.Add(ordinal, ordinal+1)
		if first == 0 && receives == 0 {
			return
		}
		histories = append(histories, delta.History{Ordinal: ordinal, First: first, Count: receives})
		if ordinal%historiesPerLine == 0 || len(histories) == 4*historiesPerLine {
			flush()
		}
	})
	flush()

	return live.Set()
}

// trustedBelow returns the ordinal below which the queue and the base mean the same messages.
func (w *writer) trustedBelow(v *queue.Inventory, anchors []delta.Anchor) uint64 {
	for _, a := range slices.Backward(anchors) {
		if now := v.Fingerprint(a.Ordinal); now != nil && w.fingerprint(now) == a.Fingerprint {
			return a.Ordinal + 1
		}
	}
	return 0
}

// anchors chooses the anchors for the next backup, at exponentially growing distances from the newest message. That backup writes the
// messages above the highest surviving anchor again.
func (w *writer) anchors(v *queue.Inventory, live delta.Set) (all []delta.Anchor) {
	left := live.Len()
	var distances []uint64
	for d := uint64(1); d <= left; d = 2*d + uint64(len(distances))%3 { // irregular, because groups often alternate
		distances = append(distances, d)
	}

	for first, end := range live.Runs() {
		left -= end - first
		for ; len(distances) > 0 && distances[len(distances)-1] > left; distances = distances[:len(distances)-1] {
			ordinal := end - (distances[len(distances)-1] - left)
			if sum := v.Fingerprint(ordinal); sum != nil {
				all = append(all, delta.Anchor{Ordinal: ordinal, Fingerprint: w.fingerprint(sum)})
			}
		}
	}
	return all
}

func (w *writer) fingerprint(content []byte) string {
	sum := sha256.Sum256(append(content, w.base.Repair...))
	return base64.RawURLEncoding.EncodeToString(sum[:12])
}

// sendBlock writes deduplication IDs. In an increment they are a series that is named after its content, and so needs no anchors.
func (w *writer) sendBlock(b *queue.SendBlock) (more bool) {
	if w.base == nil {
		return b.Read(w.send)
	}

	var all delta.Builder
	all.Add(0, uint64(b.Len()))
	s := &delta.Series{Name: "sends/" + w.fingerprint(b.Fingerprint()), Known: delta.Known{Ordinals: all.Set()}}
	if slices.Equal(w.base.Series[s.Name].Ordinals, s.Ordinals) {
		s.Reused = s.Ordinals
	}

	w.delta(delta.Line{Series: s})
	return w.err == nil && (s.Reused != nil || b.Read(w.send))
}
