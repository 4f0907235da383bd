package e2e

import (
	"bufio"
	"io"
	"net"
	"net/http"
	"strings"
	"testing"
	"time"
)

// A proxy and the server must agree where a request ends, or a client can smuggle a second request in the first. If the framing is
// ambiguous, the server responds once and stops reading.
func TestRequestSmugglingIsPrevented(t *testing.T) {
	p := start(t, "--data-dir", t.TempDir(), "--shards", "1")
	const hidden = "GET /health/live HTTP/1.1\r\nHost: hidden\r\n\r\n"
	for _, c := range []struct {
		name, version, framing, body string
		status                       int
	}{
		{"length and chunks", "1.1", "Content-Length: 5\r\nTransfer-Encoding: chunked", "0\r\n\r\n", 404},
		{"chunks in a folded header", "1.1", "Transfer-Encoding:\r\n chunked", "0\r\n\r\n", 404},
		{"chunks in a line of its own kind", "1.1", "X: y\nTransfer-Encoding: chunked", "0\r\n\r\n", 404},
		{"chunks for an old client", "1.0", "Connection: keep-alive\r\nTransfer-Encoding: chunked", "", 404},
		{"two lengths", "1.1", "Content-Length: 0\r\nContent-Length: 5", "", 400},
		{"a list of lengths", "1.1", "Content-Length: 0, 5", "", 400},
		{"a length with a sign", "1.1", "Content-Length: +0", "", 400},
		{"a space before the colon", "1.1", "Transfer-Encoding : chunked", "0\r\n\r\n", 400},
		{"an encoding nobody knows", "1.1", "Transfer-Encoding: xchunked", "0\r\n\r\n", 501},
		{"two encodings", "1.1", "Transfer-Encoding: chunked\r\nTransfer-Encoding: identity", "0\r\n\r\n", 501},
		{"a chunk with a bad length", "1.1", "Transfer-Encoding: chunked", "0x0\r\n\r\n", 400},
	} {
		t.Run(c.name, func(t *testing.T) {
			conn, err := net.Dial("tcp", strings.TrimPrefix(p.endpoint, "http://"))
			must(t, err)
			defer conn.Close()
			must(t, conn.SetDeadline(time.Now().Add(waitLimit)))
			_, err = io.WriteString(conn, "POST / HTTP/"+c.version+"\r\nHost: x\r\n"+c.framing+"\r\n\r\n"+c.body+hidden)
			must(t, err)
			answers := bufio.NewReader(conn)
			resp, err := http.ReadResponse(answers, nil)
			must(t, err)
			_, err = io.Copy(io.Discard, resp.Body)
			must(t, err)
			if resp.StatusCode != c.status || !resp.Close {
				t.Errorf("answered %s, the connection ends: %v; want %d and the end", resp.Status, resp.Close, c.status)
			}
			if rest, _ := io.ReadAll(answers); len(rest) > 0 {
				t.Errorf("more was answered: %s", rest)
			}
		})
	}
}
