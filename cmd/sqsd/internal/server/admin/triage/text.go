package triage

import (
	"math"
	"regexp"
	"slices"
	"strings"
	"unicode"
	"unicode/utf8"

	"github.com/go-json-experiment/json/jsontext"
)

// Excerpt is a short part of a message on one line: a match with its context, or without a match the start of the body in After.
type Excerpt struct {
	Field  string `json:"field"` // "body", or what else matched
	Before string `json:"before"`
	Match  string `json:"match"`
	After  string `json:"after"`
}

// Limits of the parts of an excerpt, in bytes.
const (
	maxBefore = 30
	maxMatch  = 100
	maxAfter  = 50
	maxStart  = 120 // without a match
)

// excerpt returns text[start:end] with its context.
func excerpt(field, text string, start, end int) Excerpt {
	before := text[:start]
	if from := start - maxBefore; from > 0 {
		for from < start && !utf8.RuneStart(text[from]) {
			from++
		}
		before = "…" + text[from:start]
	}
	return Excerpt{field, oneLine(before), oneLine(shorten(text[start:end], maxMatch)), oneLine(shorten(text[end:], maxAfter))}
}

func shorten(text string, limit int) string {
	if len(text) <= limit {
		return text
	}
	for limit > 0 && !utf8.RuneStart(text[limit]) {
		limit--
	}
	return text[:limit] + "…"
}

var spaces = regexp.MustCompile(`\s+`)

// oneLine collapses white space. The result is a copy, so an excerpt does not keep a large body in memory.
func oneLine(text string) string { return spaces.ReplaceAllLiteralString(text, " ") }

// normalize returns the characters by which texts are compared. Letters are in lower case. A run of white space counts as one space, and
// as none at the ends and next to JSON punctuation, so compact and indented JSON compare equal.
func normalize(text string) string {
	normalized, _ := normalizeUpTo(text, math.MaxInt)
	return string(normalized)
}

// normalizeUpTo stops once its result has limit bytes, and returns how much of the text it has read. A search spends most of its time here,
// so for ASCII the loop has no branch that depends on the text: it writes each byte, and then decides whether the byte counts.
func normalizeUpTo(text string, limit int) (_ []byte, read int) {
	b := make([]byte, len(text))
	n := 0
	var afterWord, spaceDue uint8 // 0 or 1

	for read < len(text) && n < limit {
		var c character
		if first := text[read]; first < utf8.RuneSelf {
			c = asciiCharacters[first]
			b[n] = ' '
			n += int(spaceDue & c.isWord)
			b[n] = byte(c.folded)
			n += int(1 - c.isSpace)
			read++
		} else {
			c = characterAt(text[read:])
			read += int(c.size)
			b = b[:n]
			if spaceDue&c.isWord == 1 {
				b = append(b, ' ')
			}
			if c.isSpace == 0 {
				b = utf8.AppendRune(b, c.folded)
			}
			n = len(b)
			b = slices.Grow(b, len(text)-read+1)[:n+len(text)-read+1] // folding can lengthen a character
		}

		spaceDue = c.isSpace & afterWord
		afterWord = c.isWord | spaceDue
	}
	return b[:n], read
}

// character is what normalization needs to know about a rune. JSON punctuation is neither a space nor part of a word.
type character struct {
	folded          rune
	isWord, isSpace uint8 // 0 or 1
	size            uint8 // in the text
}

func characterAt(text string) (c character) {
	r, size := utf8.DecodeRuneInString(text)
	c.size = uint8(size)
	c.folded = unicode.ToLower(unicode.ToUpper(r))
	switch {
	case unicode.IsSpace(r):
		c.isSpace = 1
	case r >= utf8.RuneSelf || !strings.ContainsRune("{}[]:,", r):
		c.isWord = 1
	}
	return c
}

// asciiCharacters caches characterAt.
var asciiCharacters = func() (all [utf8.RuneSelf]character) {
	for r := range rune(utf8.RuneSelf) {
		all[r] = characterAt(string(r))
	}
	return all
}()

// denormalize maps a non-empty range of normalize(text) to the range of text that it came from.
func denormalize(text string, from, to int) (start, end int) {
	_, afterFirst := normalizeUpTo(text, from+1)
	_, size := utf8.DecodeLastRuneInString(text[:afterFirst])
	_, end = normalizeUpTo(text, to)
	return afterFirst - size, end
}

var escapes = regexp.MustCompile(`(\\u[[:xdigit:]]{4})+|\\[nrt/]`)

// unescape resolves the escapes with which JSON writers and the CLI print characters.
func unescape(text string) string {
	return escapes.ReplaceAllStringFunc(text, func(escape string) string {
		plain, err := jsontext.AppendUnquote(nil, `"`+escape+`"`)
		if err != nil {
			return escape
		}
		return string(plain)
	})
}
