package repository

import (
	"bytes"
	"fmt"

	"github.com/go-json-experiment/json"

	"sqsd/node/backup/internal/delta"
)

// storedSeries takes the place of a [delta.Series] and its records in an index.
type storedSeries struct {
	Name    string         `json:"stored"`
	Anchors []delta.Anchor `json:"anchors,omitempty"`
	Extents []extent       `json:"extents"`
}

// extent is consecutive records of a series that are in one chunk.
type extent struct {
	Chunk chunk     `json:",inline"`
	Holds delta.Set `json:"holds"` // the ordinals of the chunk's lines
	Live  delta.Set `json:"live"`  // those that belong to the extent
}

// kindOf returns the first key of a line, which is its type.
func kindOf(line []byte) string {
	key, _, _ := bytes.Cut(bytes.TrimPrefix(line, []byte(`{"`)), []byte(`"`))
	return string(key)
}

// walk reads the index of a point.
func (p *Point) walk(s Storage, series func(*storedSeries) error, other func(line []byte) error) error {
	for _, c := range p.Index {
		lines, err := c.read(s)
		if err != nil {
			return err
		}
		for line := range bytes.Lines(lines) {
			var stored storedSeries
			if kindOf(line) != "stored" {
				err = other(line)
			} else if err = json.Unmarshal(line, &stored); err == nil {
				err = series(&stored)
			}
			if err != nil {
				return err
			}
		}
	}
	return nil
}

func ignoreLine([]byte) error { return nil }

// each calls f with the records of the extent.
func (e *extent) each(s Storage, f func(ordinal uint64, line []byte) error) error {
	lines, err := e.Chunk.read(s)
	if err != nil {
		return err
	}

	live := e.Live.Cursor()
	for first, end := range e.Holds.Runs() {
		for ordinal := first; ordinal < end && err == nil; ordinal++ {
			n := bytes.IndexByte(lines, '\n') + 1
			if n == 0 {
				return fmt.Errorf("%s lacks record %d at byte %d", e.Chunk.Pack, ordinal, e.Chunk.Offset)
			}
			if has, _ := live.Seek(ordinal); has {
				err = f(ordinal, lines[:n])
			}
			lines = lines[n:]
		}
	}
	return err
}
