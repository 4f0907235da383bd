package testserver

import (
	"net"
	"net/http"
	"sync"
)

// Web is an HTTP server on a free loopback port. It leaves no goroutines behind after Close.
type Web struct {
	URL string

	http  http.Server
	ended sync.WaitGroup // counts the server and its connections
}

// Listen starts serving h.
func Listen(h http.Handler) (*Web, error) {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		return nil, err
	}
	w := &Web{URL: "http://" + l.Addr().String()}
	w.http = http.Server{Handler: h, ConnState: func(_ net.Conn, state http.ConnState) {
		switch state {
		case http.StateNew:
			w.ended.Add(1)
		case http.StateClosed:
			w.ended.Done()
		}
	}}

	w.ended.Go(func() { w.http.Serve(l) })
	return w, nil
}

// Close closes all connections and waits for their handlers to return.
func (w *Web) Close() {
	w.http.Close()
	w.ended.Wait()
}
