package queuecmd

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"slices"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/service/sns"
	"github.com/spf13/cobra"

	"sqsd/cmd/sqsd/internal/cli/cmdkit"
	"sqsd/cmd/sqsd/internal/copies"
)

// topicLink is a subscription that sends copies to some queue, as its subscriber or its dead-letter queue.
type topicLink struct {
	Topic           string `json:"topic"`
	Queue           string `json:"queue"`
	DeadLetterQueue string `json:"deadLetterQueue,omitempty"`

	arn      string           // if SNS has listed the subscription
	problems []copies.Problem // if the admin API has reported it
}

// reportedLinks asks the admin API for the subscriptions that send copies to a queue.
func (s *session) reportedLinks(ctx context.Context, queue string) (links []topicLink, _ error) {
	topics, err := s.reportedTopics(ctx, "queue", queue)
	for _, t := range topics {
		for _, each := range t.Subscriptions {
			if each.SendsTo(queue) {
				links = append(links, topicLink{Topic: t.Name, Queue: each.Queue, DeadLetterQueue: each.DeadLetterQueue, problems: each.Problems})
			}
		}
	}
	return links, err
}

// linksTo is like reportedLinks, but falls back on SNS, which takes permissions and a request for each subscription. With an error it
// returns the subscriptions that it has found.
func (s *session) linksTo(ctx context.Context, queue string) ([]topicLink, error) {
	if links, err := s.reportedLinks(ctx, queue); err == nil {
		return links, nil
	}

	ctx, cancel := context.WithTimeout(ctx, cmdkit.AdviceTimeout)
	defer cancel()
	links, err := s.listLinks(ctx)
	if err == nil {
		err = s.addDeadLetterQueues(ctx, links)
	}

	links = slices.DeleteFunc(links, func(l topicLink) bool { return l.Queue != queue && l.DeadLetterQueue != queue })
	slices.SortFunc(links, func(a, b topicLink) int { return cmp.Or(cmp.Compare(a.Topic, b.Topic), cmp.Compare(a.Queue, b.Queue)) })
	return links, err
}

// listLinks lists the subscriptions of all topics, without their dead-letter queues.
func (s *session) listLinks(ctx context.Context) (all []topicLink, _ error) {
	for pages := sns.NewListSubscriptionsPaginator(s.sns, &sns.ListSubscriptionsInput{}); pages.HasMorePages(); {
		page, err := pages.NextPage(ctx)
		if err != nil {
			return all, err
		}
		for _, each := range page.Subscriptions {
			if topic := aws.ToString(each.TopicArn); whyForeign(topic, each) == "" {
				all = append(all, topicLink{Topic: lastPart(topic), Queue: lastPart(*each.Endpoint), arn: aws.ToString(each.SubscriptionArn)})
			}
		}
	}
	return all, nil
}

func (s *session) addDeadLetterQueues(ctx context.Context, links []topicLink) error {
	arns := make([]*string, len(links))
	byARN := map[string]subscription{}
	for i := range links {
		arns[i] = &links[i].arn
	}

	found, err := s.readSubscriptions(ctx, arns...)
	for _, a := range found {
		byARN[a.arn()] = a
	}
	for i := range links {
		links[i].DeadLetterQueue = byARN[links[i].arn].deadLetterQueue()
	}
	return err
}

func printLinks(w io.Writer, queue string, links []topicLink) {
	for _, l := range links {
		if l.Queue == queue {
			fmt.Fprintf(w, "subscribed to topic\t%s\n", l.Topic)
		} else {
			fmt.Fprintf(w, "dead-letter queue for\tthe subscription of %s to topic %s\n", l.Queue, l.Topic)
		}
	}
}

// warnOfOrphans names the subscriptions that the deletion of a queue leaves without it.
func (s *session) warnOfOrphans(cmd *cobra.Command, queue string) {
	links, err := s.linksTo(cmd.Context(), queue)
	if errors.Is(err, context.DeadlineExceeded) {
		cmdkit.Warn(cmd, "the search for the queue's topics timed out: pass --admin or --data-dir for a faster one")
	}

	for _, l := range links {
		fate := "dropped"
		if l.DeadLetterQueue != "" {
			fate = "sent to " + l.DeadLetterQueue
		}
		if l.Queue == queue {
			cmdkit.Warn(cmd, fmt.Sprintf("%s stays subscribed to topic %s, so its copies will be %s; run sqsd topic unsubscribe %[2]s %[1]s",
				queue, l.Topic, fate))
		} else {
			cmdkit.Warn(cmd, fmt.Sprintf("%s is the dead-letter queue for the subscription of %s to topic %s, whose refused copies will be dropped",
				queue, l.Queue, l.Topic))
		}
	}
}

// checkLinks warns of whatever will make some subscriptions refuse copies.
func (s *session) checkLinks(cmd *cobra.Command, links []topicLink) {
	for _, l := range links {
		warnOfProblems(cmd, l.Topic, l.problems)
		if topic, ok := cmdkit.TopicOfSubscription(l.arn); ok {
			found, _ := s.readSubscriptions(cmd.Context(), &l.arn)
			s.warnOfRefusals(cmd, &topic, found...)
		}
	}
}
