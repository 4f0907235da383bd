package text

import (
	"fmt"
	"io"
	"regexp"
	"runtime"
	"strings"
	"unicode"
	"unicode/utf8"
)

// Escape makes untrusted text safe to print as one field of a line. It replaces control characters, line breaks and bidirectional controls
// with their JSON escapes. Backslashes stay as they are, so the result is for reading, not for parsing.
func Escape(s string) string { return escape(s, "") }

// EscapingWriter returns a writer that escapes like [Escape], but keeps line feeds and tabs. JSON that passes through it keeps its meaning.
// Each write must consist of whole characters.
func EscapingWriter(w io.Writer) io.Writer { return escapingWriter{w} }

type escapingWriter struct{ w io.Writer }

func (e escapingWriter) Write(p []byte) (int, error) {
	if _, err := io.WriteString(e.w, escape(string(p), "\n\t")); err != nil {
		return 0, err
	}
	return len(p), nil
}

var shortEscapes = map[rune]string{'\n': `\n`, '\r': `\r`, '\t': `\t`}

func escape(s, keep string) string {
	var b strings.Builder
	b.Grow(len(s))
	for s != "" {
		r, size := utf8.DecodeRuneInString(s)
		switch {
		case r == utf8.RuneError && size == 1:
			fmt.Fprintf(&b, `\x%02x`, s[0])
		case !isControl(r) || strings.ContainsRune(keep, r):
			b.WriteString(s[:size])
		case shortEscapes[r] != "":
			b.WriteString(shortEscapes[r])
		default:
			fmt.Fprintf(&b, `\u%04x`, r)
		}
		s = s[size:]
	}
	return b.String()
}

// isControl reports whether a character can move the cursor, start a terminal command or reorder a line.
func isControl(r rune) bool {
	return unicode.IsControl(r) || (r > unicode.MaxLatin1 && unicode.In(r, unicode.Zl, unicode.Zp, unicode.Bidi_Control))
}

var plainWord = regexp.MustCompile(`^[\pL\pN_./:@+-]+$`)

// ShellQuote returns a path or URL as one argument of a command that the user may paste into a shell.
func ShellQuote(s string) string {
	if strings.HasPrefix(s, "-") {
		s = "./" + s // not a flag
	}

	switch {
	case plainWord.MatchString(s):
		return s
	case runtime.GOOS == "windows":
		return `"` + Escape(s) + `"`
	case Escape(s) == s:
		return "'" + strings.ReplaceAll(s, "'", `'\''`) + "'"
	}

	var b strings.Builder
	for _, c := range []byte(s) {
		if c < ' ' || c > '~' || c == '\'' || c == '\\' {
			fmt.Fprintf(&b, `\%03o`, c)
		} else {
			b.WriteByte(c)
		}
	}
	return "$'" + b.String() + "'"
}
