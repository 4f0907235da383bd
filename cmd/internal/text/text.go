// Package text reads user-written text files in the encodings and line endings that editors and shells produce.
//
// Use it for every such file and for standard input:
//
//	content, err := text.ReadFile(name, 1<<20)
//	content, err := text.Read(os.Stdin, 1<<20)
//	unknown, err := text.DecodeJSON(name, content, &value)
//	for number, line := range text.Lines(content) { … }
//
// Errors name the problem and its line.
//
// For output, [Escape] and [EscapingWriter] keep users' text from controlling a terminal, and [ShellQuote] quotes it in suggested commands.
package text

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"iter"
	"os"
	"strings"
	"unicode/utf8"

	"golang.org/x/text/encoding/unicode"
	"golang.org/x/text/transform"
)

// bom is the byte order mark, which Windows writes at the start of UTF-8 files.
const bom = "\ufeff"

// ReadFile returns a file's content as UTF-8, without a byte order mark. It rejects content longer than most bytes.
func ReadFile(name string, most int) (string, error) { return read(name, most, Read) }

// ReadCommented is ReadFile for formats with comments. Comments may be in any encoding, so invalid UTF-8 is kept as it is.
func ReadCommented(name string, most int) (string, error) { return read(name, most, decode) }

func read(name string, most int, read func(io.Reader, int) (string, error)) (string, error) {
	file, err := os.Open(name)
	if err != nil {
		return "", err
	}
	defer file.Close()

	content, err := read(file, most)
	if err != nil {
		return "", fmt.Errorf("%s %w", name, err)
	}
	return content, nil
}

// Read is ReadFile for a reader. Its error texts are predicates that follow the input's name: "exceeds the limit of …".
func Read(in io.Reader, most int) (string, error) {
	content, err := decode(in, most)
	if err != nil || utf8.ValidString(content) {
		return content, err
	}
	number := 1 + strings.Count(content[:firstInvalid(content)], "\n")
	return "", fmt.Errorf("is not UTF-8 on line %d: save it as UTF-8", number)
}

func firstInvalid(content string) int {
	for i, r := range content {
		if r == utf8.RuneError && !strings.HasPrefix(content[i:], string(utf8.RuneError)) {
			return i
		}
	}
	return len(content)
}

// decode reads UTF-8, or the encoding that a byte order mark names.
func decode(in io.Reader, most int) (string, error) {
	utf8Text := transform.NewReader(in, unicode.BOMOverride(transform.Nop))
	decoded, err := io.ReadAll(io.LimitReader(utf8Text, int64(most)+1))
	switch {
	case err != nil:
		return "", fmt.Errorf("cannot be read: %w", err)
	case len(decoded) > most:
		return "", fmt.Errorf("exceeds the limit of %d bytes", most)
	case bytes.IndexByte(decoded, 0) >= 0:
		return "", errors.New("contains NUL bytes, so it is not a text file: save it as UTF-8 (a certificate as PEM)")
	}
	return string(decoded), nil
}

// LineEnds converts CRLF and CR line endings to LF.
func LineEnds(content string) string {
	return strings.ReplaceAll(strings.ReplaceAll(content, "\r\n", "\n"), "\r", "\n")
}

// Lines yields the trimmed lines of a text, numbered from 1. It accepts any line ending, and strips the byte order marks that concatenated
// files contain.
func Lines(content string) iter.Seq2[int, string] {
	content = LineEnds(content)
	return func(yield func(int, string) bool) {
		number := 0
		for line := range strings.Lines(content) {
			number++
			if !yield(number, strings.TrimSpace(strings.TrimPrefix(line, bom))) {
				return
			}
		}
	}
}
