// Package admin is where those who run a node reach it: health checks, metrics of the node and of its queues, the state of the
// cluster, and a look into queues.
//
// It has a listener of its own, so that clients who take all connections of the SQS endpoint do not hide how the node is.
// Health checks and the node's metrics are served at the SQS endpoint too, for load balancers and where one port is all there
// is.
//
// Whoever may do everything is known by the system: they can open a socket in the data directory, which is for the node's own user and
// for root. Where requests need no signature, programs of the same machine may do most of it by the listener, too.
package admin
