package queuecmd

import (
	"context"
	"fmt"
	"slices"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/service/sqs"
	"github.com/spf13/cobra"

	"sqsd/cmd/internal/system"
	"sqsd/cmd/sqsd/internal/cli/cmdkit"
	"sqsd/cmd/sqsd/internal/server/admin/triage"
	"sqsd/wire"
)

// redriveOptions are the flags of "sqsd queue redrive".
type redriveOptions struct {
	to       string
	rate     int32
	filter   filterFlags
	approval approval
}

func (s *session) redrive() *cobra.Command {
	var o redriveOptions
	cmd := &cobra.Command{
		Use: "redrive QUEUE", Short: "Move messages from a dead-letter queue back to their source queues",
		Long: `Moves all messages of a dead-letter queue back to their source queues, including those in flight once they are
visible again. The dead letters of a subscription go to its queue, not to the topic.

With --find or --id it lists the messages that match, asks for confirmation, and moves exactly those. Messages that
arrive after the preview are not affected. The preview also lists matches that cannot move, with the reason.`,
		Example: "  sqsd queue redrive jobs-dlq\n  sqsd queue redrive jobs-dlq --find 'order 4711' --dry-run",
		Args:    cobra.ExactArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			filter, err := o.filter.parse(cmd)
			if err != nil {
				return err
			}
			in, err := s.moveTaskInput(cmd, args[0], &o)
			if err != nil {
				return err
			}

			if !filter.IsEmpty() || o.approval.dryRun {
				return s.redriveSelected(cmd, filter, &o, in)
			}
			if _, err := s.sqs.StartMessageMoveTask(cmd.Context(), in); err != nil {
				return err
			}
			return s.followTask(cmd, in.SourceArn, 0)
		},
	}

	s.references.NameVar(cmd.Flags(), wire.QueueKind, &o.to, "to", "move the messages to this `queue` instead of their source queues")
	cmd.Flags().Int32Var(&o.rate, "rate", 0, fmt.Sprintf("maximum number of messages per second, up to the default of %d", wire.MaxMoveRate))
	o.filter.add(cmd.Flags())
	o.approval.add(cmd.Flags())
	return cmd
}

// moveTaskInput looks up the ARNs of the queues, and so checks that they exist.
func (s *session) moveTaskInput(cmd *cobra.Command, queue string, o *redriveOptions) (*sqs.StartMessageMoveTaskInput, error) {
	source, err := s.attributes(cmd.Context(), queue)
	if err != nil {
		return nil, err
	}

	in := &sqs.StartMessageMoveTaskInput{SourceArn: aws.String(source["QueueArn"])}
	if o.to != "" {
		target, err := s.attributes(cmd.Context(), o.to)
		if err != nil {
			return nil, fmt.Errorf("--to %s: %w", o.to, s.explain(err))
		}
		in.DestinationArn = aws.String(target["QueueArn"])
	}
	if o.rate != 0 {
		in.MaxNumberOfMessagesPerSecond = &o.rate
	}
	return in, nil
}

// redriveSelected previews a redrive and starts it. The API of SQS cannot select messages.
func (s *session) redriveSelected(cmd *cobra.Command, f triage.Filter, o *redriveOptions, in *sqs.StartMessageMoveTaskInput) error {
	req := &wire.StartMessageMoveTaskRequest{SourceARN: *in.SourceArn, DestinationARN: aws.ToString(in.DestinationArn)}
	if o.rate != 0 {
		req.MaxNumberOfMessagesPerSecond = wire.Int(o.rate)
	}

	// The server repeats these checks, but a preview must not show a redrive that cannot start.
	if rejected := wire.Validate(req); rejected != nil {
		return rejectedLocally(rejected)
	}
	if !s.mayBeDeadLetterQueue(cmd.Context(), req.Source) {
		return fmt.Errorf("%s is not the dead-letter queue of any queue or subscription, so it cannot be redriven: "+
			"give a queue --dead-letter-queue %[1]s first", req.Source)
	}

	source := s.inspect(cmd, req.Source)
	needed := f
	if wire.IsFIFO(req.Source) { // any message that stays blocks its group
		needed = triage.Filter{}
	}

	plan, err := source.peeker(needed).PlanRedrive(f, wire.IsFIFO(req.Source), req.Destination, func(queue string) bool {
		_, err := s.attributes(cmd.Context(), queue)
		return isMissing(err)
	})
	if err != nil {
		return err
	}

	if f.IsEmpty() {
		cmdkit.Warn(cmd, "without --find or --id, a redrive also moves messages that are in flight now or that arrive before it starts")
	}
	if ok, err := source.approve(o.approval, plan, "moved"); !ok {
		return err
	}

	if err := source.redrive(req, plan.Selection()); err != nil {
		return err
	}
	return s.followTask(cmd, in.SourceArn, len(plan.Selected))
}

// mayBeDeadLetterQueue is false only if the queue is known to have no sources.
func (s *session) mayBeDeadLetterQueue(ctx context.Context, queue string) bool {
	sources, err := s.sqs.ListDeadLetterSourceQueues(ctx, &sqs.ListDeadLetterSourceQueuesInput{QueueUrl: s.queueURL(queue)})
	if err != nil || len(sources.QueueUrls) > 0 {
		return true
	}

	links, err := s.linksTo(ctx, queue)
	return err != nil || slices.ContainsFunc(links, func(l topicLink) bool { return l.DeadLetterQueue == queue })
}

// taskRemedies continues the error for each FailureReason of a move task.
var taskRemedies = map[string]string{
	"CouldNotDetermineMessageSource": "; a message has no source queue, so name a destination with --to",
	wire.QueueDoesNotExist.Query():   "; create the source queue that sqsd queue peek shows, or name another destination with --to",
	"AccessDenied": "; you may not send to a message's source queue: redrive as a user who may send to all sources, " +
		"or select the messages of one source with --find and that queue's ARN",
}

// followTask shows the progress of a queue's newest move task until it ends. An interrupt stops the output, not the task. selected is
// the number of messages that the user has confirmed, or 0 if the task moves all.
func (s *session) followTask(cmd *cobra.Command, source *string, selected int) error {
	out := cmd.OutOrStdout()
	for before := ""; ; {
		all, err := s.sqs.ListMessageMoveTasks(cmd.Context(), &sqs.ListMessageMoveTasksInput{SourceArn: source})
		if err != nil {
			return err
		}
		if len(all.Results) == 0 {
			return fmt.Errorf("the server at %s does not list the move task: check that --endpoint belongs to the same cluster", s.Endpoint)
		}

		task := all.Results[0]
		moved := int(task.ApproximateNumberOfMessagesMoved)
		now := fmt.Sprintf("%d of %d moved", moved, max(selected, int(aws.ToInt64(task.ApproximateNumberOfMessagesToMove))))
		switch {
		case now == before:
		case system.IsTerminal(out):
			fmt.Fprint(out, "\r", now)
		case before == "":
			fmt.Fprint(out, now)
		default:
			fmt.Fprint(out, "\n", now)
		}
		before = now

		switch status := aws.ToString(task.Status); status {
		case "RUNNING", "CANCELLING":
		case "COMPLETED":
			fmt.Fprintln(out)
			if moved < selected {
				s.leaveUndone(cmd, messageCount(selected-moved)+" had already left the queue, or waited behind another message of the same group")
			}
			return nil
		default:
			fmt.Fprintln(out)
			reason := aws.ToString(task.FailureReason)
			return fmt.Errorf("the move task ended with status %s: %s%s", status, reason, taskRemedies[reason])
		}

		if !cmdkit.Sleep(cmd.Context(), cmdkit.PollInterval) {
			fmt.Fprintln(out, "; the move task continues in the background")
			return cmdkit.ErrInterrupted
		}
	}
}
