package jepsen

import (
	"context"
	"fmt"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/service/sns"

	"sqsd/wire"
)

// Topic is a topic of a load. It has one publisher, and delivers raw messages to some of the load's queues.
type Topic struct {
	Name   string
	Queues []string
}

func (t Topic) ref() wire.TopicRef {
	return wire.TopicRef{TopicARN: wire.TopicARN(region, wire.DefaultAccount, t.Name), Name: t.Name}
}

func (c *Client) createTopic(ctx context.Context, t Topic) error {
	_, err := c.Call(ctx, &wire.CreateTopicRequest{Name: t.Name})
	for _, queue := range t.Queues {
		if err == nil {
			_, err = c.Call(ctx, &wire.SubscribeRequest{TopicRef: t.ref(), Endpoint: wire.QueueARN(region, wire.DefaultAccount, queue)})
		}
	}
	return err
}

// publish sends to a few message groups, so that a FIFO queue's consumers keep up.
func (r *Running) publish(ctx context.Context, c *Client, t Topic) error {
	for i := 0; ; i++ {
		message := wire.NewMessage{MessageBody: fmt.Sprintf("message %d of publisher %d", i, c.id)}
		if wire.IsFIFO(t.Name) {
			message.MessageGroupID = fmt.Sprintf("client-%d-%d", c.id, i%groupsOfProducer)
			message.MessageDeduplicationID = fmt.Sprintf("client-%d-%d", c.id, i)
		}
		if _, err := c.Call(ctx, &wire.PublishRequest{TopicRef: t.ref(), Entries: []wire.PublishEntry{{NewMessage: message}}}); err != nil {
			return err
		}
		if err := sleep(ctx, r.load.Pause); err != nil {
			return err
		}
	}
}

// askSNS makes an SNS request, and completes the attempt's response.
func (s *sdk) askSNS(ctx context.Context, a *Attempt) (err error) {
	switch req := a.Request.(type) {
	case *wire.CreateTopicRequest:
		in := &sns.CreateTopicInput{Name: &req.Name}
		if wire.IsFIFO(req.Name) {
			in.Attributes = map[string]string{wire.AttrFIFOTopic: "true"}
		}
		_, err = s.topics.CreateTopic(ctx, in)
	case *wire.DeleteTopicRequest:
		_, err = s.topics.DeleteTopic(ctx, &sns.DeleteTopicInput{TopicArn: &req.TopicARN})
	case *wire.SubscribeRequest:
		var out *sns.SubscribeOutput
		out, err = s.topics.Subscribe(ctx, &sns.SubscribeInput{
			TopicArn: &req.TopicARN, Protocol: aws.String("sqs"), Endpoint: &req.Endpoint,
			Attributes: map[string]string{wire.AttrRawDelivery: "true"},
		})
		if err == nil {
			a.Response = &wire.SubscribeResponse{ID: (*out.SubscriptionArn)[len(req.TopicARN)+1:]}
		}
	case *wire.PublishRequest:
		m := &req.Entries[0]
		in := &sns.PublishInput{TopicArn: &req.TopicARN, Message: &m.MessageBody}
		if m.MessageGroupID != "" {
			in.MessageGroupId, in.MessageDeduplicationId = &m.MessageGroupID, &m.MessageDeduplicationID
		}
		var out *sns.PublishOutput
		if out, err = s.topics.Publish(ctx, in); err == nil {
			a.Response = &wire.PublishResponse{Messages: []wire.SendMessageResponse{{MessageID: *out.MessageId}}}
		}
	}
	return err
}
