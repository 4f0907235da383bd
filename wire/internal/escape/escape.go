// Package escape escapes the text of JSON and XML responses.
//
// Message bodies are often JSON documents, in which every few bytes is a quote. A loop that tests each byte mispredicts most of those
// branches, so this package replaces every byte from a table, if only by itself.
package escape

import (
	"encoding/binary"
	"fmt"
	"slices"
	"strings"
	"unicode/utf8"
)

const (
	// Longest is the length of the longest replacement of a byte.
	Longest = len("&quot;")
	// Slack is the capacity that Append needs beyond Longest bytes for each byte of text, so as not to allocate.
	Slack = 8
	// step is how much text is escaped at once. It bounds the capacity that is reserved and not used.
	step = 256

	replacement = string(utf8.RuneError)
)

// Syntax is a set of replacements. Invalid UTF-8 always becomes U+FFFD.
type Syntax struct {
	ascii         [utf8.RuneSelf]uint64 // the replacement in little-endian order, and its length in the top byte
	printable     []byte                // the characters from the space upwards that are replaced
	noncharacters bool                  // U+FFFE and U+FFFF are allowed
}

// JSON escapes the content of a string, in the shortest form.
var JSON = newSyntax(true, func(c byte) string { return fmt.Sprintf(`\u%04x`, c) },
	map[byte]string{'"': `\"`, '\\': `\\`, '\b': `\b`, '\f': `\f`, '\n': `\n`, '\r': `\r`, '\t': `\t`})

// XML escapes character data. A carriage return must be escaped, or parsers normalize it to a line feed and the body's digest no longer
// matches. Characters that XML forbids become U+FFFD; they occur only in errors that echo an invalid request.
var XML = newSyntax(false, func(byte) string { return replacement },
	map[byte]string{'&': "&amp;", '<': "&lt;", '>': "&gt;", '"': "&quot;", '\r': "&#xD;", '\n': "\n", '\t': "\t"})

func newSyntax(noncharacters bool, control func(byte) string, special map[byte]string) *Syntax {
	x := &Syntax{noncharacters: noncharacters}
	for c := range byte(utf8.RuneSelf) {
		text, found := special[c]
		switch {
		case !found && c < ' ':
			text = control(c)
		case !found:
			text = string(c)
		case c >= ' ':
			x.printable = append(x.printable, c)
		}

		word := [8]byte{7: byte(len(text))}
		copy(word[:], text)
		x.ascii[c] = binary.LittleEndian.Uint64(word[:])
	}
	return x
}

// Append appends the escaped form of s. It may overwrite b's spare capacity.
func (x *Syntax) Append(b []byte, s string) []byte {
	if len(s) > step {
		plain := x.unchanged(s)
		b = append(b, plain...)
		s = s[len(plain):]
	}

	for s != "" {
		if s[0] < utf8.RuneSelf {
			part := s[:min(len(s), step)]
			b = slices.Grow(b, Longest*len(part)+Slack)
			read, written := x.copyASCII(b[len(b):cap(b)], part)
			b = b[:len(b)+written]
			s = s[read:]
			continue
		}

		r, size := utf8.DecodeRuneInString(s)
		if r|1 == 0xFFFF && !x.noncharacters {
			r = utf8.RuneError
		}
		b = utf8.AppendRune(b, r)
		s = s[size:]
	}
	return b
}

// copyASCII escapes s up to its first other character.
//
//go:noinline
func (x *Syntax) copyASCII(to []byte, s string) (read, written int) {
	for ; read < len(s); read++ {
		c := s[read]
		if c >= utf8.RuneSelf {
			break
		}
		word := x.ascii[c]
		binary.LittleEndian.PutUint64(to[written:written+8], word)
		written += int(word >> 56)
	}
	return read, written
}

// unchanged returns a prefix of s that needs no replacement. It is much faster than the table on text such as base64.
func (x *Syntax) unchanged(s string) string {
	for _, c := range x.printable {
		if i := strings.IndexByte(s, c); i >= 0 {
			s = s[:i]
		}
	}
	return s[:PlainEnd(s)]
}

// PlainEnd returns the length of the longest prefix of s whose bytes are all in [0x20, 0x7F], rounded down to a multiple of 8. It tests
// one word at a time.
func PlainEnd(s string) (i int) {
	const ones = 0x0101010101010101
	for ; i+8 <= len(s); i += 8 {
		if w := binary.LittleEndian.Uint64([]byte(s[i : i+8])); (w|(w-' '*ones))&(utf8.RuneSelf*ones) != 0 {
			break
		}
	}
	return i
}
