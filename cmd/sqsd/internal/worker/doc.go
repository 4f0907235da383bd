// Package worker implements "sqsd worker": an ordinary SQS consumer that passes messages to an HTTP target, and deletes those that the
// target has handled. It uses only the public API, so the server has no state for it.
//
//	policy.go    the state machine that tells a bad message from a bad target, and decides when to call, receive and release
//	job.go       the messages that the policy schedules together, and the result of a call
//	worker.go    the loop of a slot, which carries out the policy's decisions
//	settle.go    deletes messages, or returns them to the queue
//	queue.go     the calls to SQS, with their retries
//	lease.go     keeps received messages hidden until they are settled
//	target.go    the HTTP client, and whether the target accepts connections
//	protocol.go  the requests and responses of Lambda and of Elastic Beanstalk
//	retry.go     backoff, and the log lines of an outage
//	header.go    the user's request headers, and the redaction of their secrets
//	statuses.go  the statuses that mean success
//	metrics.go   the metrics and the readiness check
package worker
