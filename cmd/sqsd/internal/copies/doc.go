// Package copies explains to people why a queue does not get a topic's messages, and lets a topic deliver to a queue. Doctor, the
// console, the CLI and queue files all use it, so they name the same causes and remedies. The shards make the actual decisions.
//
//	topic.go          describes a topic's subscriptions and predicts their refusals
//	problem.go        the wording of causes and remedies
//	dry_run.go        predicts the outcome of one message
//	filter_change.go  reports filter policies whose meaning has changed
//	grant.go          adds a topic to the text of a queue policy, and removes it
//	editor.go         writes queue policies in spite of concurrent writers
package copies
