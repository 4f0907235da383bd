// Package model defines histories, which record what a test run observed, and violations, which report a broken guarantee. Its
// subpackages check a history against the semantics of SQS and SNS:
//
//   - [sqsd/model/spec] is an executable specification of a shard. It replays the raft log and compares every response at the log
//     position where its request took effect, which proves linearizability without a search.
//   - [sqsd/model/invariants] checks what clients observed, one property at a time. It does not need the log.
//   - [sqsd/model/linearize] searches for a linearization with porcupine, per message and per queue name. It does not need the log.
//   - [sqsd/model/check] runs all three.
//
// Package [sqsd/model/lists] has the operations on slices that they share with the simulator.
//
// The simulator supplies histories with a log. The Jepsen-style tests of real processes supply histories without one.
//
// # Soundness
//
// A checker reports only what is certainly wrong. If the outcome of a request is unknown, or clocks may differ by
// [History.Tolerance], a violation must hold in every case that this leaves open. The checkers are deterministic: they do not read
// the wall clock, and searches are bounded by a step count rather than a timeout.
//
// # Independence from the server
//
// These packages never import node, so the state machine and the specification are separate implementations. Both import wire and
// share its request and response types, validation and limits, including the rules for merging attributes, tags and policies. The
// checkers cannot detect a bug in that shared code; the tests of wire cover it. Package spec also mirrors the server's design for bounded
// steps, transfers and splits, because it predicts exact responses. Packages invariants and linearize know only the documented limits.
//
// # Files
//
//	history.go      client operations and committed commands
//	requests.go     what several kinds of requests and responses have in common
//	commands.go     log commands that do not come from clients: ticks, transfers and shard splits
//	recovery.go     rollbacks, and the commands of recoveries and imports
//	rejection.go    requests rejected by a limit, and the states that leaders may have seen
//	config.go       the server settings that affect results
//	sharding.go     the shard of each queue
//	reading.go      statistics read through the admin API
//	backup.go       the contents of backups and of repaired state
//	guarantee.go    G1 to G15
//	violation_*.go  a violated guarantee, as fields and as text
package model
