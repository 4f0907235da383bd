package worker

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"regexp"
	"slices"
	"strings"

	"golang.org/x/net/http/httpguts"

	"sqsd/cmd/internal/text"
	"sqsd/cmd/sqsd/internal/config/value"
)

// Headers are the user's request headers. They replace those of the [Protocol]. A value is immutable, and the zero value has no headers.
//
// Errors never quote a line, not even its name: a line that is not a header may be a bare secret.
type Headers struct {
	header  http.Header
	secrets []string
}

// reservedHeader matches the names that frame a request or describe its messages.
var reservedHeader = regexp.MustCompile(`^(Accept-Encoding|Connection|Content-(Encoding|Length|Type)|Expect|Te|Trailer|Transfer-Encoding|` +
	`Upgrade|X-Amz-Invocation-Type|X-Aws-Sqsd-.*)$`)

// With returns a copy with one more header, given as "Name: value".
func (h Headers) With(line string) (Headers, error) {
	name, content, found := strings.Cut(line, ":")
	name, content = http.CanonicalHeaderKey(strings.TrimSpace(name)), strings.TrimSpace(content)
	switch {
	case !found || !httpguts.ValidHeaderFieldName(name):
		return h, errors.New(`must have the form "Name: value"`)
	case name == "Content-Type":
		return h, errors.New("sets Content-Type: use --content-type")
	case reservedHeader.MatchString(name):
		return h, fmt.Errorf("sets %s, which only the worker may set", name)
	case content == "":
		return h, errors.New("has no value")
	case strings.ContainsFunc(content, func(r rune) bool { return (r < ' ' || r > '~') && r != '\t' }):
		return h, errors.New("has an invisible or non-ASCII character: retype the value")
	case name == "Host" && !httpguts.ValidHostHeader(content):
		return h, errors.New("sets Host, which must be a host name with an optional port")
	case h.header[name] != nil:
		return h, errors.New("repeats a header that is already set: remove one, or join the values with a comma")
	}

	header := http.Header{name: {content}}
	maps.Copy(header, h.header)
	return Headers{header, h.secrets}, nil
}

// fileLine splits a line of a file at its first colon, and drops a trailing comment, unless that is within a quoted value.
var fileLine = regexp.MustCompile(`^([^:]*:?)\s*("[^"]*"|'[^']*'|.*?)(?:\s+#.*)?$`)

// minSecret keeps values such as "1" from garbling the responses in the log.
const minSecret = 4

// WithFile returns a copy with the headers in a file's content, one on each line. Their values are secrets.
func (h Headers) WithFile(name, content string) (Headers, error) {
	before := len(h.header)
	for number, line := range text.Lines(content) {
		if line == "" || line[0] == '#' || line[0] == ';' {
			continue
		}

		m := fileLine.FindStringSubmatch(value.Unquote(line))
		secret := m[2]
		if unquoted := value.Unquote(secret); !strings.Contains(unquoted, `"`) { // otherwise a list of quoted strings
			secret = unquoted
		}
		if strings.HasPrefix(secret, "# ") { // only a comment
			secret = ""
		}

		var err error
		if h, err = h.With(m[1] + secret); err != nil {
			return Headers{}, fmt.Errorf("%s: line %d %w", name, number, err)
		}
		h.secrets = append(slices.Clip(h.secrets), secret, secret[strings.LastIndexByte(secret, ' ')+1:]) // also without "Bearer"
	}

	if len(h.header) == before { // probably truncated for a rotation
		return Headers{}, fmt.Errorf(`%s has no headers: write each as "Name: value"`, name)
	}
	h.secrets = slices.DeleteFunc(h.secrets, func(s string) bool { return len(s) < minSecret })
	slices.SortFunc(h.secrets, func(a, b string) int { return len(b) - len(a) }) // one may contain another
	return h, nil
}

func (h Headers) addTo(r *http.Request) {
	maps.Copy(r.Header, h.header)
	r.Host = cmp.Or(h.header.Get("Host"), r.Host)
}

// redact removes the secrets from a response's text, because a target may echo the token that it rejects.
func (h Headers) redact(text string) string {
	for _, secret := range h.secrets {
		text = strings.ReplaceAll(text, secret, "[redacted]")
	}
	return text
}

// quote returns the start of a response's text for the log.
func (h Headers) quote(text string) string {
	return fmt.Sprintf("%.200s", strings.TrimSpace(h.redact(text)))
}
