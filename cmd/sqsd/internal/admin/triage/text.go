package triage

import (
	"iter"
	"regexp"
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

// normalized yields the characters by which texts are compared, with their offsets. Letters are in lower case. A run of white space
// counts as one space, and as none at the ends and next to JSON punctuation, so compact and indented JSON compare equal.
func normalized(text string) iter.Seq2[int, rune] {
	return func(yield func(int, rune) bool) {
		inSpace, afterPunctuation := false, true
		for at, r := range text {
			if unicode.IsSpace(r) {
				inSpace = true
				continue
			}

			isPunctuation := isJSONPunctuation(r)
			if (inSpace && !isPunctuation && !afterPunctuation && !yield(at, ' ')) || !yield(at, unicode.ToLower(unicode.ToUpper(r))) {
				return
			}
			inSpace = false
			afterPunctuation = isPunctuation
		}
	}
}

func isJSONPunctuation(r rune) bool {
	switch r {
	case '{', '}', '[', ']', ':', ',':
		return true
	}
	return false
}

func normalize(text string) string {
	b := make([]byte, 0, len(text))
	for _, r := range normalized(text) {
		b = utf8.AppendRune(b, r)
	}
	return string(b)
}

// denormalize maps a non-empty range of normalize(text) to the range of text that it came from.
func denormalize(text string, from, to int) (start, end int) {
	offset := 0
	for at, r := range normalized(text) {
		if offset == from {
			start = at
		}
		offset += utf8.RuneLen(r)
		if offset >= to {
			_, size := utf8.DecodeRuneInString(text[at:])
			return start, at + size
		}
	}
	return start, len(text)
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
