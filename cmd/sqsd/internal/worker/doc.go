// Package worker implements "sqsd worker": an ordinary SQS consumer that passes messages to an HTTP target, and deletes those that the
// target has handled. It uses only the public API, so the server has no state for it.
//
// Every receive counts towards a message's dead-letter queue. A slot therefore receives only when it is free and the target is up, and it
// keeps what it has received through a short outage of the target.
//
//	worker.go    the loop of a slot: receive, call, settle
//	queue.go     the calls to SQS, with their retries
//	lease.go     keeps a batch hidden while a slot works on it
//	target.go    the HTTP client, and whether the target is up
//	breaker.go   limits the receives that a target without responses can waste
//	protocol.go  the requests and responses of Lambda and of Elastic Beanstalk
//	retry.go     backoff, and the log lines of an outage
//	header.go    the user's request headers, and the redaction of their secrets
//	statuses.go  the statuses that mean success
//	metrics.go   the metrics and the readiness check
package worker
