// Package adminclient finds a node's admin API, at its socket or its admin endpoint, and calls it: see [Client]. Its errors distinguish a
// [Rejection] from an [UnknownOutcome].
//
// Queue and topic commands also use the SQS endpoint. They share a [Target] with the client, and a [Route] keeps both on one server.
package adminclient
