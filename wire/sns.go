package wire

import (
	"cmp"
	"net/http"
	"strings"
)

// SNS has only the Query protocol, and shares the port with SQS. The parameter Version selects the service.
const (
	snsService   = "sns"
	snsVersion   = "2010-03-31"
	snsNamespace = "http://sns.amazonaws.com/doc/2010-03-31/"
)

// topicActions are the operations of SNS, by name.
var topicActions = map[string]action{
	"CreateTopic":               {request: request[CreateTopicRequest], result: writeCreatedTopic, audited: true},
	"DeleteTopic":               {request: request[DeleteTopicRequest], audited: true},
	"ListTopics":                {request: request[ListTopicsRequest], result: writeTopics},
	"GetTopicAttributes":        {request: request[GetTopicAttributesRequest], result: writeTopicAttributes},
	"SetTopicAttributes":        {request: request[SetTopicAttributesRequest], audited: true},
	"AddPermission":             {request: request[AddTopicPermissionRequest], audited: true},
	"RemovePermission":          {request: request[RemoveTopicPermissionRequest], audited: true},
	"TagResource":               {request: request[TagTopicRequest], result: writeNothing, audited: true},
	"UntagResource":             {request: request[UntagTopicRequest], result: writeNothing, audited: true},
	"ListTagsForResource":       {request: request[ListTopicTagsRequest], result: writeTopicTags},
	"Subscribe":                 {request: request[SubscribeRequest], result: writeSubscribed, audited: true},
	"Unsubscribe":               {request: request[UnsubscribeRequest], audited: true},
	"ListSubscriptions":         {request: request[ListSubscriptionsRequest], result: writeSubscriptions},
	"ListSubscriptionsByTopic":  {request: request[ListSubscriptionsByTopicRequest], result: writeSubscriptions},
	"GetSubscriptionAttributes": {request: request[GetSubscriptionAttributesRequest], result: writeSubscriptionAttributes},
	"SetSubscriptionAttributes": {request: request[SetSubscriptionAttributesRequest], audited: true},
	"Publish":                   {request: request[PublishRequest], result: writePublished},
	"PublishBatch":              {request: func() validator { return &PublishRequest{Batch: true} }, result: writePublished},
}

// isSNS reports whether a Query request is for SNS. Without a version, an action that both services have is that of SQS.
func isSNS(name, version string) bool {
	return version == snsVersion || version == "" && topicActions[name].request != nil && actions[name].request == nil
}

// decodeSNS decodes the parameters of an SNS request.
func decodeSNS(r *http.Request, name string, f *form) (call, *Error) {
	row, known := topicActions[name]
	switch {
	case !known:
		return call{}, Errorf(UnknownOperation, "sqsd does not support the Amazon SNS action %s. It has topics whose subscribers are "+
			"queues, which need no confirmation.", clip(name))
	case r.Method != http.MethodPost && r.Method != http.MethodGet:
		return call{}, Errorf(UnknownOperation, "The action %s is not valid for the method %s.", name, clip(r.Method))
	}
	req := row.request()
	req.readForm(f)
	return call{name: name, action: row, req: req}, f.state.err
}

// admitSNS completes a decoded SNS request and validates it.
func (h *Handler) admitSNS(r *http.Request, req validator) *Error {
	if err := req.required(); err != nil {
		return err
	}
	if topic, ok := req.(TopicRequest); ok {
		if err := h.resolveTopic(r, topic.Ref()); err != nil {
			return err
		}
	}
	if err := req.content(); err != nil {
		return err
	}
	toServerRegion := func(a *Pair) {
		if a.Name == AttrPolicy {
			a.Value = h.rewriteTopics(a.Value, h.view(r).region(), h.config.Region)
		}
	}
	switch req := req.(type) {
	case *PublishRequest:
		for i := range req.Entries {
			trace(r, &req.Entries[i].NewMessage)
		}
	case *CreateTopicRequest:
		for i := range req.Attributes {
			toServerRegion(&req.Attributes[i])
		}
	case *SetTopicAttributesRequest:
		toServerRegion(&req.Attribute)
	case *SubscribeRequest:
		return cmp.Or(h.checkTarget(req.Endpoint), h.checkTarget(DeadLetterARN(req.Attributes)))
	case *SetSubscriptionAttributesRequest:
		return h.checkTarget(DeadLetterARN(req.Attributes))
	}
	return nil
}

// resolveTopic finds the name in a topic's ARN. As on AWS, the ARN must have the region that the request was signed for.
func (h *Handler) resolveTopic(r *http.Request, ref *TopicRef) *Error {
	region, account, name, ok := parseTopicARN(ref.TopicARN)
	switch own := h.view(r).region(); {
	case !ok:
		return Invalid("TopicArn", "%q is not the ARN of a topic, such as %s.", truncate(ref.TopicARN, maxEcho/2), h.view(r).topicARN("NAME"))
	case region != own && (h.config.Verifier != nil || signedRegion(r) != ""):
		return Invalid("TopicArn", "The topic is in the region %s, but the request is for %s.", region, own)
	case account != h.config.Account:
		return Errorf(NotFound, "Topic does not exist: this server has only the account %s.", h.config.Account)
	}
	ref.Name = name
	return nil
}

// checkTarget rejects the ARN of a queue that this server cannot have. Without authentication, every region has the same queues.
func (h *Handler) checkTarget(arn string) *Error {
	region, account, name, ok := ParseARN(arn)
	if ok && (account != h.config.Account || h.config.Verifier != nil && h.config.Region != "" && region != h.config.Region) {
		return Invalid("SQS endpoint ARN", "sqsd delivers only to its own queues, such as %s.", QueueARN(h.config.Region, h.config.Account, name))
	}
	return nil
}

// rewriteTopics rewrites the topic ARNs in a text from one region to another.
func (h *Handler) rewriteTopics(text, from, to string) string {
	return strings.ReplaceAll(text, TopicARN(from, h.config.Account, ""), TopicARN(to, h.config.Account, ""))
}

// region returns the region in which the caller sees the server.
func (v *view) region() string { return cmp.Or(v.handler.regionOf(v.request), v.handler.config.Region) }

func (v *view) topicARN(name string) string { return TopicARN(v.region(), v.account, name) }

// snsCodes has the errors that SNS names differently than SQS, apart from the prefix of its batch errors.
var snsCodes = map[Code]string{
	InvalidParameterValue: "InvalidParameter", MissingParameter: "InvalidParameter", InvalidAttributeValue: "ParameterValueInvalid",
	ResourceNotFound: "ResourceNotFound", AccessDenied: "AuthorizationError", InternalFailure: "InternalError",
}

// sns returns the code as SNS spells it.
func (c Code) sns() string { return cmp.Or(snsCodes[c], strings.TrimPrefix(c.Query(), legacy)) }
