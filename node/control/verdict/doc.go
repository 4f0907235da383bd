// Package verdict answers three questions, each as a pure function of a [survey.View]. docs/internals/membership.md has their rules.
//
//	serve.go    can this node serve?
//	stop.go     is it safe to stop some nodes?
//	rollout.go  may a rollout continue after this node's start?
//	gate.go     the state between two verdicts on a rollout
package verdict
