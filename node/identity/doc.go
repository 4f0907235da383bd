// Package identity detects nodes whose disk was lost, replaced or rolled back, and keeps them out of the cluster.
//
// Raft is safe only if a node never forgets a vote or an acknowledged entry. A node that restarts on an empty disk, or on an older copy of
// its data, has forgotten both. To detect this, each data directory gets a random [DataID] and each start is a numbered [Incarnation].
// Peers exchange them in every connection handshake and record them durably; see [Identity] for the protocol. The handshake also spreads
// the nodes' addresses ([AddressBook]).
//
// A rollback within one incarnation is invisible here. Package replica detects it per shard, by comparing a restarted peer's log with what
// that peer had acknowledged.
//
// Like a replica, an Identity is passive and deterministic: the server and the simulator supply its store and carry its messages.
package identity
