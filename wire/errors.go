package wire

import (
	"fmt"
	"strings"
	"unicode/utf8"
)

// Code is a kind of error. The table below maps it to what each protocol calls it.
type Code uint8

// The errors that sqsd answers. Names follow the shapes of the API model and of its framework.
const (
	BatchEntryIdsNotDistinct Code = iota + 1
	BatchRequestTooLong
	EmptyBatchRequest
	InvalidAddress
	InvalidAttributeName
	InvalidAttributeValue
	InvalidBatchEntryID
	InvalidMessageContents
	OverLimit
	PurgeQueueInProgress
	QueueDeletedRecently
	QueueDoesNotExist
	QueueNameExists
	ReceiptHandleIsInvalid
	RequestThrottled
	ResourceNotFound
	TooManyEntriesInBatchRequest
	UnsupportedOperation
	InvalidParameterValue
	MissingParameter
	AccessDenied
	UnrecognizedClient
	InvalidSignature
	IncompleteSignature
	UnknownOperation
	Serialization
	InternalFailure
	ServiceUnavailable
	ExpiredToken
	InvalidSecurity
	EmptyValue // of entries of batches only

	// Only SNS has these.
	NotFound
	ValidationError
	TagLimitExceeded
	SubscriptionLimitExceeded
	FilterPolicyLimitExceeded
)

const (
	modelled  = "com.amazonaws.sqs#"
	ofSNS     = "com.amazonaws.sns#"
	framework = "com.amazon.coral.service#"
	legacy    = "AWS.SimpleQueueService."
)

// codeInfo says how the protocols spell a code.
type codeInfo struct {
	shape  string // __type, with its namespace
	query  string // the code of the Query protocol, of batch entries and of the x-amzn-query-error header
	status int    // HTTP status
}

// codes is the one place where errors get their names and statuses, which are those of SQS (sqs-semantics 7).
var codes = [...]codeInfo{
	BatchEntryIdsNotDistinct:     {modelled + "BatchEntryIdsNotDistinct", legacy + "BatchEntryIdsNotDistinct", 400},
	BatchRequestTooLong:          {modelled + "BatchRequestTooLong", legacy + "BatchRequestTooLong", 400},
	EmptyBatchRequest:            {modelled + "EmptyBatchRequest", legacy + "EmptyBatchRequest", 400},
	InvalidAddress:               {modelled + "InvalidAddress", "InvalidAddress", 404},
	InvalidAttributeName:         {modelled + "InvalidAttributeName", "InvalidAttributeName", 400},
	InvalidAttributeValue:        {modelled + "InvalidAttributeValue", "InvalidAttributeValue", 400},
	InvalidBatchEntryID:          {modelled + "InvalidBatchEntryId", legacy + "InvalidBatchEntryId", 400},
	InvalidMessageContents:       {modelled + "InvalidMessageContents", "InvalidMessageContents", 400},
	OverLimit:                    {modelled + "OverLimit", "OverLimit", 403},
	PurgeQueueInProgress:         {modelled + "PurgeQueueInProgress", legacy + "PurgeQueueInProgress", 403},
	QueueDeletedRecently:         {modelled + "QueueDeletedRecently", legacy + "QueueDeletedRecently", 400},
	QueueDoesNotExist:            {modelled + "QueueDoesNotExist", legacy + "NonExistentQueue", 400},
	QueueNameExists:              {modelled + "QueueNameExists", "QueueAlreadyExists", 400},
	ReceiptHandleIsInvalid:       {modelled + "ReceiptHandleIsInvalid", "ReceiptHandleIsInvalid", 404},
	RequestThrottled:             {modelled + "RequestThrottled", "RequestThrottled", 403},
	ResourceNotFound:             {modelled + "ResourceNotFoundException", "ResourceNotFoundException", 404},
	TooManyEntriesInBatchRequest: {modelled + "TooManyEntriesInBatchRequest", legacy + "TooManyEntriesInBatchRequest", 400},
	UnsupportedOperation:         {modelled + "UnsupportedOperation", legacy + "UnsupportedOperation", 400},
	InvalidParameterValue:        {framework + "InvalidParameterValueException", "InvalidParameterValue", 400},
	MissingParameter:             {framework + "MissingRequiredParameterException", "MissingParameter", 400},
	AccessDenied:                 {framework + "AccessDeniedException", "AccessDenied", 403},
	UnrecognizedClient:           {framework + "UnrecognizedClientException", "InvalidClientTokenId", 403},
	InvalidSignature:             {framework + "InvalidSignatureException", "SignatureDoesNotMatch", 403},
	IncompleteSignature:          {framework + "IncompleteSignatureException", "IncompleteSignature", 400},
	UnknownOperation:             {framework + "UnknownOperationException", "InvalidAction", 400},
	Serialization:                {framework + "SerializationException", "MalformedInput", 400},
	InternalFailure:              {framework + "InternalFailure", "InternalFailure", 500},
	ServiceUnavailable:           {framework + "ServiceUnavailableException", "ServiceUnavailable", 503},
	ExpiredToken:                 {framework + "ExpiredTokenException", "ExpiredToken", 403},
	InvalidSecurity:              {modelled + "InvalidSecurity", "InvalidSecurity", 403},
	EmptyValue:                   {framework + "EmptyValueException", "EmptyValue", 400},

	NotFound:                  {ofSNS + "NotFound", "NotFound", 404},
	ValidationError:           {ofSNS + "ValidationError", "ValidationError", 400},
	TagLimitExceeded:          {ofSNS + "TagLimitExceeded", "TagLimitExceeded", 400},
	SubscriptionLimitExceeded: {ofSNS + "SubscriptionLimitExceeded", "SubscriptionLimitExceeded", 403},
	FilterPolicyLimitExceeded: {ofSNS + "FilterPolicyLimitExceeded", "FilterPolicyLimitExceeded", 403},
}

// Shape is the value of __type in the JSON protocol.
func (c Code) Shape() string { return codes[c].shape }

// Query is the code as the Query protocol and batch entries spell it. It is unique among codes.
func (c Code) Query() string { return codes[c].query }

// Status is the HTTP status.
func (c Code) Status() int { return codes[c].status }

// SenderFault says whether the caller made the error (4xx) or the server (5xx).
func (c Code) SenderFault() bool { return codes[c].status < 500 }

// Known says whether c is in the table; codes read from a peer are checked with it.
func (c Code) Known() bool { return c > 0 && int(c) < len(codes) }

// Error is the rejection of a request or of a batch entry.
type Error struct {
	Code Code
	Text string
	// LeaderLost is set on ServiceUnavailable if the leader that had the request is gone. The request may have been executed, and a new
	// leader will be elected. Clients do not see this field.
	LeaderLost bool
	// RetryImmediately is set on ServiceUnavailable if clients may retry without waiting.
	RetryImmediately bool
}

// Errorf makes an Error with a formatted text, of which at most 2 KiB are kept. Bytes that are no text, and characters
// that one of the protocols cannot carry, become question marks.
func Errorf(c Code, format string, args ...any) *Error {
	return &Error{Code: c, Text: Truncate(legible(fmt.Sprintf(format, args...)), maxErrorText)}
}

func (e *Error) Error() string { return e.Code.Query() + ": " + e.Text }

// The texts that SQS uses over and over. Some applications look for them.

// BadValue says that a parameter's value is invalid and why.
func BadValue(parameter, value, why string) *Error {
	return Errorf(InvalidParameterValue, "Value %s for parameter %s is invalid. Reason: %s", Clip(value), parameter, why)
}

// Missing is the error for an absent required parameter.
func Missing(parameter string) *Error {
	return Errorf(MissingParameter, "The request must contain the parameter %s.", parameter)
}

// UnknownAttribute refuses an attribute name.
func UnknownAttribute(name string) *Error {
	return Errorf(InvalidAttributeName, "Unknown Attribute %s.", Clip(name))
}

// BadAttribute refuses an attribute's value.
func BadAttribute(name string) *Error {
	return Errorf(InvalidAttributeValue, "Invalid value for the parameter %s.", name)
}

// InvalidReceiptHandle rejects a value that no queue has issued as a receipt handle.
func InvalidReceiptHandle(text string) *Error {
	return Errorf(ReceiptHandleIsInvalid, `The input receipt handle "%s" is not a valid receipt handle.`, Clip(text))
}

// AbsentQueue begins the text of every QueueDoesNotExist error.
const AbsentQueue = "The specified queue does not exist"

// NoSuchQueue says that the queue does not exist.
func NoSuchQueue() *Error { return Errorf(QueueDoesNotExist, AbsentQueue+".") }

// MissingARN converts QueueDoesNotExist into the error for a queue that a parameter names by ARN. It returns other errors unchanged.
func MissingARN(err *Error, parameter, arn string) *Error {
	if err.Code != QueueDoesNotExist {
		return err
	}
	return Errorf(ResourceNotFound, "The queue %s that the parameter %s names does not exist.", arn, parameter)
}

// InvalidToken is the error for an unknown access key or a wrong session token.
func InvalidToken() *Error {
	return Errorf(UnrecognizedClient, "The security token included in the request is invalid.")
}

// TokenExpired is the error for an expired access key.
func TokenExpired() *Error {
	return Errorf(ExpiredToken, "The security token included in the request is expired.")
}

const (
	// MaxEcho bounds how much of a value an error repeats, in bytes. The text can still be longer where it quotes what it
	// repeats, or repeats several values.
	MaxEcho = 1024
	// maxEchoedName bounds how much of a name or an ID an error repeats, in bytes.
	maxEchoedName = 128
	// maxErrorText bounds the text of an error, in bytes.
	maxErrorText = 2 * MaxEcho
)

// legible replaces everything that no message body may have by question marks.
func legible(text string) string {
	if isText(text) {
		return text
	}
	return strings.Map(func(r rune) rune {
		if r == utf8.RuneError || !isText(string(r)) {
			return '?'
		}
		return r
	}, text)
}

// Clip is what an error repeats of a value.
func Clip(value string) string { return Truncate(value, MaxEcho) }

// Truncate shortens a text to at most limit bytes, ending in an ellipsis if anything was removed.
func Truncate(text string, limit int) string {
	const ellipsis = "..."
	if len(text) <= limit {
		return text
	}
	end := limit - len(ellipsis)
	for end > 0 && !utf8.RuneStart(text[end]) {
		end--
	}
	return text[:end] + ellipsis
}
