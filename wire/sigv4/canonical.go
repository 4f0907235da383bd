package sigv4

import (
	"cmp"
	"crypto/sha256"
	"encoding/hex"
	"net/http"
	"net/url"
	"path"
	"slices"
	"strconv"
	"strings"

	"sqsd/wire"
)

// The canonical form of a request: what its signature is computed over (sqs-semantics 1.7).

// queryParameter is a decoded parameter of a URL.
type queryParameter struct{ name, value string }

// parseQuery decodes the parameters of a URL in their order.
func parseQuery(text string) ([]queryParameter, *wire.Error) {
	var query []queryParameter
	for parameter := range strings.SplitSeq(text, "&") {
		if parameter == "" {
			continue
		}
		if len(query) == wire.MaxFormParameters {
			return nil, wire.Errorf(wire.InvalidParameterValue, "A URL can have at most %d parameters.", wire.MaxFormParameters)
		}
		name, value, _ := strings.Cut(parameter, "=")
		name, badName := url.QueryUnescape(name)
		value, badValue := url.QueryUnescape(value)
		if badName != nil || badValue != nil {
			return nil, wire.Errorf(wire.Serialization, "The URL has a parameter with invalid URL encoding.")
		}
		query = append(query, queryParameter{name, value})
	}
	return query, nil
}

func appendCanonicalRequest(b []byte, r *http.Request, query []queryParameter, s *signature, payload *[sha256.Size]byte) []byte {
	b = append(append(b, r.Method...), '\n')
	b = append(append(b, canonicalPath(r.URL.EscapedPath())...), '\n')
	b = append(append(b, canonicalQuery(query)...), '\n')
	for name := range strings.SplitSeq(s.signedHeaders, ";") {
		b = append(append(b, name...), ':')
		b = append(appendCanonicalHeader(b, r, name), '\n')
	}
	b = append(append(append(b, '\n'), s.signedHeaders...), '\n')
	return hex.AppendEncode(b, payload[:])
}

// appendStringToSign appends the text that is signed for a canonical request.
func (s *signature) appendStringToSign(b, canonical []byte) []byte {
	sum := sha256.Sum256(canonical)
	for _, line := range [...]string{signatureAlgorithm, s.timestamp} {
		b = append(append(b, line...), '\n')
	}
	for _, part := range [...]string{s.scope.date, s.scope.region, s.scope.service} {
		b = append(append(b, part...), '/')
	}
	return hex.AppendEncode(append(append(b, scopeTerminator...), '\n'), sum[:])
}

// canonicalPath normalizes a path as it was sent and encodes it, which makes it encoded twice.
func canonicalPath(sent string) string {
	if sent == "/" { // that of most requests
		return sent
	}
	clean := path.Clean("/" + sent)
	if strings.HasSuffix(sent, "/") && clean != "/" {
		clean += "/"
	}
	segments := strings.Split(clean, "/")
	for i, segment := range segments {
		segments[i] = uriEncode(segment)
	}
	return strings.Join(segments, "/")
}

// canonicalQuery is the parameters, but for the signature itself, in the order of their encoded names and values.
func canonicalQuery(query []queryParameter) string {
	var encoded []queryParameter
	for _, p := range query {
		if p.name != "X-Amz-Signature" {
			encoded = append(encoded, queryParameter{uriEncode(p.name), uriEncode(p.value)})
		}
	}
	slices.SortFunc(encoded, func(a, b queryParameter) int {
		return cmp.Or(strings.Compare(a.name, b.name), strings.Compare(a.value, b.value))
	})
	var b strings.Builder
	for i, p := range encoded {
		if i > 0 {
			b.WriteByte('&')
		}
		b.WriteString(p.name)
		b.WriteByte('=')
		b.WriteString(p.value)
	}
	return b.String()
}

// appendCanonicalHeader appends the value of a header, trimmed and with single spaces. The HTTP server keeps two headers elsewhere.
func appendCanonicalHeader(b []byte, r *http.Request, name string) []byte {
	if name == "host" {
		return append(b, r.Host...)
	}
	values := headerValues(r.Header, name)
	if name == "content-length" && len(values) == 0 && r.ContentLength >= 0 {
		return strconv.AppendInt(b, r.ContentLength, 10)
	}
	for i, value := range values {
		if i > 0 {
			b = append(b, ',')
		}
		for strings.Contains(value, "  ") {
			value = strings.ReplaceAll(value, "  ", " ")
		}
		b = append(b, strings.Trim(value, " ")...)
	}
	return b
}

// headerValues is Header.Values. It makes no text for the usual form of a name.
func headerValues(header http.Header, name string) []string {
	var usual [64]byte
	if len(name) > len(usual) {
		return header.Values(name)
	}
	for i := range len(name) {
		c := name[i]
		if first := i == 0 || name[i-1] == '-'; first && 'a' <= c && c <= 'z' || !first && 'A' <= c && c <= 'Z' {
			c ^= 'a' ^ 'A'
		}
		usual[i] = c
	}
	return header[string(usual[:len(name)])]
}

// uriEncode encodes every byte but letters, digits and - . _ ~, as RFC 3986 has it.
func uriEncode(text string) string {
	const hexDigits = "0123456789ABCDEF"
	b := make([]byte, 0, len(text))
	for i := range len(text) {
		if c := text[i]; wire.IsWord(text[i:i+1]) || c == '.' || c == '~' {
			b = append(b, c)
		} else {
			b = append(b, '%', hexDigits[c>>4], hexDigits[c&15])
		}
	}
	return string(b)
}
