// Package membership adds and removes nodes, moves replicas between them, and reports the membership status.
//
// Each server runs a [Reconciler], which also serves "sqsd members" and logs the changes that an operator needs to know about.
//
// The node registry's home is shard 0, or the control group in a cluster that has one (see package controller). The home's leader runs the
// controller ([Reconciler.RunController]), which collects every node's view, updates the registry, and asks each group's leader for one
// membership change at a time until the replicas are where they belong. Operators request changes by writing to the registry.
//
// A new node requests an ID from any member ([Join]) and is entered in the registry. A node that rejoins without its data also has its
// former ID removed ([Reconciler.CompleteJoin]).
//
// A new cluster has no registry until its controller's first round, and neither has the data of release 0.1.0. Meanwhile, the status
// follows from the local replicas.
//
// Only a shard's leader changes its membership. Requests reach it over the existing peer connections, as frames for a reserved shard ID.
// They are retried after lost frames, crashes and leader changes. That is safe because they are idempotent: each names a desired state
// rather than a step, and a leader that finds that state responds that it is done.
//
// The caller provides the replicas and the network, and closes them.
package membership
