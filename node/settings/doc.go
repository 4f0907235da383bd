// Package settings lets the nodes of a cluster agree on the settings that affect all of them, so that one node's flags and files
// never decide for the cluster (G15).
//
// A node's own values are only its vote. It collects its peers' votes when it starts, when its files change and when its connections
// change. A value that a majority of the nodes vote for becomes the cluster's; without a majority the previous value stays. The result is a
// versioned record, which every node stores and passes on. A node runs with the record's values, and serves nothing after a start until a
// peer has confirmed or replaced its record.
//
// A single-node server keeps a record too, so that on any node an omitted flag can keep its stored value (stored.go).
//
// The record also has the rights of the cluster's profiles, so a node whose credentials file has another version of one serves it like its
// peers ([View.Grants]). It does so only once it cannot have missed a revocation while it was down ([View.CheckCurrent]).
//
// The record is not in a raft log, because a node needs it to authenticate a request for any shard, and must not depend on another shard's
// quorum for that. It needs no format upgrade either. Applying an entry never reads it: leaders stamp what they decide into their entries.
package settings
