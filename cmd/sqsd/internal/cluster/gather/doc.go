// Package gather asks what is in all shards of the cluster, whichever nodes have them.
//
// A question goes to one member of each shard: to this node if it hears the shard's leader, which costs nothing; else to the leader; else, and
// if that takes long, to any node that has the shard. Nobody keeps a list of where shards are: each node is asked about those that are missing, and answers for
// those that it has. What cannot be learned is named, see [Missing].
//
// A backup is made in the same way ([Survey.Cut]).
package gather
