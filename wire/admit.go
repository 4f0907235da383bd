package wire

import (
	"context"
	"net/http"
)

// admit completes a decoded request and validates it. The order is that of SQS: required members, the queue, then content,
// so that whoever addresses a queue that does not exist hears of that first.
func (h *Handler) admit(r *http.Request, req validator) *Error {
	if req.Resource().Kind == TopicKind {
		return h.admitSNS(r, req)
	}
	queue, _ := req.(QueueRequest)
	if queue != nil && queue.Ref().QueueURL == "" {
		return h.noQueueURL(r, "")
	}
	if err := req.required(); err != nil {
		return err
	}
	if queue != nil {
		name, ok := h.queueName(queue.Ref().QueueURL)
		if !ok {
			return h.noQueueURL(r, queue.Ref().QueueURL)
		}
		queue.Ref().Name = name
	}
	switch req := req.(type) {
	case *GetQueueURLRequest:
		if req.QueueOwnerAWSAccountID != "" && req.QueueOwnerAWSAccountID != h.config.Account {
			return NoSuchQueue()
		}
	case *SendMessageRequest:
		trace(r, &req.NewMessage)
	case *SendMessageBatchRequest:
		for i := range req.Entries {
			trace(r, &req.Entries[i].NewMessage)
		}
	}
	err := req.content()
	if err != nil && h.keepsPolicy(r.Context(), req) {
		err = ValidateStored(req)
	}
	if err != nil && queue != nil && !h.autoCreates(r, req) && !h.exists(r.Context(), queue) {
		return NoSuchQueue()
	}
	if err != nil {
		return err
	}
	h.toServerRegion(r, req)
	switch req := req.(type) {
	case *CreateQueueRequest:
		return h.checkSources(req.Attributes)
	case *SetQueueAttributesRequest:
		return h.checkSources(req.Attributes)
	case arnRequest:
		return h.admitARNs(req)
	}
	return nil
}

// queueName returns the name in a queue URL. Without authentication it also accepts ElasticMQ's forms.
func (h *Handler) queueName(url string) (name string, ok bool) {
	if name, ok = QueueNameOf(url, h.config.Account); ok || h.config.Verifier != nil {
		return name, ok
	}
	return elasticMQName(url)
}

// noQueueURL refuses a URL that no queue can have here.
func (h *Handler) noQueueURL(r *http.Request, url string) *Error {
	return Errorf(QueueDoesNotExist, absentQueue+": %q is not a queue URL of this server. "+
		"Queue URLs have this form: %s", truncate(url, maxEcho/4), h.view(r).example(url))
}

// admitARNs refuses ARNs of queues that this server cannot have.
func (h *Handler) admitARNs(req arnRequest) *Error {
	for _, arn := range req.arns() {
		region, account, _, _ := ParseARN(arn)
		if account != h.config.Account || h.config.Region != "" && region != h.config.Region {
			return Errorf(ResourceNotFound, "The queue %s does not exist.", clip(arn))
		}
	}
	return nil
}

// trace adds the trace that a message belongs to, which SQS takes from the HTTP request if the message does not name one.
func trace(r *http.Request, m *NewMessage) {
	id := r.Header.Get("X-Amzn-Trace-Id")
	if len(m.MessageSystemAttributes) == 0 && isTraceHeader(id) {
		m.MessageSystemAttributes = MessageAttributes{{Name: traceHeader, DataType: "String", StringValue: id}}
	}
}

// exists says whether the queue of a request exists, or its caller cannot find out just now, or may not.
func (h *Handler) exists(ctx context.Context, req Request) bool {
	_, err := h.backend.Do(ctx, &GetQueueURLRequest{Caller: *req.By(), QueueName: req.Resource().Name})
	return err == nil || err.Code != QueueDoesNotExist
}
