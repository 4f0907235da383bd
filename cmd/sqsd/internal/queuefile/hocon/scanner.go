package hocon

import (
	"strings"
	"unicode"
	"unicode/utf8"

	"github.com/go-json-experiment/json/jsontext"

	"sqsd/cmd/sqsd/internal/queuefile/tree"
)

// scanner consumes the text of one file.
type scanner struct {
	at   tree.Pos
	rest string
}

func (s *scanner) peek(prefix string) bool { return strings.HasPrefix(s.rest, prefix) }

// take consumes prefix if it comes next.
func (s *scanner) take(prefix string) bool {
	found := s.peek(prefix)
	if found {
		s.advance(len(prefix))
	}
	return found
}

func (s *scanner) advance(n int) (text string) {
	text, s.rest = s.rest[:n], s.rest[n:]
	s.at.Line += strings.Count(text, "\n")
	return text
}

func (s *scanner) atComment() bool { return s.peek("#") || s.peek("//") }

// isSpace matches HOCON's whitespace, except the newline.
func isSpace(r rune) bool { return (r != '\n' && unicode.IsSpace(r)) || r == '\ufeff' }

// spaces consumes whitespace within a line.
func (s *scanner) spaces() string {
	return s.advance(len(s.rest) - len(strings.TrimLeftFunc(s.rest, isSpace)))
}

// blank consumes whitespace, newlines and comments.
func (s *scanner) blank() {
	for s.spaces(); s.atComment() || s.take("\n"); s.spaces() {
		if s.atComment() {
			comment, _, _ := strings.Cut(s.rest, "\n")
			s.advance(len(comment))
		}
	}
}

// separators consumes what separates two fields or items.
func (s *scanner) separators() {
	for s.blank(); s.take(","); {
		s.blank()
	}
}

func (s *scanner) unexpected(expected string) error {
	if s.rest == "" {
		return s.at.Errorf("expected %s, found the end of the file", expected)
	}
	line, _, _ := strings.Cut(s.rest, "\n")
	if line == "" {
		return s.at.Errorf("expected %s, found the end of the line", expected)
	}
	return s.at.Errorf("expected %s, found %q", expected, line)
}

// The characters that end an unquoted string, besides whitespace and //.
const (
	endsValue = "\n\"${}[],#="
	endsKey   = endsValue + ".:+`^?!@*&\\"
)

// unquoted consumes an unquoted string, which may be empty.
func (s *scanner) unquoted(ends string) string {
	n := 0
	for n < len(s.rest) {
		r, size := utf8.DecodeRuneInString(s.rest[n:])
		if isSpace(r) || strings.ContainsRune(ends, r) || strings.HasPrefix(s.rest[n:], "//") {
			break
		}
		n += size
	}
	return s.advance(n)
}

// quoted consumes a JSON string or a triple-quoted string.
func (s *scanner) quoted() (string, error) {
	at := s.at
	if s.take(`"""`) {
		n := strings.Index(s.rest, `"""`)
		if n < 0 {
			return "", at.Errorf(`missing closing """`)
		}
		for strings.HasPrefix(s.rest[n:], `""""`) { // extra quotes belong to the string
			n++
		}
		return s.advance(n + 3)[:n], nil
	}

	for n := 1; n < len(s.rest) && s.rest[n] != '\n'; n++ {
		switch s.rest[n] {
		case '\\':
			n++
		case '"':
			literal := s.advance(n + 1)
			if !strings.Contains(literal, `\`) {
				return literal[1:n], nil
			}
			text, err := jsontext.AppendUnquote(nil, []byte(literal))
			if err != nil {
				return "", at.Errorf(`invalid escape sequence in %s: write a backslash as \\`, literal)
			}
			return string(text), nil
		}
	}
	return "", at.Errorf("missing closing quotation mark")
}

// path consumes a path expression: keys that are separated by unquoted dots.
func (s *scanner) path() (path []string, err error) {
	for more := true; more; more = s.take(".") {
		s.at.Enter() // each key is a level of nesting
		defer s.at.Leave()
		key, err := s.key()
		if err != nil {
			return nil, err
		}
		path = append(path, key)
	}
	return path, nil
}

// key consumes adjacent strings, and keeps the whitespace between them.
func (s *scanner) key() (string, error) {
	var key strings.Builder
	for found := false; ; found = true {
		space := s.spaces()
		if found && s.peek(".") {
			return key.String() + space, nil
		}

		part := s.unquoted(endsKey)
		switch {
		case part == "" && s.peek(`"`):
			var err error
			if part, err = s.quoted(); err != nil {
				return "", err
			}
		case part == "" && found:
			return key.String(), nil
		case part == "":
			return "", s.unexpected("a key")
		}

		if found {
			key.WriteString(space)
		}
		key.WriteString(part)
	}
}
