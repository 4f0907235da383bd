// Package provision applies a queue file to a server, and exports a server as a queue list. The CLI reaches the server through the AWS SDK,
// and --queues through the node's backend.
//
//	apply.go     creates and updates queues, topics and subscriptions, in an order that the server accepts
//	steps.go     lets that work overlap
//	compare.go   the changes that take an existing queue, topic or subscription to its definition
//	loss.go      what those changes delete
//	copies.go    lets topics send to their queues, and predicts refused copies
//	export.go    turns what a server reports into definitions that sqsd accepts
//	write.go     writes them as a queue list
package provision
