// Package health has the verdicts of the admin API: whether a cluster is healthy, and whether some of its nodes can be stopped without
// costing a quorum. Both are pure functions of a [Survey], which wraps the view of node/control/survey.
//
//	survey.go   the view
//	verdict.go  "healthy": the kinds of problems, and those of nodes and pending operations
//	repair.go   the problems of replication, and what their repair waits for
//	stop.go     "safe to stop"
//	catch_up.go the progress of replicas that are far behind
package health
