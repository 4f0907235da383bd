// Package fastpath answers the usual requests of an SQS client with less work than net/http.
//
// A [Listener] stands between a listener and an http.Server. It reads each connection itself as long as its requests are plain: a POST
// with a Content-Length, whose head comes at once and has nothing in it that needs thought. At the first request that is otherwise, the
// http.Server accepts the connection, which looks new to it, and keeps it. So nothing is decided here about broken, old or clever HTTP.
//
// What is saved: headers that are as in the last request of a connection are not read again, and only requests that may wait for long
// have a goroutine and a context of their own. A handler must not keep a request or its header after it has answered.
package fastpath
