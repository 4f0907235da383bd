package fastpath

import (
	"bytes"
	"net/http"
	"net/textproto"
	"strings"
)

// maxFields limits the header fields of a simple request.
const maxFields = 40

// maxBodyBytes is twice the largest message. Requests with longer bodies go to net/http.
const maxBodyBytes = 2 << 20

// head caches the parsed request line and header of a connection's latest request, because consecutive requests differ in few lines.
// Invariant: header[f.name] aliases f.value for every field f except Host, so a changed value needs no map update.
type head struct {
	requestLine string
	path        string
	host        string
	length      int64
	fields      []field
	header      http.Header
}

// field is a parsed header line.
type field struct {
	line  string
	colon int // index in line
	name  string
	value []string // has one element, and is reallocated only when the name changes
}

// parse parses a head without its final empty line, and reports whether the request is simple. If it is not, h must not be used again.
func (h *head) parse(text []byte) bool {
	first, text, _ := bytes.Cut(text, crlf)
	if (h.requestLine != string(first) || h.requestLine == "") && !h.parseRequestLine(string(first)) {
		return false
	}

	n := 0
	sameNames := true
	for more := true; more; n++ {
		var line []byte
		line, text, more = bytes.Cut(text, crlf)
		if n == maxFields || len(line) == 0 {
			return false
		}

		if n == len(h.fields) {
			h.fields = append(h.fields, field{})
			sameNames = false
		}
		f := &h.fields[n]
		if f.line == string(line) {
			continue
		}

		before := f.name
		if !f.parse(string(line)) {
			return false
		}
		sameNames = sameNames && f.name == before
	}

	sameNames = sameNames && n == len(h.fields)
	if !sameNames {
		h.fields = h.fields[:n]
	}
	return h.applyFields(sameNames)
}

var crlf = []byte("\r\n")

// parseRequestLine accepts only an HTTP/1.1 POST whose path needs no cleaning or decoding.
func (h *head) parseRequestLine(line string) bool {
	path, ok := strings.CutPrefix(line, "POST ")
	path, isHTTP11 := strings.CutSuffix(path, " HTTP/1.1")
	if !ok || !isHTTP11 {
		return false
	}

	if path == "" || path[0] != '/' { // not an absolute path
		return false
	}
	if strings.Contains(path, "//") || strings.Contains(path, "/.") { // it may need cleaning
		return false
	}
	for i := range len(path) {
		if !isPathByte[path[i]] {
			return false
		}
	}

	h.requestLine, h.path = line, path
	return true
}

// isPathByte is the set of bytes in a simple path. Field names use the same set without "_./".
var isPathByte = func() (all [256]bool) {
	for _, c := range []byte("ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789-_./") {
		all[c] = true
	}
	return all
}()

// parse replaces the field by a changed line. Usually only the value differs, and the name is not parsed again.
func (f *field) parse(line string) bool {
	if f.value == nil || !strings.HasPrefix(line, f.line[:f.colon+1]) {
		colon := strings.IndexByte(line, ':')
		if colon < 1 || strings.ContainsAny(line[:colon], "_./") {
			return false
		}
		for i := range colon {
			if !isPathByte[line[i]] {
				return false
			}
		}
		f.colon = colon
		if name := textproto.CanonicalMIMEHeaderKey(line[:colon]); name != f.name {
			f.name = name
			f.value = make([]string, 1)
		}
	}

	value := line[f.colon+1:]
	for i := range len(value) {
		if (value[i] < ' ' && value[i] != '\t') || value[i] > '~' {
			return false
		}
	}

	f.line = line
	f.value[0] = strings.TrimSpace(value)
	return true
}

// applyFields derives host, length and header from the fields, and reports whether they are those of a simple request. sameNames means that
// the fields have the names of the previous request's, in the same order, so that h.header can be reused.
func (h *head) applyFields(sameNames bool) bool {
	if !sameNames {
		clear(h.header)
	}

	hosts := 0
	h.length = -1
	for i := range h.fields {
		f := &h.fields[i]
		switch value := f.value[0]; f.name {
		case "Host":
			hosts++
			if hosts > 1 || (value != h.host && strings.Trim(value, hostChars) != "") || value == "" {
				return false
			}
			h.host = value
			continue
		case "Content-Length":
			h.length = parseLength(value)
			if h.length < 0 {
				return false
			}
		case "Connection":
			if !strings.EqualFold(value, "keep-alive") {
				return false
			}
		case "Transfer-Encoding", "Expect", "Upgrade", "Trailer", "Te", "Pragma":
			return false
		}

		if sameNames {
			continue // h.header already aliases the value
		}
		if _, duplicate := h.header[f.name]; duplicate {
			return false
		}
		h.header[f.name] = f.value
	}

	return hosts == 1 && h.length >= 0
}

// hostChars are the characters of host names, IP addresses and ports.
const hostChars = "0123456789abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ-._:[]"

// parseLength parses a Content-Length. It returns -1 if the value is malformed or exceeds maxBodyBytes.
func parseLength(text string) (n int64) {
	if text == "" || len(text) > len("2097152") {
		return -1
	}

	for i := range len(text) {
		if text[i] < '0' || text[i] > '9' {
			return -1
		}
		n = 10*n + int64(text[i]-'0')
	}

	if n > maxBodyBytes {
		return -1
	}
	return n
}
