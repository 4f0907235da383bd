// Package api is where clients reach a node: the SQS API over HTTP or HTTPS.
//
// What a request means is for package wire, and who answers it for package host. This package bounds the time that a client
// can take, and by package limit its memory and connections; believes or ignores what a proxy says; and logs a panic of the front end,
// which touches no queue. What load balancers and operators ask at this port goes to package operator.
//
// It is given a listener, which it owns, and a backend. Only package server imports it.
package api
