// Package testserver is the in-memory server for tests: one replica on an in-memory disk, with a clock that tests can advance.
//
// It runs the same package replica as a production server, but has no files, peers or goroutines. The caller of a request does the
// replica's work (engine.go), so a request has taken effect when it returns, and an idle server does nothing.
//
// Requests pass through package chaos, which injects faults, and package timeline records what happens to each message. A reset replaces
// the replica and both of these (instance.go), and may carry the queues and topics over (catalog.go, isolate.go).
//
// Package sqsdtest serves it inside a Go test, and package server as sqsd --test. Every user of sqsdtest compiles it, so it imports neither
// Pebble nor the metrics library.
package testserver
