package codec

import (
	"bytes"
	"errors"
	"reflect"
	"testing"
)

// sample has one field of each basic kind.
type sample struct {
	Flag   bool
	Count  uint64
	Offset int64
	Names  []string
}

func (s *sample) Code(c *Coder) {
	c.Format(byte(Format1))
	c.Bool(&s.Flag)
	c.Uint(&s.Count)
	c.Int(&s.Offset)
	Strings(c, &s.Names, 3)
}

var sampleBytes = []byte{1, 1, 0xac, 0x02, 3, 2, 1, 'a', 0}

func TestRecordRoundTrip(t *testing.T) {
	want := sample{true, 300, -2, []string{"a", ""}}
	if got := Append(nil, &want); !bytes.Equal(got, sampleBytes) {
		t.Errorf("encoded as %x, want %x", got, sampleBytes)
	}
	var got sample
	if err := Read(sampleBytes, &got); err != nil || !reflect.DeepEqual(got, want) {
		t.Errorf("decoded as %+v, %v; want %+v", got, err, want)
	}
}

func TestMalformedInputIsRejected(t *testing.T) {
	for n := range sampleBytes {
		if err := Read(sampleBytes[:n], &sample{}); err == nil {
			t.Errorf("a prefix of %d bytes was accepted", n)
		}
	}
	for name, c := range map[string]struct {
		data []byte
		want error
	}{
		"trailing byte":      {[]byte{1, 0, 0, 0, 0, 0}, ErrTrailer},
		"invalid bool":       {[]byte{1, 2, 0, 0, 0}, ErrNumber},
		"non-minimal varint": {[]byte{1, 0, 0x80, 0, 0, 0}, ErrNumber},
		"newer format":       {[]byte{2, 0, 0, 0, 0}, ErrNewerFormat},
	} {
		if err := ReadVersioned("sample", c.data, &sample{}, Format1); !errors.Is(err, c.want) {
			t.Errorf("%s: got %v, want %v", name, err, c.want)
		}
	}
}

func FuzzEncodingsAreCanonical(f *testing.F) {
	f.Add(sampleBytes)
	f.Fuzz(func(t *testing.T, data []byte) {
		var s sample
		if Read(data, &s) == nil && !bytes.Equal(Append(nil, &s), data) {
			t.Errorf("%x was accepted, but encodes as %x", data, Append(nil, &s))
		}
	})
}
