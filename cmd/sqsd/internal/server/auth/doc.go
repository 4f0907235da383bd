// Package auth authorizes API requests against the policies that package iam evaluates. Its Authorizer wraps the node's backend.
//
// The leader of a queue's shard authorizes a request immediately before it executes it ([LeaderCheck]). The leader has the queue policy
// and the replicated user database (package users), so a change to either takes effect as soon as it is acknowledged. Users from a
// credentials file are known only to the node that receives the request: that node evaluates their identity policies and sends the result
// with the request.
//
// Some requests need several permissions, read other queues first, or concern no single queue. The receiving node authorizes these itself,
// with policies and users that it reads from the leaders. The console and `sqsd access test` do the same.
//
// Authorization fails closed: if a policy, a user or a list of queues cannot be read, the request fails with that error. A request without
// a wire.Access comes from the node itself or from an operator, and no policy applies to it.
package auth
