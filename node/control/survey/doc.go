// Package survey gives a node its view of the cluster. Each node describes itself in a [Report], and the [Collector] combines the reports
// in an immutable [View], which defines membership and quorum. Package verdict, package health, the controller and recovery read that view.
//
// A survey needs no quorum. Only a response counts as evidence, so a lost request can turn a verdict negative, but never positive.
//
//	report.go   what a node says about itself
//	parts.go    assembling a report
//	collect.go  querying the nodes
//	view.go     which nodes count, and which of them are down
//	group.go    the state of one raft group, and which of its voters have caught up
//	progress.go the progress of replicas that are far behind
package survey
