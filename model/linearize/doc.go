// Package linearize checks histories for linearizability with porcupine.
//
// The search is exponential in the number of concurrent operations, so [Check] splits a history into partitions that can be checked
// independently: one per delivered message and one per queue name. Each search is bounded by a step count, which makes the verdict
// the same on every machine. A search that exhausts its steps reports [Unknown], never a violation.
//
// The files, in reading order:
//
//	linearize.go  partitions, the bounded search and the HTML visualization
//	message.go    the porcupine model of one message
//	name_*.go     the porcupine model of one queue name: existence, attributes, tags and permissions
package linearize
