// Package httpapi serves the APIs of package wire over HTTP.
//
// [Handler] detects the protocol (AWS JSON 1.0 or AWS Query), reads a bounded body, authenticates the caller, decodes the request,
// resolves its queue URL or topic ARN to a name, validates it and passes it to a [wire.Backend]. It then converts names to URLs and ARNs,
// selects the requested attributes, and encodes the response in the caller's protocol. SNS has only the Query protocol (sns.go).
//
// The handler itself responds to the two STS actions, and creates missing queues if [Config.AutoCreateQueues] is set.
package httpapi
