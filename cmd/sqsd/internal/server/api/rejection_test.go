package api

import (
	"bufio"
	"net"
	"net/http"
	"strings"
	"sync"
	"testing"

	"sqsd/cmd/sqsd/internal/server/api/startup"
)

// Most clients read nothing until they have sent the whole request.
func TestEarlyRejectionsReachTheClient(t *testing.T) {
	large := strings.Repeat("x", 8<<20) // exceeds the sockets' buffers
	cases := map[string]struct {
		request string
		status  int
	}{
		"long URL":            {"POST /?" + large[:100<<10] + " HTTP/1.1\r\nHost: x\r\n\r\n", http.StatusRequestHeaderFieldsTooLarge},
		"long header":         {post("Cookie: "+large+"\r\n", ""), http.StatusRequestHeaderFieldsTooLarge},
		"malformed header":    {post("no colon\r\n", large), http.StatusBadRequest},
		"unknown encoding":    {post("Transfer-Encoding: gzip\r\n", large), http.StatusNotImplemented},
		"unknown expectation": {post("Expect: more\r\n", large), http.StatusExpectationFailed},
		"unread body":         {post(sendTarget, large[:3<<20]), http.StatusServiceUnavailable},
	}
	eachDoor(t, func(t *testing.T, d *door) {
		t.Parallel()
		gate := startup.NewGate()
		gate.Fail()
		d.open(Config{Gate: gate}, nil)
		var all sync.WaitGroup // net/http sleeps before it closes a connection
		defer all.Wait()
		for name, c := range cases {
			client := d.dial()
			all.Go(func() {
				t.Run(name, func(t *testing.T) {
					client.t = t
					client.send(c.request).want(c.status)
				})
			})
		}
		if d.secure {
			plain, err := net.Dial("tcp", d.address)
			must(t, err)
			defer plain.Close()
			(&caller{plain, t, bufio.NewReader(plain)}).send(post(sendTarget, large)).want(http.StatusBadRequest)
		}
	})
}
