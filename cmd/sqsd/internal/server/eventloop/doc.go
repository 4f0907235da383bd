// Package eventloop runs a node's replicas on goroutines. It implements [host.Loops] for production.
//
// An event loop is one goroutine with an inbox. Each shard is permanently assigned to one loop, so all of a replica's events run on one
// goroutine: API requests, frames from peers, disk completions and timers. A loop takes everything in its inbox, passes it to the replicas,
// advances each affected replica once, and sleeps when the inbox is empty. Events that arrive in the meantime form the next batch.
//
// The caller provides the disk and the transport, and closes them.
package eventloop
