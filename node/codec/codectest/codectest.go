// Package codectest holds the checks that every stored or transmitted format must pass.
package codectest

import (
	"bytes"
	"encoding/hex"
	"errors"
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"sqsd/node/codec"
)

var rewrite = flag.Bool("rewrite", false, "regenerate the golden files")

// Decoder decodes data as a binary that knows formats up to newest, and encodes the result again.
type Decoder func(data []byte, newest codec.Format) ([]byte, error)

// Example is one encoded key, record or frame.
type Example struct {
	Name   string // base name of the golden file, testdata/golden/Name.hex
	Data   []byte
	Decode Decoder // nil if the example is only compared with its golden file
}

// Record returns the example of a record that starts with its format. empty returns a record to decode into.
func Record(name string, r codec.Record, empty func() codec.Record) Example {
	return Example{name, codec.Append(nil, r), func(data []byte, newest codec.Format) ([]byte, error) {
		r := empty()
		if err := codec.ReadVersioned(name, data, r, newest); err != nil {
			return nil, err
		}
		return codec.Append(nil, r), nil
	}}
}

// Check verifies that each example matches its golden file, survives a round trip, and is rejected with a newer or invalid format.
func Check(t *testing.T, examples []Example) {
	for _, e := range examples {
		t.Run(e.Name, func(t *testing.T) {
			e.checkGolden(t)
			if e.Decode == nil {
				return
			}
			if got, err := e.Decode(e.Data, codec.NextFormat-1); err != nil || !bytes.Equal(got, e.Data) {
				t.Errorf("%x became %x, %v", e.Data, got, err)
			}
			e.checkOtherFormats(t)
		})
	}
}

func (e Example) checkGolden(t *testing.T) {
	path := filepath.Join("testdata", "golden", e.Name+".hex")
	got := hex.EncodeToString(e.Data)
	if *rewrite {
		if err := os.WriteFile(path, []byte(got+"\n"), 0o644); err != nil {
			t.Fatal(err)
		}
	}

	want, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	if got != strings.TrimSpace(string(want)) {
		t.Errorf("the format changed: %s, was %s", got, want)
	}
}

func (e Example) checkOtherFormats(t *testing.T) {
	data := bytes.Clone(e.Data)
	for newest := codec.Format1; newest <= codec.NextFormat; newest++ {
		data[0] = byte(newest) + 1
		_, err := e.Decode(data, newest)
		want := fmt.Sprintf("format %d, and this binary knows formats up to %d", newest+1, newest)
		if !errors.Is(err, codec.ErrNewerFormat) || !strings.Contains(err.Error(), want) {
			t.Errorf("format %d: got error %v, want %q", data[0], err, want)
		}

		data[0] = 0
		if _, err := e.Decode(data, newest); err == nil || errors.Is(err, codec.ErrNewerFormat) {
			t.Errorf("format 0: got error %v", err)
		}
	}
}

// Fuzz feeds arbitrary bytes to the decoders of the examples. A decoder must not panic, and must accept its own output.
func Fuzz(f *testing.F, examples []Example) {
	for _, e := range examples {
		f.Add(e.Data)
	}

	f.Fuzz(func(t *testing.T, data []byte) {
		for _, e := range examples {
			if e.Decode == nil {
				continue
			}
			again, err := e.Decode(data, codec.NextFormat-1)
			if err != nil {
				continue
			}
			if _, err := e.Decode(again, codec.NextFormat-1); err != nil {
				t.Errorf("%s: %x was accepted, but its re-encoding was not: %v", e.Name, data, err)
			}
		}
	})
}
