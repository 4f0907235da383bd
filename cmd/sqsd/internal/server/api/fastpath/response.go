package fastpath

import (
	"bytes"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"time"
)

const (
	// maxBuffered is the capacity of the largest buffer that a connection keeps.
	maxBuffered = 4 << 10
	// maxJoined is the size up to which buffered output and a larger write are joined, to save a system call.
	maxJoined = 96 << 10
	// maxUnread is the size of an unread request body at which net/http closes the connection after the response.
	maxUnread = 256 << 10
)

// response implements http.ResponseWriter.
type response struct {
	conn          *conn
	header        http.Header
	status        int
	buf           []byte // output that is not written yet
	headerPending bool   // buf has an incomplete header: finish derives Content-Length or Content-Type from the body
	body          []byte // buffered while headerPending is set
	closeAfter    bool   // the connection closes after this response
	drainBody     bool   // the only reason for closeAfter is a large unread request body, which is drained first
	err           error
}

func (w *response) reset() {
	if w.header == nil {
		w.header = http.Header{}
	}
	clear(w.header)
	*w = response{conn: w.conn, header: w.header, buf: w.buf[:0]}
}

// Header implements http.ResponseWriter.
func (w *response) Header() http.Header { return w.header }

// WriteHeader implements http.ResponseWriter. It discards the rest of a small request body, so a handler must read before it writes.
func (w *response) WriteHeader(status int) {
	if w.status != 0 {
		return
	}
	w.status = status

	request := &w.conn.body
	closes := slices.Contains(w.header["Connection"], "close") || request.failed
	w.drainBody = !closes && request.remaining >= maxUnread
	w.closeAfter = closes || w.drainBody || !request.skip()
	if w.closeAfter {
		w.header["Connection"] = []string{"close"}
	}

	w.buf = append(w.buf, "HTTP/1.1 "...)
	w.buf = strconv.AppendInt(w.buf, int64(status), 10)
	w.buf = append(append(append(w.buf, ' '), http.StatusText(status)...), "\r\nDate: "...)
	w.buf = append(append(w.buf, date()...), "\r\n"...)
	for name, values := range w.header {
		for _, value := range values {
			w.appendField(name, value)
		}
	}

	w.headerPending = !w.has("Content-Length") || !w.has("Content-Type")
	if !w.headerPending {
		w.buf = append(w.buf, "\r\n"...)
	}
}

func (w *response) has(name string) bool {
	_, ok := w.header[name]
	return ok
}

func (w *response) appendField(name, value string) {
	if strings.IndexByte(value, '\r') >= 0 || strings.IndexByte(value, '\n') >= 0 {
		value = strings.NewReplacer("\r", " ", "\n", " ").Replace(value)
	}
	w.buf = append(append(append(append(w.buf, name...), ": "...), value...), "\r\n"...)
}

// Write implements http.ResponseWriter.
func (w *response) Write(p []byte) (int, error) {
	w.WriteHeader(http.StatusOK)
	switch {
	case !w.mayHaveBody():
		return 0, http.ErrBodyNotAllowed
	case w.headerPending:
		w.body = append(w.body, p...)
	case len(w.buf)+len(p) <= maxBuffered*3/4: // append rounds the capacity up
		w.buf = append(w.buf, p...)
	case len(w.buf) > 0 && len(w.buf)+len(p) <= maxJoined:
		joined := joinBuffers.Get().(*[]byte)
		*joined = append(append((*joined)[:0], w.buf...), p...)
		w.send(*joined)
		joinBuffers.Put(joined)
		w.buf = w.buf[:0]
	default:
		w.flush()
		w.send(p)
	}

	if w.err != nil {
		return 0, w.err
	}
	return len(p), nil
}

var joinBuffers = sync.Pool{New: func() any { return new([]byte) }}

// FlushError writes the buffered output, unless the header depends on the rest of the body.
func (w *response) FlushError() error {
	w.WriteHeader(http.StatusOK)
	if !w.headerPending {
		w.flush()
	}
	return w.err
}

func (w *response) mayHaveBody() bool {
	return w.status != http.StatusNoContent && w.status != http.StatusNotModified
}

func (w *response) send(p []byte) {
	if w.err == nil && len(p) > 0 {
		_, w.err = w.conn.Write(p)
	}
}

func (w *response) flush() {
	w.send(w.buf)
	w.buf = w.buf[:0]
	if cap(w.buf) > maxBuffered {
		w.buf = nil
	}
}

// finish completes the header as net/http does, and writes the rest of the response.
func (w *response) finish() error {
	w.WriteHeader(http.StatusOK)
	if w.headerPending {
		if !w.has("Content-Length") && w.mayHaveBody() {
			w.appendField("Content-Length", strconv.Itoa(len(w.body)))
		}
		if !w.has("Content-Type") && len(w.body) > 0 {
			w.appendField("Content-Type", http.DetectContentType(w.body))
		}
		w.buf = append(append(w.buf, "\r\n"...), w.body...)
		w.body = nil
	}

	w.flush()
	return w.err
}

// cachedDate holds the formatted Date header of the current second.
var cachedDate atomic.Pointer[formattedDate]

type formattedDate struct {
	second int64
	text   []byte
}

// date returns the value of the Date header, which SDKs use to correct clock skew.
func date() []byte {
	t := time.Now()
	if d := cachedDate.Load(); d != nil && d.second == t.Unix() {
		return d.text
	}
	d := &formattedDate{t.Unix(), bytes.Clone(t.UTC().AppendFormat(nil, http.TimeFormat))}
	cachedDate.Store(d)
	return d.text
}
