package wire

import (
	"net/netip"
	"time"
)

// Request is a decoded and validated API call. It is implemented by pointers to the …Request structs of this package, which must not be
// modified after validation.
type Request interface {
	// Action returns the name of the API operation, for example "SendMessage".
	Action() string
	// Resource returns the queue or topic that the request addresses.
	Resource() Resource
	// By returns the request's caller.
	By() *Caller
}

// Caller describes the client that made a request. The front end fills it in, and it travels with the request into the raft log.
type Caller struct {
	// Identity is the access key that signed the request. It is empty when authentication is off.
	Identity string `json:"-"`
	// UserID is the caller's ID as GetCallerIdentity reports it, which becomes a message's SenderId in place of Identity. It is set only for
	// signed deletes and sends to a queue, and Address only for deletes. Both are cleared for a shard whose format lacks them.
	UserID  string     `json:"-"`
	Address netip.Addr `json:"-"`
	// Access is nil if the request bypasses authorization: it comes from a node or the account's owner, or authentication is off.
	Access *Access `json:"-"`
	// Attempt is set only for sends and publishes.
	Attempt Attempt `json:"-"`
	// Retries is set if the SDK has attempts left, and LastAttempt if it has none. Neither is set if the client states no limit. These
	// fields and the following ones stay on the node that received the request.
	Retries     bool `json:"-"`
	LastAttempt bool `json:"-"`
	// Proxied is set if a proxy has given the request an X-Request-Id, and may replay it at another node.
	Proxied bool `json:"-"`
	// Resubmitted is set if this node has submitted the same Attempt before.
	Resubmitted bool `json:"-"`
	// Waited is how long the request has already waited on this node. Each layer that waits or submits it again passes the sum on.
	Waited time.Duration `json:"-"`
}

// Access is the request context against which policies are evaluated.
type Access struct {
	// Principal is the ARN of the caller. It is empty if the request was not signed.
	Principal string
	// Address is the client's IP address. It is zero if a proxy hides it, and for a copy from a topic, which has none.
	Address netip.Addr
	// Secure is true if the client used TLS.
	Secure bool
	// Allowed is true if the caller's identity policies allow the request. The resource policy can still deny an allowed request, or allow
	// one that they do not cover.
	Allowed bool
	// SourceARN is the topic's ARN if the request is a copy from a topic, and empty otherwise.
	SourceARN string
}

// By returns c, so that embedding Caller makes it part of a request.
func (c *Caller) By() *Caller { return c }

// QueueRequest is a request that addresses one existing queue by URL.
type QueueRequest interface {
	Request
	// Ref returns the queue that the request addresses.
	Ref() *QueueRef
}

// QueueRef names the queue of a request.
type QueueRef struct {
	Caller
	// QueueURL is the URL as the client sent it.
	QueueURL string `json:"QueueUrl"`
	// Name is the queue name that the front end read from the URL (its last path segment, or a bare name).
	Name string `json:"-"`
}

// Ref returns r, so that embedding QueueRef makes a request a [QueueRequest].
func (r *QueueRef) Ref() *QueueRef { return r }

// Resource implements [Request].
func (r *QueueRef) Resource() Resource { return Queue(r.Name) }

// CreateQueueRequest creates a queue. It also succeeds if the queue exists with matching attributes.
type CreateQueueRequest struct {
	Caller
	QueueName  string
	Attributes Pairs `json:",omitempty"`
	Tags       Pairs `json:"tags,omitempty"`
}

// DeleteQueueRequest deletes a queue and its messages.
type DeleteQueueRequest struct {
	QueueRef
}

// GetQueueURLRequest looks a queue up by name.
type GetQueueURLRequest struct {
	Caller
	QueueName              string
	QueueOwnerAWSAccountID string `json:"QueueOwnerAWSAccountId,omitempty"`
}

// ListQueuesRequest lists queues in name order.
type ListQueuesRequest struct {
	Caller
	QueueNamePrefix string `json:",omitempty"`
	MaxResults      OptInt `json:",omitzero"`
	NextToken       string `json:",omitempty"`
	// After is the last name of the previous page, decoded from NextToken by the front end.
	After string `json:"-"`
}

// GetQueueAttributesRequest reads attributes and exact counters.
type GetQueueAttributesRequest struct {
	QueueRef
	AttributeNames Names `json:",omitempty"`
}

// SetQueueAttributesRequest changes attributes atomically.
type SetQueueAttributesRequest struct {
	QueueRef
	Attributes Pairs
}

// PurgeQueueRequest deletes the messages of a queue, whatever their state.
type PurgeQueueRequest struct {
	QueueRef
}

// SendMessageRequest sends one message.
type SendMessageRequest struct {
	QueueRef
	NewMessage
}

// NewMessage is a message as a client sends it, alone or in a batch.
type NewMessage struct {
	MessageBody             string
	DelaySeconds            OptInt            `json:",omitzero"`
	MessageAttributes       MessageAttributes `json:",omitempty"`
	MessageSystemAttributes MessageAttributes `json:",omitempty"`
	MessageGroupID          string            `json:"MessageGroupId,omitempty"`
	MessageDeduplicationID  string            `json:"MessageDeduplicationId,omitempty"`
	// emptyGroupID and emptyDedupID are true if the client sent the ID as an empty string, which causes a different error than omitting it.
	// Validation clears both.
	emptyGroupID, emptyDedupID bool
	// inheritsTrace is true if the trace header comes from the HTTP request, and therefore has no digest.
	inheritsTrace bool
	// attributesMD5 and systemMD5 hold the digests of the original attributes if validation modified them, and are empty otherwise. The
	// response must carry the original digests, because SDKs verify them.
	attributesMD5, systemMD5 string
}

// SendMessageBatchRequest sends up to ten messages, in order.
type SendMessageBatchRequest struct {
	QueueRef
	Entries Batch[SendMessageBatchEntry]
}

// SendMessageBatchEntry is one message of a batch.
type SendMessageBatchEntry struct {
	ID string `json:"Id"`
	NewMessage
	// Err is set by validation if this entry is invalid. The backend then reports the entry in Failed.
	Err *Error `json:"-"`
}

// ReceiveMessageRequest receives up to ten messages, optionally long polling for the first.
type ReceiveMessageRequest struct {
	QueueRef
	AttributeNames              Names  `json:",omitempty"`
	MessageSystemAttributeNames Names  `json:",omitempty"`
	MessageAttributeNames       Names  `json:",omitempty"`
	MaxNumberOfMessages         OptInt `json:",omitzero"`
	VisibilityTimeout           OptInt `json:",omitzero"`
	WaitTimeSeconds             OptInt `json:",omitzero"`
	ReceiveRequestAttemptID     string `json:"ReceiveRequestAttemptId,omitempty"`
	// OriginalMax is the client's MaxNumberOfMessages, if a leader has lowered that of a receive that can be retried.
	OriginalMax uint32 `json:"-"`
}

// IsRetryable reports whether a repetition of the request returns the same messages.
func (r *ReceiveMessageRequest) IsRetryable() bool {
	return IsFIFO(r.Name) && r.ReceiveRequestAttemptID != ""
}

// DeleteMessageRequest deletes the message identified by a receipt handle.
type DeleteMessageRequest struct {
	QueueRef
	ReceiptHandle string
}

// DeleteMessageBatchRequest deletes up to ten messages.
type DeleteMessageBatchRequest struct {
	QueueRef
	Entries Batch[DeleteMessageBatchEntry]
}

// DeleteMessageBatchEntry is one receipt handle of a batch.
type DeleteMessageBatchEntry struct {
	ID            string `json:"Id"`
	ReceiptHandle string
	Err           *Error `json:"-"`
}

// ChangeMessageVisibilityRequest sets the visibility timeout of an in-flight message, counted from now.
type ChangeMessageVisibilityRequest struct {
	QueueRef
	ReceiptHandle     string
	VisibilityTimeout OptInt `json:",omitzero"`
}

// ChangeMessageVisibilityBatchRequest sets the visibility timeouts of up to ten in-flight messages.
type ChangeMessageVisibilityBatchRequest struct {
	QueueRef
	Entries Batch[ChangeMessageVisibilityBatchEntry]
	Mode    VisibilityMode `json:"-"`
}

// ChangeMessageVisibilityBatchEntry is one visibility change in a batch.
type ChangeMessageVisibilityBatchEntry struct {
	ID                string `json:"Id"`
	ReceiptHandle     string
	VisibilityTimeout OptInt `json:",omitzero"`
	Err               *Error `json:"-"`
}

// ListDeadLetterSourceQueuesRequest lists, in name order, the queues whose redrive policy names a queue.
type ListDeadLetterSourceQueuesRequest struct {
	QueueRef
	MaxResults OptInt `json:",omitzero"`
	NextToken  string `json:",omitempty"`
	// After is the last name of the previous page, decoded from NextToken by validation.
	After string `json:"-"`
	// Subscribers lists instead the queues whose subscription to a topic has this dead-letter queue. Clients cannot set it.
	Subscribers bool `json:"-"`
}

// TagQueueRequest adds tags to a queue and overwrites those with the same key.
type TagQueueRequest struct {
	QueueRef
	Tags Pairs
}

// UntagQueueRequest removes tags by key; keys that the queue does not have are ignored.
type UntagQueueRequest struct {
	QueueRef
	TagKeys Names
}

// ListQueueTagsRequest reads a queue's tags.
type ListQueueTagsRequest struct {
	QueueRef
}

// AddPermissionRequest adds a statement to a queue's policy; [AddStatement] makes the edit.
type AddPermissionRequest struct {
	QueueRef
	Label         string
	AWSAccountIDs Names `json:"AWSAccountIds"`
	Actions       Names
}

// RemovePermissionRequest removes a statement from a queue's policy; [RemoveStatement] makes the edit.
type RemovePermissionRequest struct {
	QueueRef
	Label string
}

// StartMessageMoveTaskRequest redrives the messages of a dead-letter queue, either to a given queue or to their original queues.
type StartMessageMoveTaskRequest struct {
	Caller
	SourceARN string `json:"SourceArn"`
	// DestinationARN is empty if each message returns to the queue that it came from.
	DestinationARN               string `json:"DestinationArn,omitempty"`
	MaxNumberOfMessagesPerSecond OptInt `json:",omitzero"`
	// Positions selects the messages to move. It must be sorted and have at most [MaxMovePositions] elements. If it is empty, all messages
	// move. SQS has no equivalent, so its StartMessageMoveTask cannot set it.
	Positions []uint64 `json:"-"`
	// Source and Destination are the queue names in the ARNs, filled in by validation.
	Source      string `json:"-"`
	Destination string `json:"-"`
	// Permitted lists, in name order, the queues to which a task without a destination may return messages that have no sender, such as
	// those from topics. If it is empty, all are permitted. Only the authorizer sets it.
	Permitted []string `json:"-"`
}

// CancelMessageMoveTaskRequest stops a move task. Messages that it has already moved are not moved back.
type CancelMessageMoveTaskRequest struct {
	Caller
	TaskHandle string
	// Task is the decoded handle and Source the queue name in it, filled in by validation.
	Task   TaskHandle `json:"-"`
	Source string     `json:"-"`
}

// ListMessageMoveTasksRequest lists the latest tasks of a source queue, newest first.
type ListMessageMoveTasksRequest struct {
	Caller
	SourceARN  string `json:"SourceArn"`
	MaxResults OptInt `json:",omitzero"` // between 1 and 10; defaults to 1
	// Source is the queue name in SourceARN, filled in by validation.
	Source string `json:"-"`
}

func (*CreateQueueRequest) Action() string                  { return "CreateQueue" }
func (*DeleteQueueRequest) Action() string                  { return "DeleteQueue" }
func (*GetQueueURLRequest) Action() string                  { return "GetQueueUrl" }
func (*ListQueuesRequest) Action() string                   { return "ListQueues" }
func (*GetQueueAttributesRequest) Action() string           { return "GetQueueAttributes" }
func (*SetQueueAttributesRequest) Action() string           { return "SetQueueAttributes" }
func (*PurgeQueueRequest) Action() string                   { return "PurgeQueue" }
func (*SendMessageRequest) Action() string                  { return "SendMessage" }
func (*SendMessageBatchRequest) Action() string             { return "SendMessageBatch" }
func (*ReceiveMessageRequest) Action() string               { return "ReceiveMessage" }
func (*DeleteMessageRequest) Action() string                { return "DeleteMessage" }
func (*DeleteMessageBatchRequest) Action() string           { return "DeleteMessageBatch" }
func (*ChangeMessageVisibilityRequest) Action() string      { return "ChangeMessageVisibility" }
func (*ChangeMessageVisibilityBatchRequest) Action() string { return "ChangeMessageVisibilityBatch" }
func (*ListDeadLetterSourceQueuesRequest) Action() string   { return "ListDeadLetterSourceQueues" }
func (*TagQueueRequest) Action() string                     { return "TagQueue" }
func (*UntagQueueRequest) Action() string                   { return "UntagQueue" }
func (*ListQueueTagsRequest) Action() string                { return "ListQueueTags" }
func (*AddPermissionRequest) Action() string                { return "AddPermission" }
func (*RemovePermissionRequest) Action() string             { return "RemovePermission" }
func (*StartMessageMoveTaskRequest) Action() string         { return "StartMessageMoveTask" }
func (*CancelMessageMoveTaskRequest) Action() string        { return "CancelMessageMoveTask" }
func (*ListMessageMoveTasksRequest) Action() string         { return "ListMessageMoveTasks" }

// Resource implements [Request], here and below.
func (r *CreateQueueRequest) Resource() Resource           { return Queue(r.QueueName) }
func (r *GetQueueURLRequest) Resource() Resource           { return Queue(r.QueueName) }
func (*ListQueuesRequest) Resource() Resource              { return Resource{} }
func (r *StartMessageMoveTaskRequest) Resource() Resource  { return Queue(r.Source) }
func (r *CancelMessageMoveTaskRequest) Resource() Resource { return Queue(r.Source) }
func (r *ListMessageMoveTasksRequest) Resource() Resource  { return Queue(r.Source) }
