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

// This file builds the canonical request, over which a signature is computed (sqs-semantics 1.7).

// queryParameter is a decoded query string parameter.
type queryParameter struct{ name, value string }

// parseQuery decodes a query string, preserving the order of its parameters.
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

// appendStringToSign appends the SigV4 string to sign for a canonical request.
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

// canonicalPath normalizes and URI-encodes a path. The input is already escaped, so the result is double-encoded, as SigV4 requires.
func canonicalPath(sent string) string {
	if sent == "/" { // fast path for the common case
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

// canonicalQuery returns the canonical query string: every parameter except the signature, sorted by encoded name and value.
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

// appendCanonicalHeader appends a header's values, trimmed and with runs of spaces collapsed. Host and Content-Length are special cases
// because the HTTP server stores them in fields of the request.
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

// headerValues is like [http.Header.Values], but canonicalizes the name without allocating.
func headerValues(header http.Header, name string) []string {
	var canonical [64]byte
	if len(name) > len(canonical) {
		return header.Values(name)
	}

	for i := range len(name) {
		c := name[i]
		hasWrongCase := 'A' <= c && c <= 'Z'
		if startsWord := i == 0 || name[i-1] == '-'; startsWord {
			hasWrongCase = 'a' <= c && c <= 'z'
		}
		if hasWrongCase {
			c ^= 'a' ^ 'A'
		}
		canonical[i] = c
	}

	return header[string(canonical[:len(name)])]
}

// uriEncode percent-encodes every byte except the unreserved characters of RFC 3986: letters, digits and - . _ ~.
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
