package httpapi

import (
	"bytes"
	"crypto/rand"
	"encoding/base64"
	"fmt"
	"io"
	"iter"
	"slices"
	"strconv"
	"sync"
	"unicode/utf8"

	"sqsd/wire"
	"sqsd/wire/internal/escape"
)

// A response with large messages is never encoded as a whole. The protocol's encoder gets a copy in which placeholders replace the long
// values, and those are escaped step by step while the response is written. Each protocol thus needs only one encoder.

const (
	// minStreamed is the size of the messages from which a response is streamed.
	minStreamed = 32 << 10
	// maxInline is the length of the longest value that gets no placeholder.
	maxInline = 256
	// pieceBytes is the size at which a piece is written.
	pieceBytes = 64 << 10
	// stepBytes is how much of a value is encoded at once. It is a multiple of 3, so that base64 pads only the last step.
	stepBytes = 3 << 10

	// A placeholder is a random marker, which no message can contain, and an index. It needs no escaping and is valid base64.
	markerLength, indexLength = 24, 8
)

type pieceBuffer [pieceBytes + escape.Longest*stepBytes + escape.Slack]byte

var pieceBuffers = sync.Pool{New: func() any { return new(pieceBuffer) }}

// segment is a part of a response. It has either text or binary data.
type segment struct {
	text     string
	binary   []byte
	verbatim bool // the text needs no escaping
}

// stream is a response that is encoded while it is written.
type stream struct {
	protocol codec
	segments []segment
	length   int // of the encoded response
	memory   int // that the segments and the piece buffer occupy
}

// messageBytes returns the size of the values in a response's messages.
func messageBytes(resp wire.Response) (n int) {
	if received, ok := resp.(*wire.ReceiveMessageResponse); ok {
		for i := range received.Messages {
			m := &received.Messages[i]
			n += len(m.Body)
			for _, a := range m.MessageAttributes {
				n += len(a.StringValue) + len(a.BinaryValue)
			}
		}
	}
	return n
}

// newStream prepares the response to a receive and computes its length.
func newStream(protocol codec, name string, messages []wire.Message, requestID string) (*stream, error) {
	marker := rand.Text()[:markerLength]
	messages, values := withPlaceholders(messages, marker)
	outline, err := protocol.appendResponse(nil, name, &wire.ReceiveMessageResponse{Messages: messages}, requestID)
	if err != nil {
		return nil, err
	}

	scratch := pieceBuffers.Get().(*pieceBuffer)
	defer pieceBuffers.Put(scratch)
	s := &stream{protocol: protocol, memory: len(scratch)}

	for {
		before, after, found := bytes.Cut(outline, []byte(marker))
		s.add(segment{text: string(before), verbatim: true}, nil)
		if !found {
			return s, nil
		}

		index, _ := strconv.Atoi(string(after[:indexLength])) // cannot fail
		s.add(values[index], scratch[:0])
		outline = after[indexLength:]
	}
}

// withPlaceholders returns a copy of the messages without their long values, and those values.
func withPlaceholders(messages []wire.Message, marker string) (_ []wire.Message, values []segment) {
	placeholder := func(value segment) string {
		values = append(values, value)
		return fmt.Sprintf("%s%0*d", marker, indexLength, len(values)-1)
	}

	messages = slices.Clone(messages)
	for i := range messages {
		m := &messages[i]
		if len(m.Body) > maxInline {
			m.Body = placeholder(segment{text: m.Body})
		}

		m.MessageAttributes = slices.Clone(m.MessageAttributes)
		for j := range m.MessageAttributes {
			a := &m.MessageAttributes[j]
			if len(a.StringValue) > maxInline {
				a.StringValue = placeholder(segment{text: a.StringValue})
			}
			if len(a.BinaryValue) > maxInline {
				a.BinaryValue, _ = base64.StdEncoding.DecodeString(placeholder(segment{binary: a.BinaryValue})) // cannot fail
			}
		}
	}

	return messages, values
}

// add measures a segment and appends it. Text that turns out to need no escaping is not scanned again.
func (s *stream) add(g segment, scratch []byte) {
	s.memory += len(g.text) + len(g.binary)
	s.length += len(g.text) + base64.StdEncoding.EncodedLen(len(g.binary))

	if !g.verbatim {
		g.verbatim = true
		for step := range textSteps(g.text) {
			escaped := s.protocol.appendText(scratch, step)
			s.length += len(escaped) - len(step)
			g.verbatim = g.verbatim && string(escaped) == step
		}
	}

	s.segments = append(s.segments, g)
}

// textSteps splits text between characters, into parts of at most stepBytes.
func textSteps(text string) iter.Seq[string] {
	return func(yield func(string) bool) {
		for len(text) > stepBytes {
			end := stepBytes
			for i := stepBytes; i > stepBytes-utf8.UTFMax; i-- {
				if utf8.RuneStart(text[i]) {
					end = i
					break
				}
			}

			if !yield(text[:end]) {
				return
			}
			text = text[end:]
		}
		yield(text)
	}
}

// writeTo writes the response in pieces. It reports progress in proportion to s.memory, the size that flow control knows.
func (s *stream) writeTo(w io.Writer, flow Flow) error {
	for piece := range s.pieces {
		if _, err := w.Write(piece); err != nil {
			return err
		}
		flow.Progress(int(int64(len(piece)) * int64(s.memory) / int64(s.length)))
	}
	return nil
}

// pieces yields the encoded response. Each piece overwrites the previous one.
func (s *stream) pieces(yield func([]byte) bool) {
	buffer := pieceBuffers.Get().(*pieceBuffer)
	defer pieceBuffers.Put(buffer)
	piece := buffer[:0]

	freeSpace := func() bool {
		if len(piece) < pieceBytes {
			return true
		}
		full := piece
		piece = piece[:0]
		return yield(full)
	}

	for _, g := range s.segments {
		for step := range slices.Chunk(g.binary, stepBytes) {
			if !freeSpace() {
				return
			}
			piece = base64.StdEncoding.AppendEncode(piece, step)
		}

		for step := range textSteps(g.text) {
			switch {
			case !freeSpace():
				return
			case g.verbatim:
				piece = append(piece, step...)
			default:
				piece = s.protocol.appendText(piece, step)
			}
		}
	}

	yield(piece)
}
