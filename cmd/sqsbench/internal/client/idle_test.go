package client

import (
	"net"
	"net/http"
	"net/http/httptest"
	"net/url"
	"testing"
	"time"
)

func TestUnusedConnectionIsReplacedBeforeServerTimeout(t *testing.T) {
	server, accepted := httptest.NewUnstartedServer(http.NotFoundHandler()), make(chan net.Conn, 2)
	server.Config.ConnState = func(conn net.Conn, state http.ConnState) {
		if state == http.StateNew {
			accepted <- conn
		}
	}
	server.Start()
	defer server.Close()
	c := New(&url.URL{Scheme: "http", Host: server.Listener.Addr().String()}, nil, time.Minute)
	defer c.Close()
	if err := c.Connect(); err != nil {
		t.Fatal(err)
	}
	c.useBy = c.useBy.Add(-2 * maxUnused) // the server's timeout passes
	(<-accepted).Close()
	if _, err := c.post(sqsProtocol("ListQueues"), time.Minute); err != nil {
		t.Error(err)
	}
}
