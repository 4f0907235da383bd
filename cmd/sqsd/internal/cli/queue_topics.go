package cli

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"slices"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/service/sns"
	"github.com/spf13/cobra"
)

// topicLink is a subscription that sends copies to some queue, as its subscriber or its dead-letter queue.
type topicLink struct {
	Topic           string `json:"topic"`
	Queue           string `json:"queue"`
	DeadLetterQueue string `json:"deadLetterQueue,omitempty"`
	arn             string
}

// linksTo finds the subscriptions that send copies to a queue. With an error, as when the server lacks topics or the caller the permission,
// it returns those that it has found.
func (s *session) linksTo(ctx context.Context, queue string) ([]topicLink, error) {
	ctx, cancel := context.WithTimeout(ctx, 2*adviceTimeout)
	defer cancel()
	links, err := s.listLinks(ctx)
	if len(links) > 0 {
		err = errors.Join(err, s.addDeadLetterQueues(ctx, links))
	} else if hasCode(err, "AuthorizationError") {
		links = slices.Collect(maps.Values(s.reportedLinks(ctx)))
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

// reportedLinks returns the subscriptions that the admin API lists, by ID and without their ARNs.
func (s *session) reportedLinks(ctx context.Context) map[string]topicLink {
	byID := map[string]topicLink{}
	for _, t := range s.reportedTopics(ctx, "") {
		for _, each := range t.Subscriptions {
			byID[each.ID] = topicLink{Topic: t.Name, Queue: each.Queue, DeadLetterQueue: each.DeadLetterQueue}
		}
	}
	return byID
}

// addDeadLetterQueues prefers the admin API, because SNS needs a request for each subscription.
func (s *session) addDeadLetterQueues(ctx context.Context, links []topicLink) error {
	byID := s.reportedLinks(ctx)
	var unreported []*string
	for _, l := range links {
		if _, found := byID[lastPart(l.arn)]; !found {
			unreported = append(unreported, &l.arn)
		}
	}
	rest, err := s.readSubscriptions(ctx, unreported...)
	for _, a := range rest {
		byID[lastPart(a.arn())] = topicLink{DeadLetterQueue: a.deadLetterQueue()}
	}
	for i := range links {
		links[i].DeadLetterQueue = byID[lastPart(links[i].arn)].DeadLetterQueue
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
	links, _ := s.linksTo(cmd.Context(), queue)
	for _, l := range links {
		fate := "dropped"
		if l.DeadLetterQueue != "" {
			fate = "sent to " + l.DeadLetterQueue
		}
		if l.Queue == queue {
			warn(cmd, fmt.Sprintf("%s stays subscribed to topic %s, so its copies will be %s; run sqsd topic unsubscribe %[2]s %[1]s",
				queue, l.Topic, fate))
		} else {
			warn(cmd, fmt.Sprintf("%s is the dead-letter queue for the subscription of %s to topic %s, whose refused copies will be dropped",
				queue, l.Queue, l.Topic))
		}
	}
}

// warnOfRefusalsBy warns if a new or changed queue will refuse the copies of its topics.
func (s *session) warnOfRefusalsBy(cmd *cobra.Command, queue string) {
	links, _ := s.linksTo(cmd.Context(), queue)
	for _, l := range links {
		if topic, ok := topicOfSubscription(l.arn); ok {
			found, _ := s.readSubscriptions(cmd.Context(), &l.arn)
			s.warnOfRefusals(cmd, &topic, found...)
		}
	}
}
