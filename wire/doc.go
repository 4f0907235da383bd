// Package wire implements the Amazon SQS and SNS APIs at the protocol level: request and response types, errors, the HTTP codecs, signature
// verification, and every validation rule that depends only on the request.
//
// [Handler] detects the protocol (AWS JSON 1.0 or AWS Query), reads a bounded body, authenticates the caller with a [Verifier], decodes
// the request, resolves the queue URL to a name, validates the request and passes it to a [Backend]. Both protocols share the request
// types and their validation, so a request that reaches the backend is well formed and within every limit that does not depend on the
// queue. The backend enforces the remaining rules, such as MaximumMessageSize. Those that are pure functions of attribute values are
// provided here: [CheckAttributes], [MergeAttributes], [MergeTags], [AddStatement], [ParseRedrivePolicy], [DeduplicationID] and others.
//
// The backend works with queue names and returns complete messages and attribute sets. The handler converts names to URLs, filters the
// attributes as requested, and encodes the response in the caller's protocol.
//
// SNS requests take the same path (sns.go). They address a topic instead of a queue; see [Resource].
//
// The handler itself responds to the STS action GetCallerIdentity, and creates missing queues if [Config.AutoCreateQueues] is set.
//
// An [Error] is a [Code] and a message. One table maps each code to its JSON type, Query code and HTTP status.
//
// The package imports only its own subpackages and starts no goroutines. Its only state is buffer pools and derived signing keys.
// docs/sqs-semantics.md specifies the SQS behavior that it follows.
package wire
