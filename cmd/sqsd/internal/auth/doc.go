// Package auth asks policies who may do what, as package access evaluates them. It stands in front of the node's backend.
//
// A call is judged by the leader of its queue's shard, right before it is carried out ([Judge]). That leader has the policy of the queue,
// and the users whom all nodes know (package users). So what is changed there is in force from the answer on. The policies of callers who
// are in a credentials file are known to the node that takes the call: it asks them before, and what they say goes with the call.
//
// A few calls need several permissions, look at other queues first, or are about no single one. The node that takes them asks leaders
// for the policies and for the users, and decides. So do the console and those who ask why something is allowed or denied.
//
// Calls without a wire.Access are those of the node itself and of its operators. No policy is asked about them.
package auth
