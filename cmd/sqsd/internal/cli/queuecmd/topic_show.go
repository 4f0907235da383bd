package queuecmd

import (
	"context"
	"fmt"
	"io"
	"maps"
	"slices"

	"github.com/aws/aws-sdk-go-v2/service/sns"
	"github.com/dustin/go-humanize/english"
	"github.com/spf13/cobra"

	"sqsd/cmd/internal/text"
	"sqsd/cmd/sqsd/internal/cli/cmdkit"
	"sqsd/cmd/sqsd/internal/copies"
)

// shownTopic is the output of "sqsd topic show".
type shownTopic struct {
	Name          string                  `json:"name"`
	ARN           string                  `json:"arn"`
	Attributes    map[string]string       `json:"attributes"`
	Tags          map[string]string       `json:"tags"`
	Subscriptions map[string]subscription `json:"subscriptions"` // by queue
	// Others are the subscriptions of another server that sqsd could not have, such as those of functions.
	Others []string `json:"otherSubscriptions,omitempty"`
	// Copies has the problems of the subscriptions, and their counts if Complete is set.
	Copies   copies.Topic `json:"delivery"`
	Complete bool         `json:"complete"`

	adminErr error // why Complete is not set, if known
}

func (s *session) showTopic() *cobra.Command {
	return cmdkit.Watched(&cobra.Command{
		Use: "show TOPIC", Short: "Show a topic's attributes and subscriptions, and what became of its messages", Args: cobra.ExactArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			t, err := s.describeTopic(cmd.Context(), args[0])
			if err != nil {
				return err
			}
			defer s.warnOfAdminFailure(cmd, t.adminErr)
			return s.output.Print(cmd, t, t.write)
		},
	})
}

func (s *session) topicAttributes(ctx context.Context, arn *string) (map[string]string, error) {
	got, err := s.sns.GetTopicAttributes(ctx, &sns.GetTopicAttributesInput{TopicArn: arn})
	if err != nil {
		return nil, err
	}
	return got.Attributes, nil
}

func (s *session) describeTopic(ctx context.Context, name string) (*shownTopic, error) {
	arn, err := s.topicARN(ctx, name)
	if err != nil {
		return nil, err
	}

	t := &shownTopic{Name: name, ARN: *arn, Subscriptions: map[string]subscription{}}
	if t.Attributes, err = s.topicAttributes(ctx, arn); err != nil {
		return nil, err
	}
	if t.Tags, err = topicTags(ctx, s.sns, arn); err != nil {
		return nil, err
	}

	arns, others, err := listSubscriptions(ctx, s.sns, arn)
	t.Others = others
	if err != nil {
		return nil, err
	}
	subscriptions, err := s.readSubscriptions(ctx, slices.Collect(maps.Values(arns))...)
	if err != nil {
		return nil, err
	}
	for _, a := range subscriptions {
		t.Subscriptions[a.queue()] = a
	}

	t.Copies, t.Complete, t.adminErr = s.describeSubscriptions(ctx, arn, subscriptions)
	return t, nil
}

func (t *shownTopic) write(w io.Writer) {
	printSorted(w, "", t.Attributes)
	printSorted(w, "tag ", t.Tags)

	for _, each := range t.Copies.Subscriptions {
		fmt.Fprintf(w, "subscription %s\t%s\n", each.Queue, t.Subscriptions[each.Queue].arn())
		printSorted(w, "  ", t.Subscriptions[each.Queue].settings())
	}
	for _, other := range t.Others {
		fmt.Fprintf(w, "other subscription\t%s\n", text.Escape(other))
	}

	if t.Complete {
		printCopies(w, &t.Copies)
	} else {
		fmt.Fprintln(w, "\nMessage counts need the admin endpoint. "+incompleteAdvice)
	}

	if fault := t.Copies.PolicyFault; fault != "" {
		fmt.Fprintf(w, "\nProblem: the access policy does not work as written: %s\n", text.Escape(fault))
	}
	for _, each := range t.Copies.Subscriptions {
		printProblems(w, &each)
		if each.FilterChange != "" && t.Complete {
			fmt.Fprintf(w, "\nNotice: queue %s: %s: %s\n  %s\n", each.Queue, copies.ChangedFilter, each.FilterChange, copies.ChangedFilterAdvice)
		}
	}
}

func printCopies(w io.Writer, t *copies.Topic) {
	fmt.Fprintf(w, "\n%s published\n", english.Plural(int(t.Published), "message", ""))
	if n := t.UnattributedDrops(); n > 0 {
		fmt.Fprintf(w, "%s dropped for former subscriptions, or by release 0.3.0\n", english.Plural(int(n), "copy", ""))
	}

	if len(t.Subscriptions) == 0 {
		fmt.Fprintln(w, noSubscribers(t.Name))
		return
	}

	fmt.Fprintln(w, "\nQUEUE\tDELIVERED\tFILTERED\tDEAD-LETTERED\tDROPPED")
	for _, s := range t.Subscriptions {
		fmt.Fprintf(w, "%s\t%d\t%d\t%d\t%d\n", s.Queue, s.Delivered, s.Filtered, s.DeadLettered, s.Dropped)
	}
}

// incompleteAdvice says how to get the admin API's view of a topic.
const incompleteAdvice = "Pass --admin or --data-dir for a complete result."

func noSubscribers(topic string) string {
	return "The topic has no subscriptions, so its messages reach no queue: run sqsd topic subscribe " + topic + " QUEUE"
}

// printProblems prints what makes a subscription refuse copies, and the other causes for which it has refused some.
func printProblems(w io.Writer, s *copies.Subscription) {
	for _, p := range s.Problems {
		fmt.Fprintf(w, "\nProblem: %s\n  %s\n", p.Text, p.Remedy)
	}

	for _, past := range s.PastCauses() {
		if past.Remedy == "" {
			fmt.Fprintf(w, "\nEarlier: %v\n", past)
		} else {
			fmt.Fprintf(w, "\nEarlier: %s\n  if it recurs, %s\n", past.Text, past.Remedy)
		}
	}

	if s.DeadLettered > 0 && s.DeadLetterBacklog > 0 {
		fmt.Fprintf(w, "\nDead letters of %s go to %s\n  return them with sqsd queue redrive %[2]s\n", s.Queue, s.DeadLetterQueue)
	}
}
