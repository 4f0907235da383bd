package queue

import (
	"bytes"
	"strings"
	"testing"

	"sqsd/node/codec"
)

// FuzzDecodeCommand checks that decoding never panics, and that every decodable input re-encodes to the same bytes.
func FuzzDecodeCommand(f *testing.F) {
	for _, cmd := range goldenCommands() {
		f.Add(AppendCommand(nil, cmd))
	}
	f.Fuzz(func(t *testing.T, data []byte) {
		cmd, err := DecodeCommand(data)
		if err != nil {
			return
		}
		if again := AppendCommand(nil, cmd); !bytes.Equal(again, data) {
			t.Errorf("%x decodes to %+v, which encodes to %x", data, cmd, again)
		}
	})
}

func encodeResult(r Result) []byte { return codec.Append(nil, &r) }

func decodeResult(data []byte) (r Result, err error) {
	err = codec.Read(data, &r)
	return r, err
}

// FuzzDecodeResult is like FuzzDecodeCommand.
func FuzzDecodeResult(f *testing.F) {
	for _, result := range goldenResults() {
		f.Add(encodeResult(result))
	}
	f.Fuzz(func(t *testing.T, data []byte) {
		result, err := decodeResult(data)
		if err != nil {
			return
		}
		if again := encodeResult(result); !bytes.Equal(again, data) {
			t.Errorf("%x decodes to %+v, which encodes to %x", data, result, again)
		}
	})
}

// FuzzRecords is like FuzzDecodeCommand for stored records and stamps. It decodes each input as every record type.
func FuzzRecords(f *testing.F) {
	for _, r := range goldenRecords() {
		f.Add(codec.Append(nil, r))
	}
	f.Fuzz(func(t *testing.T, data []byte) {
		for _, r := range goldenRecords() {
			back := blank(r)
			if err := codec.Read(data, back); err != nil {
				continue
			}
			if again := codec.Append(nil, back); !bytes.Equal(again, data) {
				t.Errorf("%x decodes to %T %+v, which encodes to %x", data, back, back, again)
			}
		}
	})
}

// FuzzHandle checks that parseHandle accepts only the canonical encoding of a handle.
func FuzzHandle(f *testing.F) {
	good := handle{nonce: 2, ordinal: 3, token: 4}.String()
	f.Add(good)
	f.Add(handle{nonce: 2, ordinal: 3, token: 4, size: 5}.String())
	f.Add(good[:len(good)-1])
	f.Add(strings.ToLower(good))
	f.Fuzz(func(t *testing.T, text string) {
		if h, ok := parseHandle(text); ok && h.String() != text {
			t.Errorf("%q is read as %q", text, h)
		}
	})
}

func TestDecodeRejectsMalformedCommands(t *testing.T) {
	for _, cmd := range goldenCommands() {
		data := AppendCommand(nil, cmd)
		for n := range data {
			if got, err := DecodeCommand(data[:n]); err == nil {
				t.Errorf("%s truncated to %d of %d bytes decodes to %+v", cmd.Action(), n, len(data), got)
			}
		}
		if _, err := DecodeCommand(append(data, 0)); err == nil {
			t.Errorf("%s with a trailing byte was accepted", cmd.Action())
		}
	}
	if _, err := DecodeCommand([]byte{255}); err == nil {
		t.Error("an unknown command was accepted")
	}
}

func TestHandleDetectsCorruption(t *testing.T) {
	good := handle{nonce: 2, ordinal: 3, token: 4}.String()
	for i := range good {
		for _, c := range []byte("A_-9z\n=+") {
			text := good[:i] + string(c) + good[i+1:]
			if _, ok := parseHandle(text); ok && text != good {
				t.Errorf("%q is accepted", text)
			}
		}
	}
}
