// Package value parses values that users type in flags, environment variables and files.
//
// [Clean] strips the quotes and spaces around any value. [Duration], [Size], [Path] and [URL] each parse one kind of value. Ambiguous
// input is rejected. Error texts show the accepted form, and leave it to the caller to name the value.
package value

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"unicode"
	"unicode/utf8"
)

// quotes are the characters that may enclose a value: shell quotes and typographic quotes.
var quotes = map[rune]rune{'"': '"', '\'': '\'', '“': '”', '‘': '’', '„': '“', '«': '»'}

// Unquote strips surrounding spaces and quotes. Docker keeps the quotes in an --env-file, and users add them in other files.
func Unquote(text string) string {
	for {
		text = strings.TrimSpace(text)
		first, n := utf8.DecodeRuneInString(text)
		last, m := utf8.DecodeLastRuneInString(text)
		if end, quoted := quotes[first]; !quoted || last != end || len(text) < n+m {
			return text
		}
		text = text[n : len(text)-m]
	}
}

// ending matches a comment, separator or line continuation that was copied along with a value.
var ending = regexp.MustCompile(` [#;]|[,;]$| \\$`)

// Clean unquotes a value. It rejects unexpanded shell syntax, stray punctuation and invisible characters.
func Clean(text string) (string, error) {
	text = Unquote(text)
	first, _ := utf8.DecodeRuneInString(text)
	_, opened := quotes[first]
	switch {
	case !utf8.ValidString(text):
		return "", errors.New("is not UTF-8: save the file that contains it as UTF-8")
	case opened || strings.Contains(text, `"`):
		return "", errors.New("has a stray quote: quote the whole value or none of it")
	case first == '=' || strings.HasPrefix(text, ": "):
		return "", fmt.Errorf("begins with a stray %q: remove it", first)
	case ending.MatchString(text):
		return "", errors.New("ends with a comma, semicolon, backslash or comment: remove it")
	case first == '~':
		return "", errors.New("begins with ~, which only a shell expands: write the full path")
	case first == '$' || first == '%' || strings.Contains(text, "${") || strings.Contains(text, "$("):
		return "", errors.New("contains an unexpanded variable: replace it with its value")
	}

	for _, r := range text {
		if isInvisible(r) {
			return "", fmt.Errorf("contains the invisible character %U: retype the value", r)
		}
	}
	return text, nil
}

// isInvisible reports whether r is a control, formatting or space character that users do not type on purpose.
func isInvisible(r rune) bool {
	switch {
	case unicode.IsControl(r):
		return true
	case unicode.Is(unicode.Cf, r) && !joins(r):
		return true
	}
	return unicode.IsSpace(r) && r != ' ' && r != ideographicSpace
}

// ideographicSpace is what the space bar types in Chinese and Japanese input modes.
const ideographicSpace = '\u3000'

// joins reports whether r is a zero-width joiner or non-joiner, as used in Persian.
func joins(r rune) bool { return r == '\u200c' || r == '\u200d' }

// Path cleans a file system path.
func Path(typed string) (string, error) {
	text, err := Clean(typed)
	if _, missing := os.Lstat(typed); err == nil && text != typed && missing == nil { // it may be a data directory with messages
		return "", fmt.Errorf("is ambiguous, because a file has that name with its quotes or spaces: rename that file to %q", text)
	}
	if strings.Contains(text, "://") {
		return "", errors.New("is a URL: write a file system path")
	}
	return ResolveParents(text), err
}

// throughParents matches a path up to its last element "..".
var throughParents = regexp.MustCompile(`^(.*/)?\.\.(/|$)`)

// ResolveParents resolves ".." as the operating system does. [filepath.Join] would cancel it against a symbolic link, and thus name files
// in another directory.
func ResolveParents(path string) string {
	prefix := throughParents.FindString(path)
	dir, err := filepath.EvalSymlinks(prefix)
	if prefix == "" || err != nil { // opening the path reports the error
		return path
	}
	return filepath.Join(dir, path[len(prefix):])
}
