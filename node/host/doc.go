// Package host presents the replicas of one node as a whole. It opens them, routes each request to the shard that holds its queue, and
// reads their status and their state at a backup barrier.
//
// Each replica lives on an event loop, which the caller provides as [Loops]. The methods of [Host] run in tasks (package task): they post
// events to the loops and wait for the results.
package host
