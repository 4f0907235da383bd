// Package fastpath serves common SQS requests with less overhead than net/http.
//
// A [Listener] sits between a net.Listener and an http.Server. It serves a connection itself as long as the requests are plain: an
// HTTP/1.1 POST with a Content-Length, whose header arrives in one read and uses no special features. At the first other request it passes
// the connection to the http.Server permanently. Malformed, legacy and advanced HTTP is therefore always handled by net/http.
//
// The savings: header lines that are unchanged since the connection's previous request are not parsed again, and only requests that may
// wait get their own goroutine and context. A handler must not retain a request or its header after it returns.
package fastpath
