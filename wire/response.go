package wire

// Response is the result of a successful call: a pointer to one of the …Response structs, or [Empty].
//
// A backend puts queue names in URL fields, and the front end expands them. The front end takes ownership of the response and may
// overwrite its fields. It never modifies the elements of attribute slices, so a backend may share those.
type Response interface{}

// Empty is the result of the operations without output members; its body is empty.
type Empty struct{}

// CreateQueueResponse carries the queue's URL.
type CreateQueueResponse struct {
	QueueURL string `json:"QueueUrl"`
}

// GetQueueURLResponse carries the queue's URL.
type GetQueueURLResponse struct {
	QueueURL string `json:"QueueUrl"`
}

// ListQueuesResponse is one page of queue URLs in name order.
type ListQueuesResponse struct {
	QueueURLs []string `json:"QueueUrls,omitempty"`
	// NextToken is opaque to clients. A backend sets it to the last name returned if more remain.
	NextToken string `json:",omitempty"`
}

// GetQueueAttributesResponse carries attributes; a backend returns all that the queue has.
type GetQueueAttributesResponse struct {
	Attributes Pairs `json:",omitempty"`
}

// SendMessageResponse acknowledges a send. The backend leaves the digests empty, and the front end computes them from the request.
type SendMessageResponse struct {
	MessageID                    string `json:"MessageId"`
	MD5OfMessageBody             string
	MD5OfMessageAttributes       string `json:",omitempty"`
	MD5OfMessageSystemAttributes string `json:",omitempty"`
	SequenceNumber               string `json:",omitempty"`
}

// SendMessageBatchResponse reports the outcome of each entry. Both lists are in request order.
type SendMessageBatchResponse struct {
	Successful []SendMessageBatchResult `json:",omitempty"`
	Failed     []BatchResultError       `json:",omitempty"`
}

// SendMessageBatchResult acknowledges one entry.
type SendMessageBatchResult struct {
	ID string `json:"Id"`
	SendMessageResponse
}

// BatchResultError reports the failure of one batch entry.
type BatchResultError struct {
	ID          string `json:"Id"`
	SenderFault bool
	Code        string
	Message     string `json:",omitempty"`
}

// ReceiveMessageResponse carries the received messages.
type ReceiveMessageResponse struct {
	Messages []Message `json:",omitempty"`
}

// Message is a received message. The backend fills in everything except the digests. The front end selects the requested attributes and
// computes the digests over those.
type Message struct {
	MessageID              string `json:"MessageId"`
	ReceiptHandle          string
	MD5OfBody              string
	Body                   string
	Attributes             Pairs             `json:",omitempty"`
	MD5OfMessageAttributes string            `json:",omitempty"`
	MessageAttributes      MessageAttributes `json:",omitempty"`
}

// BatchResponse is the response to DeleteMessageBatch and ChangeMessageVisibilityBatch. Both lists are in request order.
type BatchResponse struct {
	Successful []BatchResultEntry `json:",omitempty"`
	Failed     []BatchResultError `json:",omitempty"`
}

// BatchResultEntry acknowledges one entry.
type BatchResultEntry struct {
	ID string `json:"Id"`
}

// ListDeadLetterSourceQueuesResponse is one page of queue URLs in name order, like [ListQueuesResponse].
type ListDeadLetterSourceQueuesResponse struct {
	QueueURLs []string `json:"queueUrls,omitempty"`
	// NextToken is opaque to clients. A backend sets it to the last name returned if more remain.
	NextToken string `json:",omitempty"`
}

// ListQueueTagsResponse carries all tags of a queue.
type ListQueueTagsResponse struct {
	Tags Pairs `json:",omitempty"`
}

// StartMessageMoveTaskResponse names the task that was started; see [TaskHandle].
type StartMessageMoveTaskResponse struct {
	TaskHandle string
}

// CancelMessageMoveTaskResponse reports the task's progress at the time of cancellation.
type CancelMessageMoveTaskResponse struct {
	ApproximateNumberOfMessagesMoved int64
}

// ListMessageMoveTasksResponse carries tasks, newest first.
type ListMessageMoveTasksResponse struct {
	Results []MoveTaskResult `json:",omitempty"`
}

// MoveTaskResult describes the status and progress of one move task.
type MoveTaskResult struct {
	// TaskHandle is set only while the task is running.
	TaskHandle string `json:",omitempty"`
	// Status is one of the MoveTask… constants.
	Status    string
	SourceARN string `json:"SourceArn"`
	// DestinationARN and MaxNumberOfMessagesPerSecond are set only if the task was started with them.
	DestinationARN                   string `json:"DestinationArn,omitempty"`
	MaxNumberOfMessagesPerSecond     OptInt `json:",omitzero"`
	ApproximateNumberOfMessagesMoved int64
	// ApproximateNumberOfMessagesToMove is the source's backlog when the task began.
	ApproximateNumberOfMessagesToMove int64
	// FailureReason is set only if the task failed.
	FailureReason    string `json:",omitempty"`
	StartedTimestamp Time
}

// These are the values of [MoveTaskResult.Status].
const (
	MoveTaskRunning    = "RUNNING"
	MoveTaskCompleted  = "COMPLETED"
	MoveTaskCancelling = "CANCELLING"
	MoveTaskCancelled  = "CANCELLED"
	MoveTaskFailed     = "FAILED"
)
