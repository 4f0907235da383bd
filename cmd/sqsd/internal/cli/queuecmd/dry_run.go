package queuecmd

import (
	"errors"
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/service/sns"
	"github.com/dustin/go-humanize/english"
	"github.com/go-json-experiment/json/jsontext"
	"github.com/spf13/cobra"

	"sqsd/cmd/internal/text"
	"sqsd/cmd/sqsd/internal/copies"
	"sqsd/wire"
)

// prediction is the output of "sqsd topic publish --dry-run".
type prediction struct {
	Verdicts []copies.Verdict `json:"subscriptions"`
	Complete bool             `json:"complete"` // the admin API was available

	topic copies.Topic // its subscriptions are in the order of the verdicts
}

// predictPublish prints what each subscription would do with a message. It fails if the server would reject the message.
func (s *session) predictPublish(cmd *cobra.Command, in *sns.PublishInput, attributes messageAttributes) error {
	ctx := cmd.Context()
	subscriptions, err := s.subscriptionsOf(ctx, in.TopicArn)
	if err != nil {
		return err
	}

	req, rejected := publishRequest(in, attributes)
	if rejected != nil {
		return rejectedLocally(rejected)
	}

	read := func() wire.Pairs {
		attributes, _ := s.topicAttributes(ctx, in.TopicArn)
		return pairsOf(attributes)
	}

	var p prediction
	var adminErr error
	p.topic, p.Complete, adminErr = s.describeSubscriptions(ctx, in.TopicArn, subscriptions)
	p.Verdicts, err = p.topic.DryRun(ctx, req, read)
	if rejected, ok := errors.AsType[*wire.Error](err); ok {
		return rejectedLocally(rejected)
	} else if err != nil {
		return err
	}

	defer s.warnOfAdminFailure(cmd, adminErr)
	return s.output.Print(cmd, p, p.write)
}

// publishRequest validates a message as the server would.
func publishRequest(in *sns.PublishInput, attributes messageAttributes) (*wire.PublishRequest, *wire.Error) {
	var e wire.PublishEntry
	e.MessageBody = *in.Message
	e.MessageGroupID = aws.ToString(in.MessageGroupId)
	e.MessageDeduplicationID = aws.ToString(in.MessageDeduplicationId)
	e.SetSubject(aws.ToString(in.Subject))
	for _, name := range slices.Sorted(maps.Keys(attributes)) {
		e.MessageAttributes = append(e.MessageAttributes, attributes[name])
	}

	req := &wire.PublishRequest{TopicRef: wire.TopicRef{Name: lastPart(*in.TopicArn)}, Entries: []wire.PublishEntry{e}}
	return req, wire.ValidateContent(req)
}

func (p *prediction) write(w io.Writer) {
	if len(p.Verdicts) == 0 {
		fmt.Fprintf(w, "%s\nNothing was published.\n", noSubscribers(p.topic.Name))
		return
	}

	delivered := 0
	fmt.Fprintln(w, "QUEUE\tOUTCOME\tDETAILS")
	for i, v := range p.Verdicts {
		outcome := string(v.Outcome)
		if !p.Complete && v.Outcome != copies.Dropped && slices.ContainsFunc(v.Reasons, dependsOnAccess) {
			outcome = "depends on --access"
		} else if v.Outcome == copies.Delivered {
			delivered++
		}
		fmt.Fprintf(w, "%s\t%s\t%s\n", v.Queue, outcome, strings.Join(details(&v, &p.topic.Subscriptions[i]), "\n\t\t"))
	}

	fmt.Fprintf(w, "\n%d of %s would get the message. Nothing was published.\n", delivered,
		english.Plural(len(p.Verdicts), "subscribed queue", ""))
	if wire.IsFIFO(p.topic.Name) {
		fmt.Fprintln(w, "Not checked: whether the topic would discard it as a duplicate of a message from the last five minutes.")
	}
	if !p.Complete {
		fmt.Fprintln(w, "Not checked: full queues, and queues that you may not read. "+incompleteAdvice)
	}
}

func dependsOnAccess(p copies.Problem) bool { return p.When == copies.IfEnforced }

// details returns the lines that explain a verdict.
func details(v *copies.Verdict, s *copies.Subscription) (lines []string) {
	const shownFilterBytes = 300
	for _, reason := range v.Reasons {
		lines = append(lines, text.Escape(reason.Text))
		if v.Outcome == copies.Filtered {
			policy := jsontext.Value(s.FilterPolicy)
			_ = policy.Compact() // on failure it stays as it is
			lines = append(lines, "  filter: "+text.Escape(wire.Truncate(string(policy), shownFilterBytes)))
		}
		lines = append(lines, "  fix: "+text.Escape(reason.Remedy))
	}

	switch {
	case v.Outcome == copies.DeadLettered:
		return append(lines, "the copy would go to "+v.DeadLetterQueue)
	case len(lines) > 0:
		return lines
	case s.Raw:
		return []string{"as a raw message"}
	}
	return []string{"in an envelope"}
}
