// Package chaos does what SQS may do and rarely does: it stands between the front end and the node, and neither knows of it.
//
// What happens to a call follows from the seed, the queue, the action, and which call of that action on that queue it is. So a client with
// one connection sees the same again. Each kind of mishap is drawn by itself: another rate of one changes nothing about the others.
//
// A message has a mishap only when it is delivered for the first time. So each costs it one delivery at most, and a client without mistakes
// finds nothing in a dead-letter queue whose maxReceiveCount is more than one.
package chaos
