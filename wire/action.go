package wire

import (
	"cmp"
	"maps"
	"net/http"
	"net/url"
	"path"
	"slices"
)

// action is a row of the table of operations.
type action struct {
	request func() validator
	// answer completes the backend's response as the caller sees the server; nil if there is nothing to complete.
	answer func(v *view, req Request, resp Response)
	// result writes the result element of an SNS operation; nil if it has none.
	result func(x *xmlWriter, v *view, req Request, resp Response)
	// noQueue says that the operation cannot be sent to a queue's address.
	noQueue bool
	// audited says that the audit log has its calls: those that change what queues are, or take messages away from consumers.
	audited bool
}

// Actions are the names of the operations of SQS.
func Actions() []string { return slices.Sorted(maps.Keys(actions)) }

// NewRequest returns an empty request of an operation, such as "SendMessage", or of the operators' [PeekRequest]. It reports
// false if there is no such operation.
func NewRequest(name string) (req Request, ok bool) {
	if name == "Peek" {
		return &PeekRequest{}, true
	}
	row, ok := actions[name]
	if !ok {
		return nil, false
	}
	return row.request(), true
}

// view is what a caller's way of reaching the server decides.
type view struct {
	base    string // scheme and host of queue URLs, without a slash at the end
	account string
	handler *Handler
	request *http.Request
}

// actions are the operations by name, in whatever protocol they come.
var actions = map[string]action{
	"CreateQueue":                  {request: request[CreateQueueRequest], answer: completeCreate, noQueue: true, audited: true},
	"DeleteQueue":                  {request: request[DeleteQueueRequest], audited: true},
	"GetQueueUrl":                  {request: request[GetQueueURLRequest], answer: completeGetURL},
	"ListQueues":                   {request: request[ListQueuesRequest], answer: completeList, noQueue: true},
	"GetQueueAttributes":           {request: request[GetQueueAttributesRequest], answer: completeAttributes},
	"SetQueueAttributes":           {request: request[SetQueueAttributesRequest], audited: true},
	"PurgeQueue":                   {request: request[PurgeQueueRequest], audited: true},
	"SendMessage":                  {request: request[SendMessageRequest], answer: completeSend},
	"SendMessageBatch":             {request: request[SendMessageBatchRequest], answer: completeSendBatch},
	"ReceiveMessage":               {request: request[ReceiveMessageRequest], answer: completeReceive},
	"DeleteMessage":                {request: request[DeleteMessageRequest]},
	"DeleteMessageBatch":           {request: request[DeleteMessageBatchRequest]},
	"ChangeMessageVisibility":      {request: request[ChangeMessageVisibilityRequest]},
	"ChangeMessageVisibilityBatch": {request: request[ChangeMessageVisibilityBatchRequest]},
	"ListDeadLetterSourceQueues":   {request: request[ListDeadLetterSourceQueuesRequest], answer: completeSources},
	"TagQueue":                     {request: request[TagQueueRequest], audited: true},
	"UntagQueue":                   {request: request[UntagQueueRequest], audited: true},
	"ListQueueTags":                {request: request[ListQueueTagsRequest]},
	"AddPermission":                {request: request[AddPermissionRequest], audited: true},
	"RemovePermission":             {request: request[RemovePermissionRequest], audited: true},
	"StartMessageMoveTask":         {request: request[StartMessageMoveTaskRequest], audited: true},
	"CancelMessageMoveTask":        {request: request[CancelMessageMoveTaskRequest], audited: true},
	"ListMessageMoveTasks":         {request: request[ListMessageMoveTasksRequest], answer: completeTasks},
}

func request[R any, P validatorOf[R]]() validator { return P(new(R)) }

// validatorOf is a pointer to a request of type R.
type validatorOf[R any] interface {
	*R
	validator
}

func (v *view) url(queueName string) string { return QueueURL(v.base, v.account, queueName) }

// example is what a wrong address of a queue should be: the URL of the name at its end, if it has one.
func (v *view) example(wrong string) string {
	if u, err := url.Parse(wrong); err == nil {
		if name := path.Base(u.Path); IsQueueName(name) && !isAccount(name) {
			return v.url(name)
		}
	}
	return v.url("NAME")
}

func completeCreate(v *view, _ Request, resp Response) {
	r := resp.(*CreateQueueResponse)
	r.QueueURL = v.url(r.QueueURL)
}

func completeGetURL(v *view, _ Request, resp Response) {
	r := resp.(*GetQueueURLResponse)
	r.QueueURL = v.url(r.QueueURL)
}

func completeList(v *view, req Request, resp Response) {
	r := resp.(*ListQueuesResponse)
	r.NextToken = v.completePage(r.QueueURLs, r.NextToken, req.(*ListQueuesRequest).MaxResults)
}

func completeSources(v *view, req Request, resp Response) {
	r := resp.(*ListDeadLetterSourceQueuesResponse)
	r.NextToken = v.completePage(r.QueueURLs, r.NextToken, req.(*ListDeadLetterSourceQueuesRequest).MaxResults)
}

// completePage turns names into URLs and the name after which a page ended into a token. A token goes only to callers
// that asked for pages, as with SQS.
func (v *view) completePage(names []string, last string, maxResults OptInt) (token string) {
	for i, name := range names {
		names[i] = v.url(name)
	}
	if !maxResults.Set || last == "" {
		return ""
	}
	return pageToken(last)
}

func completeAttributes(v *view, req Request, resp Response) {
	r := resp.(*GetQueueAttributesResponse)
	r.Attributes = keepPairs(r.Attributes, req.(*GetQueueAttributesRequest).AttributeNames)
	for _, p := range r.Attributes {
		value := p.Value
		if p.Name == AttrPolicy {
			value = withRoots(value)
		}
		if namesQueues(p.Name) {
			value = v.toCallerRegion(value)
		}
		if value != p.Value {
			r.Attributes = r.Attributes.With(p.Name, value)
		}
	}
}

func completeSend(_ *view, req Request, resp Response) {
	resp.(*SendMessageResponse).digest(&req.(*SendMessageRequest).NewMessage)
}

func completeSendBatch(_ *view, req Request, resp Response) {
	entries := req.(*SendMessageBatchRequest).Entries
	sent := resp.(*SendMessageBatchResponse).Successful
	for i := range entries { // those that were sent are in the order of the request
		if len(sent) > 0 && sent[0].ID == entries[i].ID {
			sent[0].digest(&entries[i].NewMessage)
			sent = sent[1:]
		}
	}
}

// digest computes what clients compare with what they have sent.
func (r *SendMessageResponse) digest(sent *NewMessage) {
	r.MD5OfMessageBody = BodyMD5(sent.MessageBody)
	r.MD5OfMessageAttributes = cmp.Or(sent.attributesMD5, AttributesMD5(sent.MessageAttributes))
	r.MD5OfMessageSystemAttributes = cmp.Or(sent.systemMD5, AttributesMD5(sent.MessageSystemAttributes))
}

func completeTasks(v *view, _ Request, resp Response) {
	tasks := resp.(*ListMessageMoveTasksResponse).Results
	for i := range tasks {
		tasks[i].SourceARN, tasks[i].DestinationARN = v.toCallerRegion(tasks[i].SourceARN), v.toCallerRegion(tasks[i].DestinationARN)
	}
}

// completeReceive keeps the attributes that were asked for; the digest covers only those.
func completeReceive(v *view, req Request, resp Response) {
	asked, messages := req.(*ReceiveMessageRequest), resp.(*ReceiveMessageResponse).Messages
	for i := range messages {
		m := &messages[i]
		m.Attributes = keepPairs(m.Attributes, asked.AttributeNames, asked.MessageSystemAttributeNames)
		if source, found := m.Attributes.Get("DeadLetterQueueSourceArn"); found {
			m.Attributes = m.Attributes.With("DeadLetterQueueSourceArn", v.toCallerRegion(source))
		}
		m.MessageAttributes = keepAttributes(m.MessageAttributes, asked.MessageAttributeNames)
		m.MD5OfBody, m.MD5OfMessageAttributes = BodyMD5(m.Body), AttributesMD5(m.MessageAttributes)
	}
}
