package wire

// This file decodes SQS requests from the Query protocol (sqs-semantics 1.4). Package httpapi reads QueueUrl for all of them.

func (r *CreateQueueRequest) readForm(f *Form) {
	r.QueueName = f.Get("QueueName")
	r.Attributes = f.pairs("Attribute", "Name", "Value")
	r.Tags = f.tags()
}

// tags decodes Tag.N parameters, as the API model specifies, and falls back to the common misspelling Tags.N.
func (f *Form) tags() Pairs {
	if tags := f.pairs("Tag", "Key", "Value"); tags != nil {
		return tags
	}
	return f.pairs("Tags", "Key", "Value")
}

func (r *DeleteQueueRequest) readForm(*Form) {}

func (r *GetQueueURLRequest) readForm(f *Form) {
	r.QueueName = f.Get("QueueName")
	r.QueueOwnerAWSAccountID = f.Get("QueueOwnerAWSAccountId")
}

func (r *ListQueuesRequest) readForm(f *Form) {
	r.QueueNamePrefix = f.Get("QueueNamePrefix")
	r.MaxResults = f.integer("MaxResults")
	r.NextToken = f.Get("NextToken")
}

func (r *GetQueueAttributesRequest) readForm(f *Form) { r.AttributeNames = f.names("AttributeName") }

func (r *SetQueueAttributesRequest) readForm(f *Form) {
	r.Attributes = f.pairs("Attribute", "Name", "Value")
}

func (r *PurgeQueueRequest) readForm(*Form) {}

func (r *SendMessageRequest) readForm(f *Form) { r.readMessage(f) }

func (m *NewMessage) readMessage(f *Form) {
	group, dedup := f.at("MessageGroupId"), f.at("MessageDeduplicationId")
	*m = NewMessage{
		MessageBody:             f.Get("MessageBody"),
		DelaySeconds:            f.integer("DelaySeconds"),
		MessageAttributes:       f.attributes("MessageAttribute"),
		MessageSystemAttributes: f.attributes("MessageSystemAttribute"),
		MessageGroupID:          group.text,
		MessageDeduplicationID:  dedup.text,
		emptyGroupID:            group.given && group.text == "",
		emptyDedupID:            dedup.given && dedup.text == "",
	}
}

func (r *SendMessageBatchRequest) readForm(f *Form) {
	for _, part := range f.list("SendMessageBatchRequestEntry", MaxBatchEntries+1) {
		e := SendMessageBatchEntry{ID: part.Get("Id")}
		e.readMessage(part)
		r.Entries = append(r.Entries, e)
	}
}

func (r *ReceiveMessageRequest) readForm(f *Form) {
	r.AttributeNames = f.names("AttributeName")
	r.MessageSystemAttributeNames = f.names("MessageSystemAttributeName")
	r.MessageAttributeNames = f.names("MessageAttributeName")
	r.MaxNumberOfMessages = f.integer("MaxNumberOfMessages")
	r.VisibilityTimeout = f.integer("VisibilityTimeout")
	r.WaitTimeSeconds = f.integer("WaitTimeSeconds")
	r.ReceiveRequestAttemptID = f.Get("ReceiveRequestAttemptId")
}

func (r *DeleteMessageRequest) readForm(f *Form) { r.ReceiptHandle = f.Get("ReceiptHandle") }

func (r *DeleteMessageBatchRequest) readForm(f *Form) {
	for _, part := range f.list("DeleteMessageBatchRequestEntry", MaxBatchEntries+1) {
		r.Entries = append(r.Entries, DeleteMessageBatchEntry{ID: part.Get("Id"), ReceiptHandle: part.Get("ReceiptHandle")})
	}
}

func (r *ChangeMessageVisibilityRequest) readForm(f *Form) {
	r.ReceiptHandle = f.Get("ReceiptHandle")
	r.VisibilityTimeout = f.integer("VisibilityTimeout")
}

func (r *ChangeMessageVisibilityBatchRequest) readForm(f *Form) {
	for _, part := range f.list("ChangeMessageVisibilityBatchRequestEntry", MaxBatchEntries+1) {
		r.Entries = append(r.Entries, ChangeMessageVisibilityBatchEntry{ID: part.Get("Id"),
			ReceiptHandle: part.Get("ReceiptHandle"), VisibilityTimeout: part.integer("VisibilityTimeout")})
	}
}

func (r *ListDeadLetterSourceQueuesRequest) readForm(f *Form) {
	r.MaxResults = f.integer("MaxResults")
	r.NextToken = f.Get("NextToken")
}

func (r *TagQueueRequest) readForm(f *Form)      { r.Tags = f.tags() }
func (r *UntagQueueRequest) readForm(f *Form)    { r.TagKeys = f.names("TagKey") }
func (r *ListQueueTagsRequest) readForm(f *Form) {}

func (r *AddPermissionRequest) readForm(f *Form) {
	r.Label = f.Get("Label")
	r.AWSAccountIDs = f.names("AWSAccountId")
	r.Actions = f.names("ActionName")
}

func (r *RemovePermissionRequest) readForm(f *Form) { r.Label = f.Get("Label") }

func (r *StartMessageMoveTaskRequest) readForm(f *Form) {
	r.SourceARN = f.Get("SourceArn")
	r.DestinationARN = f.Get("DestinationArn")
	r.MaxNumberOfMessagesPerSecond = f.integer("MaxNumberOfMessagesPerSecond")
}

func (r *CancelMessageMoveTaskRequest) readForm(f *Form) { r.TaskHandle = f.Get("TaskHandle") }

func (r *ListMessageMoveTasksRequest) readForm(f *Form) {
	r.SourceARN = f.Get("SourceArn")
	r.MaxResults = f.integer("MaxResults")
}
