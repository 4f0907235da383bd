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
//
// # Files
//
//	operations                     action.go, request.go, response.go, backend.go, send.go, batch.go, attempt.go
//	further operations             visibility.go, move_task.go, sts.go
//	operations that only sqsd has  peek.go, discard.go, undelete.go
//	validation                     validate.go, validate_stored.go, limits.go
//	errors                         errors.go, reason.go, reason_table.go
//	names and basic types          resource.go, name.go, arn.go, value.go
//	messages                       message.go, number.go, digest.go, encrypted.go
//	queue attributes and tags      attribute.go, attribute_access.go, extension.go, redrive.go, tag.go
//	settings that only sqsd has    setting_*.go
//	access policies                policy.go, policy_*.go, permission.go
//	topics                         topic.go, topic_*.go, subscription.go, publish.go, notification.go, filter_input.go
//	the two protocols              codec_json.go, codec_json_*.go, codec_query.go, codec_query_request.go
package wire
