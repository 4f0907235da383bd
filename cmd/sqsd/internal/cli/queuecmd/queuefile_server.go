package queuecmd

import (
	"context"
	"errors"
	"fmt"
	"sync"

	"github.com/aws/aws-sdk-go-v2/service/sns"
	snstypes "github.com/aws/aws-sdk-go-v2/service/sns/types"
	"github.com/aws/aws-sdk-go-v2/service/sqs"
	smithyhttp "github.com/aws/smithy-go/transport/http"
	"github.com/spf13/cobra"

	"sqsd/cmd/sqsd/internal/inorder"
	"sqsd/cmd/sqsd/internal/queuefile"
	"sqsd/node/access/iam"
	"sqsd/wire"
	"sqsd/wire/httpapi"
)

// apiServer implements provision.Server with the public APIs of SQS and SNS, so it works with any server.
type apiServer struct {
	*session
	account iam.Account
	// assumed is set if the account and region do not come from an ARN.
	assumed     bool
	concurrency int

	mu sync.Mutex
	// handles holds the known URLs of queues and ARNs of topics.
	handles map[queuefile.ID]*string
	// subscriptions has a function for each topic that lists the ARNs of its subscriptions once.
	subscriptions map[string]func() (byQueue map[string]*string, _ error)
}

// asStored also reads the encryption attributes that a server hides while it does not encrypt.
var asStored = smithyhttp.SetHeaderValue(httpapi.StoredHeader, "true")

func (s *session) apiServer(ctx context.Context, account iam.Account, assumed bool) *apiServer {
	s.sqs = sqs.New(s.sqs.Options(), sqs.WithAPIOptions(asStored))
	return &apiServer{
		session: s, account: account, assumed: assumed, concurrency: s.atOnce(ctx, 1),
		handles: map[queuefile.ID]*string{}, subscriptions: map[string]func() (map[string]*string, error){},
	}
}

func (a *apiServer) AtOnce() int { return a.concurrency }

func (a *apiServer) handle(id queuefile.ID) *string {
	a.mu.Lock()
	defer a.mu.Unlock()
	return a.handles[id]
}

func (a *apiServer) setHandle(id queuefile.ID, handle *string) {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.handles[id] = handle
}

func (a *apiServer) arnOf(topic string) *string {
	if arn := a.handle(queuefile.ID{Topic: topic}); arn != nil {
		return arn
	}
	return new(wire.TopicARN(a.account.Region, a.account.ID, topic))
}

// findSubscription returns the ARN of a subscription, or nil.
func (a *apiServer) findSubscription(ctx context.Context, id queuefile.ID) (*string, error) {
	a.mu.Lock()
	list := a.subscriptions[id.Topic]
	if list == nil {
		list = sync.OnceValues(func() (map[string]*string, error) { return subscriptionARNs(ctx, a.sns, a.arnOf(id.Topic)) })
		a.subscriptions[id.Topic] = list
	}
	a.mu.Unlock()

	arns, err := list()
	return arns[id.Queue], err
}

func (a *apiServer) setSubscriptions(topic string, arns map[string]*string) {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.subscriptions[topic] = func() (map[string]*string, error) { return arns, nil }
}

func (a *apiServer) Get(ctx context.Context, id queuefile.ID, withTags bool) (_ *queuefile.Definition, err error) {
	d := &queuefile.Definition{ID: id}
	switch {
	case id.IsQueue():
		err = a.getQueue(ctx, d)
	case id.IsTopic():
		err = a.getTopic(ctx, d, withTags)
	default:
		err = a.getSubscription(ctx, d)
	}

	switch {
	case err == nil:
		return d, nil
	case isMissing(err), hasCode(err, wire.NotFound.Query()):
		return nil, nil
	}
	return nil, err
}

// findQueue returns the URL of a queue, by which alone other servers identify it.
func (a *apiServer) findQueue(ctx context.Context, id queuefile.ID) (*string, error) {
	if url := a.handle(id); url != nil {
		return url, nil
	}

	found, err := a.sqs.GetQueueUrl(ctx, &sqs.GetQueueUrlInput{QueueName: &id.Queue})
	if err != nil {
		return nil, err
	}
	if found.QueueUrl == nil {
		return nil, errors.New("the server's response to GetQueueUrl has no URL")
	}
	a.setHandle(id, found.QueueUrl)
	return found.QueueUrl, nil
}

func (a *apiServer) getQueue(ctx context.Context, d *queuefile.Definition) error {
	url, err := a.findQueue(ctx, d.ID)
	if err != nil {
		return err
	}

	d.Attributes, d.Tags, err = a.settings(ctx, url)
	d.ResolveExtensions()
	if a.lacksExtensions.Load() { // setting them again would change nothing
		d.InactiveTags = nil
	}
	return err
}

// confirmRetentions asks before a file's retention periods delete messages.
func (a *apiServer) confirmRetentions(cmd *cobra.Command, approval approval, file *queuefile.File) error {
	if approval.yes && !approval.dryRun {
		return nil
	}

	return inorder.Each(file.Queues, a.concurrency, func(q *queuefile.Definition) func() error {
		seconds := retentionIn(mapOf(q.Attributes))
		url, err := a.findAtRisk(cmd.Context(), q.ID, seconds)
		return func() error {
			if err != nil {
				return fmt.Errorf("%s: %w", q.Queue, a.explain(err))
			} else if url == nil {
				return nil
			}
			return a.confirmRetention(cmd, approval, q.Queue, *url, seconds)
		}
	})
}

// findAtRisk returns the URL of a queue, or nil if it is known that a new retention period deletes none of its messages.
func (a *apiServer) findAtRisk(ctx context.Context, id queuefile.ID, seconds int) (*string, error) {
	if seconds == 0 {
		return nil, nil
	}
	url, err := a.findQueue(ctx, id)
	if isMissing(err) {
		return nil, nil
	} else if err != nil {
		return nil, err
	}

	if current, err := a.attributes(ctx, *url); err == nil && !mayExpire(current, seconds) {
		return nil, nil
	}
	return url, nil
}

func (a *apiServer) getTopic(ctx context.Context, d *queuefile.Definition, withTags bool) error {
	got, err := a.sns.GetTopicAttributes(ctx, &sns.GetTopicAttributesInput{TopicArn: a.arnOf(d.Topic)}, sns.WithAPIOptions(asStored))
	if err != nil {
		return err
	}

	var tags map[string]string
	if withTags {
		tags, err = topicTags(ctx, a.sns, a.arnOf(d.Topic))
	}
	d.Attributes = pairsOf(got.Attributes)
	d.Tags = pairsOf(tags)
	return err
}

func (a *apiServer) getSubscription(ctx context.Context, d *queuefile.Definition) error {
	arn, err := a.findSubscription(ctx, d.ID)
	if err != nil {
		return err
	}
	if arn == nil {
		return &snstypes.NotFoundException{}
	}

	got, err := a.sns.GetSubscriptionAttributes(ctx, &sns.GetSubscriptionAttributesInput{SubscriptionArn: arn})
	if err == nil {
		d.Attributes = pairsOf(got.Attributes)
	}
	return err
}

func (a *apiServer) Create(ctx context.Context, d *queuefile.Definition) (err error) {
	attributes := mapOf(wire.SetAttributes(nil, d.Attributes...))

	switch {
	case d.IsQueue():
		if err := a.confirmDeadLetterARN(ctx, attributes); err != nil {
			return err
		}
		var url string
		if url, err = a.createQueue(ctx, d.Queue, attributes, mapOf(d.Tags)); err == nil {
			a.setHandle(d.ID, &url)
		}
	case d.IsTopic():
		if wire.IsFIFO(d.Topic) {
			attributes[wire.AttrFIFOTopic] = "true"
		}
		in := &sns.CreateTopicInput{Name: &d.Topic, Attributes: attributes, Tags: tagList(d.Tags)}
		if _, err = a.sns.CreateTopic(ctx, in, beLenient(d)); err == nil {
			a.setSubscriptions(d.Topic, nil)
		}
	default:
		endpoint := wire.QueueARN(a.account.Region, a.account.ID, d.Queue)
		_, err = a.sns.Subscribe(ctx, &sns.SubscribeInput{
			TopicArn: a.arnOf(d.Topic), Protocol: new("sqs"), Endpoint: &endpoint, Attributes: attributes,
		}, beLenient(d))
	}
	return err
}

// confirmDeadLetterARN replaces the assumed ARN in a queue's redrive policy with the real one.
func (a *apiServer) confirmDeadLetterARN(ctx context.Context, attributes map[string]string) error {
	policy, none := wire.ParseRedrivePolicy(attributes[wire.AttrRedrivePolicy])
	url := a.handle(queuefile.ID{Queue: lastPart(policy.TargetARN)})
	if none != nil || !a.assumed || url == nil {
		return nil
	}

	target, err := a.attributes(ctx, *url)
	policy.TargetARN = target[wire.AttrQueueARN]
	attributes[wire.AttrRedrivePolicy] = policy.String()
	return err
}

func (a *apiServer) Update(ctx context.Context, change *queuefile.Definition) (err error) {
	if change.IsQueue() {
		return a.explain(a.updateQueue(ctx, change))
	}

	topic := a.arnOf(change.Topic)
	for _, p := range change.Attributes {
		if change.IsTopic() {
			_, err = a.sns.SetTopicAttributes(ctx, &sns.SetTopicAttributesInput{
				TopicArn: topic, AttributeName: &p.Name, AttributeValue: &p.Value,
			}, beLenient(change))
		} else {
			arn, _ := a.findSubscription(ctx, change.ID) // Get has found it
			_, err = a.sns.SetSubscriptionAttributes(ctx, &sns.SetSubscriptionAttributesInput{
				SubscriptionArn: arn, AttributeName: &p.Name, AttributeValue: subscriptionValue(p),
			}, beLenient(change))
		}
		if err != nil {
			return err
		}
	}

	if len(change.Tags) > 0 {
		_, err = a.sns.TagResource(ctx, &sns.TagResourceInput{ResourceArn: topic, Tags: tagList(change.Tags)})
	}
	return err
}

func (a *apiServer) updateQueue(ctx context.Context, change *queuefile.Definition) error {
	attributes := mapOf(change.Attributes)
	if err := a.confirmDeadLetterARN(ctx, attributes); err != nil {
		return err
	}
	return a.setQueue(ctx, a.handle(change.ID), attributes, mapOf(change.Tags))
}

func (a *apiServer) allSubscriptions(ctx context.Context) (all []queuefile.ID, _ error) {
	links, err := a.listLinks(ctx)
	if isClientFault(err) && !hasCode(err, "AuthorizationError") { // the server has no topics
		err = nil
	}

	for _, l := range links {
		all = append(all, queuefile.ID{Topic: l.Topic, Queue: l.Queue})
	}
	return all, err
}

func tagList(tags wire.Pairs) (all []snstypes.Tag) {
	for _, tag := range tags {
		all = append(all, snstypes.Tag{Key: &tag.Name, Value: &tag.Value})
	}
	return all
}
