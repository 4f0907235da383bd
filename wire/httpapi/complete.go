package httpapi

import (
	"net/http"
	"net/url"
	"path"

	"sqsd/wire"
)

// view is what a caller's way of reaching the server decides.
type view struct {
	account string
	handler *Handler
	request *http.Request
}

func (v *view) url(queueName string) string {
	base := v.handler.config.PublicURL
	if base == "" && isSecure(v.request) {
		base = "https://" + v.request.Host
	} else if base == "" {
		base = "http://" + v.request.Host
	}
	return wire.QueueURL(base, v.account, queueName)
}

// example is what a wrong address of a queue should be: the URL of the name at its end, if it has one.
func (v *view) example(wrong string) string {
	if u, err := url.Parse(wrong); err == nil {
		if name := path.Base(u.Path); wire.IsQueueName(name) && !wire.IsAccount(name) {
			return v.url(name)
		}
	}
	return v.url("NAME")
}

// complete turns a backend's response into what the caller gets.
func (v *view) complete(req wire.Request, resp wire.Response) wire.Response {
	if req.Resource().Kind == wire.TopicKind {
		return v.snsResult(req, resp)
	}
	switch r := resp.(type) {
	case *wire.CreateQueueResponse:
		r.QueueURL = v.url(r.QueueURL)
	case *wire.GetQueueURLResponse:
		r.QueueURL = v.url(r.QueueURL)
	case *wire.ListQueuesResponse:
		r.NextToken = v.completePage(r.QueueURLs, r.NextToken, req.(*wire.ListQueuesRequest).MaxResults)
	case *wire.ListDeadLetterSourceQueuesResponse:
		r.NextToken = v.completePage(r.QueueURLs, r.NextToken, req.(*wire.ListDeadLetterSourceQueuesRequest).MaxResults)
	case *wire.GetQueueAttributesResponse:
		v.completeAttributes(req.(*wire.GetQueueAttributesRequest), r)
	case *wire.SendMessageResponse:
		r.SetDigests(&req.(*wire.SendMessageRequest).NewMessage)
	case *wire.SendMessageBatchResponse:
		completeSendBatch(req.(*wire.SendMessageBatchRequest).Entries, r.Successful)
	case *wire.ReceiveMessageResponse:
		v.completeReceive(req.(*wire.ReceiveMessageRequest), r.Messages)
	case *wire.ListMessageMoveTasksResponse:
		for i := range r.Results {
			task := &r.Results[i]
			task.SourceARN, task.DestinationARN = v.toCallerRegion(task.SourceARN), v.toCallerRegion(task.DestinationARN)
		}
	}
	return resp
}

// completePage turns names into URLs and the name after which a page ended into a token. A token goes only to callers
// that asked for pages, as with SQS.
func (v *view) completePage(names []string, last string, maxResults wire.OptInt) (token string) {
	for i, name := range names {
		names[i] = v.url(name)
	}
	if !maxResults.Set || last == "" {
		return ""
	}
	return wire.PageToken(last)
}

func (v *view) completeAttributes(req *wire.GetQueueAttributesRequest, r *wire.GetQueueAttributesResponse) {
	r.Attributes = keepPairs(r.Attributes, req.AttributeNames)
	for _, p := range r.Attributes {
		value := p.Value
		if p.Name == wire.AttrPolicy {
			value = wire.WithRoots(value)
		}
		if namesQueues(p.Name) {
			value = v.toCallerRegion(value)
		}
		if value != p.Value {
			r.Attributes = r.Attributes.With(p.Name, value)
		}
	}
}

func completeSendBatch(entries []wire.SendMessageBatchEntry, sent []wire.SendMessageBatchResult) {
	for i := range entries { // those that were sent are in the order of the request
		if len(sent) > 0 && sent[0].ID == entries[i].ID {
			sent[0].SetDigests(&entries[i].NewMessage)
			sent = sent[1:]
		}
	}
}

// completeReceive keeps the attributes that were asked for; the digest covers only those.
func (v *view) completeReceive(asked *wire.ReceiveMessageRequest, messages []wire.Message) {
	for i := range messages {
		m := &messages[i]
		m.Attributes = keepPairs(m.Attributes, asked.AttributeNames, asked.MessageSystemAttributeNames)
		if source, found := m.Attributes.Get("DeadLetterQueueSourceArn"); found {
			m.Attributes = m.Attributes.With("DeadLetterQueueSourceArn", v.toCallerRegion(source))
		}
		m.MessageAttributes = keepAttributes(m.MessageAttributes, asked.MessageAttributeNames)
		m.MD5OfBody, m.MD5OfMessageAttributes = wire.BodyMD5(m.Body), wire.AttributesMD5(m.MessageAttributes)
	}
}
