package fastpath

import (
	"bytes"
	"net/http"
	"strconv"
	"strings"
	"sync/atomic"
	"time"
)

// maxGather is how much of an answer is put together to be written at once.
const maxGather = 64 << 10

// response implements http.ResponseWriter.
type response struct {
	conn   *conn
	header http.Header
	status int
	text   []byte // that was not written yet
	last   bool   // the connection ends with it
	err    error
}

func (a *response) reset() {
	if a.header == nil || cap(a.text) > maxGather {
		a.header, a.text = http.Header{}, nil
	}
	clear(a.header)
	a.status, a.text, a.last, a.err = 0, a.text[:0], false, nil
}

// Header implements http.ResponseWriter.
func (a *response) Header() http.Header { return a.header }

// WriteHeader implements http.ResponseWriter.
func (a *response) WriteHeader(status int) {
	if a.status != 0 {
		return
	}
	a.status = status
	_, hasLength := a.header["Content-Length"]
	a.last = !hasLength || strings.EqualFold(a.header.Get("Connection"), "close")
	if a.last {
		a.header["Connection"] = []string{"close"}
	}
	a.text = append(a.text, "HTTP/1.1 "...)
	a.text = strconv.AppendInt(a.text, int64(status), 10)
	a.text = append(append(append(a.text, ' '), http.StatusText(status)...), "\r\nDate: "...)
	a.text = append(append(a.text, date()...), "\r\n"...)
	for name, values := range a.header {
		for _, value := range values {
			if strings.ContainsAny(value, "\r\n") {
				value = strings.NewReplacer("\r", " ", "\n", " ").Replace(value)
			}
			a.text = append(append(append(append(a.text, name...), ": "...), value...), "\r\n"...)
		}
	}
	a.text = append(a.text, "\r\n"...)
}

// Write implements http.ResponseWriter.
func (a *response) Write(p []byte) (int, error) {
	if a.status == 0 {
		a.WriteHeader(http.StatusOK)
	}
	a.text = append(a.text, p...)
	if len(a.text) > maxGather {
		a.flush()
	}
	return len(p), a.err
}

func (a *response) flush() {
	if a.err == nil {
		_, a.err = a.conn.Write(a.text)
	}
	a.text = a.text[:0]
}

// end writes the rest. It returns false if the connection is to end.
func (a *response) end() (more bool) {
	if a.status == 0 {
		a.header["Content-Length"] = []string{"0"}
		a.WriteHeader(http.StatusOK)
	}
	a.flush()
	return a.err == nil && !a.last
}

// now is the latest date that an answer had.
var now atomic.Pointer[stampedDate]

type stampedDate struct {
	second int64
	text   []byte
}

// date is the time as answers have it, by which clients correct their clocks.
func date() []byte {
	t := time.Now()
	if d := now.Load(); d != nil && d.second == t.Unix() {
		return d.text
	}
	d := &stampedDate{t.Unix(), bytes.Clone(t.UTC().AppendFormat(nil, http.TimeFormat))}
	now.Store(d)
	return d.text
}
