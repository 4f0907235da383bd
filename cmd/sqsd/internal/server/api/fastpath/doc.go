// Package fastpath serves common SQS requests with less overhead than net/http, with or without TLS.
//
// A [Listener] sits between a net.Listener and an http.Server, whose handler, hooks and timeouts it uses. It serves a connection itself as
// long as the requests are simple: an HTTP/1.1 POST with a Content-Length and a short header that uses no special features. At the first
// other request it passes the connection to the http.Server permanently. Malformed, legacy and advanced HTTP, and failed TLS handshakes,
// are therefore always handled by net/http.
//
// The savings: header lines that are unchanged since the connection's previous request are not parsed again, and only requests that may
// wait get their own goroutine and context. A handler must not retain a request or its header after it returns. Package api's
// BenchmarkHTTPServers shows a fifth less CPU time per request, client included. Below a tenth, this package would not be worth its code.
//
// Clients get the same responses on both paths; the differential tests compare them with those of net/http alone. Only the framing can
// differ: where net/http would send a response in chunks, the fast path sends its length.
package fastpath
