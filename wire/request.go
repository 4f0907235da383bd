package wire

import "net/netip"

// Request is one API call, decoded and validated. The concrete types are the …Request structs of this package; they
// are always passed by pointer and are not changed after validation.
type Request interface {
	// Action is the name of the API operation, for example "SendMessage".
	Action() string
	// Resource is the queue or topic that the request addresses.
	Resource() Resource
	// By is who makes the request.
	By() *Caller
}

// Caller is who makes a request. The front end fills it in, and it stays with the request, also in the log.
type Caller struct {
	// Identity is the access key that the request was signed with. It is empty if anyone may call.
	Identity string `json:"-"`
	// Access is nil if no policy applies: for calls of the nodes and of the account's owner, and if anyone may call.
	Access *Access `json:"-"`
	// Attempt is set only for sends and publishes.
	Attempt Attempt `json:"-"`
	// Retries is set if the SDK has attempts left, and LastAttempt if it has none. Neither is set if the client states no limit. These
	// fields and Proxied stay on the node that received the request.
	Retries     bool `json:"-"`
	LastAttempt bool `json:"-"`
	// Proxied is set if a proxy has given the request an X-Request-Id, and may replay it at another node.
	Proxied bool `json:"-"`
}

// Access is what policies need to know of a caller.
type Access struct {
	// Principal is the ARN of the caller. It is empty if the request was not signed.
	Principal string
	// Address is where the request came from, and Secure says that it came encrypted.
	Address netip.Addr
	Secure  bool
	// Allowed says that the caller's own policies allow the request. The policy of the queue can still deny it, or else allow it.
	Allowed bool
	// SourceARN is set if the caller is a topic that delivers to a queue. It is the topic's ARN.
	SourceARN string
}

// By returns c, so that embedding Caller makes it part of a request.
func (c *Caller) By() *Caller { return c }

// QueueRequest is a request that addresses one existing queue by URL.
type QueueRequest interface {
	Request
	// Ref is the queue that the request addresses.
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

// CreateQueueRequest asks for a queue; see the API reference, CreateQueue.
type CreateQueueRequest struct {
	Caller
	QueueName  string
	Attributes Pairs `json:",omitempty"`
	Tags       Pairs `json:"tags,omitempty"`
}

// DeleteQueueRequest deletes a queue with everything in it.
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

// SetQueueAttributesRequest changes attributes, all or none.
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
	// emptyGroupID and emptyDedupID say that the id was given as an empty text. That has other errors than an absent id. Validation
	// clears them.
	emptyGroupID, emptyDedupID bool
	// attributesMD5 and systemMD5 are the digests of the attributes as they were sent, where validation has changed them. Clients compare
	// the answer with these.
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
	// Err is set by validation if this entry alone is refused; the backend answers it in Failed.
	Err *Error `json:"-"`
}

// ReceiveMessageRequest takes up to ten messages, waiting for the first one if asked to.
type ReceiveMessageRequest struct {
	QueueRef
	AttributeNames              Names  `json:",omitempty"`
	MessageSystemAttributeNames Names  `json:",omitempty"`
	MessageAttributeNames       Names  `json:",omitempty"`
	MaxNumberOfMessages         OptInt `json:",omitzero"`
	VisibilityTimeout           OptInt `json:",omitzero"`
	WaitTimeSeconds             OptInt `json:",omitzero"`
	ReceiveRequestAttemptID     string `json:"ReceiveRequestAttemptId,omitempty"`
}

// DeleteMessageRequest deletes the message that a receipt handle stands for.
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

// ChangeMessageVisibilityRequest sets how long a delivery stays hidden from now on.
type ChangeMessageVisibilityRequest struct {
	QueueRef
	ReceiptHandle     string
	VisibilityTimeout OptInt `json:",omitzero"`
}

// ChangeMessageVisibilityBatchRequest changes up to ten deliveries.
type ChangeMessageVisibilityBatchRequest struct {
	QueueRef
	Entries Batch[ChangeMessageVisibilityBatchEntry]
}

// ChangeMessageVisibilityBatchEntry is one delivery of a batch.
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

// StartMessageMoveTaskRequest moves the messages of a dead-letter queue to another queue or back to where they came
// from.
type StartMessageMoveTaskRequest struct {
	Caller
	SourceARN string `json:"SourceArn"`
	// DestinationARN is empty if each message returns to the queue that it came from.
	DestinationARN               string `json:"DestinationArn,omitempty"`
	MaxNumberOfMessagesPerSecond OptInt `json:",omitzero"`
	// Positions are those of the messages to move, in ascending order and at most [MaxMovePositions]. If there are none, all move.
	// Only operators can set them: SQS has nothing like it.
	Positions []uint64 `json:"-"`
	// Source and Destination are the queue names in the ARNs, filled in by validation.
	Source      string `json:"-"`
	Destination string `json:"-"`
}

// CancelMessageMoveTaskRequest stops a task; what it has moved stays moved.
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
	MaxResults OptInt `json:",omitzero"` // 1 to 10, default 1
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
