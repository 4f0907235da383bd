// Package wire defines the Amazon SQS and SNS APIs: request and response types, errors, limits, and every validation rule that depends
// only on the request. Package httpapi serves them over HTTP, package sigv4 verifies signatures, and package units parses the durations,
// sizes and rates in settings.
//
// A [Request] addresses a [Resource]: a queue or a topic. [DecodeJSON] and [Form] decode it from either AWS protocol, and [Validate]
// checks it, so a request that reaches a [Backend] is well formed and within every limit that does not depend on the resource. The backend
// enforces the remaining rules, such as MaximumMessageSize. Those that are pure functions of attribute values are provided here:
// [CheckAttributes], [MergeAttributes], [MergeTags], [AddStatement], [ParseRedrivePolicy], [DeduplicationID] and others.
//
// A backend works with names, and returns complete messages and attribute sets.
//
// An [Error] is a [Code] and a message. One table maps each code to its JSON type, Query code and HTTP status. Another has
// each [Reason] for ServiceUnavailable, with its text and whether the request may have been executed.
//
// docs/reference/sqs-semantics.md specifies the SQS behavior that the package follows.
package wire
