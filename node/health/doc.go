// Package health decides whether a cluster is healthy, and whether some of its nodes can be stopped without costing a quorum.
//
// Both verdicts are pure functions of a [Survey], for which any node queries all others. A survey uses no cached liveness and needs no
// quorum. Only a response counts as evidence, so a lost request can turn a verdict negative, but never positive.
//
//	survey.go   collecting the evidence
//	group.go    the state of one raft group, and which of its voters count
//	verdict.go  "healthy": the kinds of problems, and those of nodes and pending operations
//	repair.go   the problems of replication, and what their repair waits for
//	stop.go     "safe to stop"
//	startup.go  whether a node has caught up since its start
//	catch_up.go the progress of replicas that are far behind
package health
