// Package membership is how nodes come to a cluster and leave it, which of them have which shards, and what an operator knows of that.
//
// A server has a [Reconciler], which the command "sqsd members" asks. What an operator must know without asking, it logs.
//
// Shard 0 has the record of nodes, which says who is to stay and who leaves. The node that leads that shard is the steward
// ([Reconciler.Place]). It looks what all nodes know and say of themselves, keeps the record, and asks the leaders of shards for one
// change after another, until the shards live where they should. Whoever wants something of a node has it written into the record.
//
// A new node asks any node of the cluster for a number ([Apply]), and is entered in the record. If it is a node that comes back without its
// data, it has its old number removed ([Reconciler.Settle]).
//
// Before format 3 there is no record. Then a new node becomes a learner of shard 0 for its number, and its own reconciler makes it a
// voter everywhere.
//
// Only a shard's leader changes its members. Reconcilers ask it over the connections that the nodes have anyway: a membership request is a
// frame of a shard that no cluster has, which nodes that do not know of it drop. Frames get lost, nodes die and leaders change; the request
// is then repeated. That is safe, because each names the state that is to be and not a step towards it, and a leader that finds it so
// answers that it is done.
//
// The reconciler is given the node's replicas and its network, and owns neither. Package server runs it.
package membership
