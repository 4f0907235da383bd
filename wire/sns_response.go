package wire

import "strings"

// xmlResult is the content of an SNS result element.
type xmlResult []byte

func writeNothing(*xmlWriter, *view, Request, Response) {}

func writeCreatedTopic(x *xmlWriter, v *view, req Request, _ Response) {
	x.element("TopicArn", v.topicARN(req.Resource().Name))
}

func writeSubscribed(x *xmlWriter, v *view, req Request, resp Response) {
	x.element("SubscriptionArn", v.topicARN(req.Resource().Name)+":"+resp.(*SubscribeResponse).ID)
}

func writeTopicAttributes(x *xmlWriter, v *view, req Request, resp Response) {
	x.entries(v.describeTopic(req.Resource().Name, resp.(*PairsResponse).Pairs))
}

func writeSubscriptionAttributes(x *xmlWriter, v *view, req Request, resp Response) {
	x.entries(v.describeSubscription(&req.(*GetSubscriptionAttributesRequest).SubscriptionRef, resp.(*PairsResponse).Pairs))
}

func (x *xmlWriter) entries(attributes Pairs) {
	x.begin("Attributes")
	for _, a := range attributes {
		x.begin("entry")
		x.element("key", a.Name)
		x.element("value", a.Value)
		x.end("entry")
	}
	x.end("Attributes")
}

func writeTopicTags(x *xmlWriter, _ *view, _ Request, resp Response) {
	x.begin("Tags")
	x.pairs("member", "Key", resp.(*PairsResponse).Pairs)
	x.end("Tags")
}

func writeTopics(x *xmlWriter, v *view, _ Request, resp Response) {
	x.members("Topics", resp.(*Page), func(name string) { x.element("TopicArn", v.topicARN(name)) })
}

func writeSubscriptions(x *xmlWriter, v *view, _ Request, resp Response) {
	x.members("Subscriptions", resp.(*Page), func(key string) {
		topic, rest, _ := strings.Cut(key, " ")
		id, endpoint, _ := strings.Cut(rest, " ")
		x.element("SubscriptionArn", v.topicARN(topic)+":"+id)
		x.element("Owner", v.account)
		x.element("Protocol", "sqs")
		x.element("Endpoint", endpoint)
		x.element("TopicArn", v.topicARN(topic))
	})
}

func (x *xmlWriter) members(list string, page *Page, member func(key string)) {
	x.begin(list)
	for _, key := range page.Keys {
		x.begin("member")
		member(key)
		x.end("member")
	}
	if x.end(list); page.Next != "" {
		x.element("NextToken", pageToken(page.Next))
	}
}

func writePublished(x *xmlWriter, _ *view, req Request, resp Response) {
	publish, messages := req.(*PublishRequest), resp.(*PublishResponse).Messages
	published := func(i int) {
		x.element("MessageId", messages[i].MessageID)
		x.optional("SequenceNumber", messages[i].SequenceNumber)
	}
	if !publish.Batch {
		published(0)
		return
	}
	x.begin("Successful")
	for i := range messages {
		x.begin("member")
		x.element("Id", publish.Entries[i].ID)
		published(i)
		x.end("member")
	}
	x.end("Successful")
	x.element("Failed", "")
}
