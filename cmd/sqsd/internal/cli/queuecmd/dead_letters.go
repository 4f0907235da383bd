package queuecmd

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strconv"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"sqsd/wire"
)

const defaultMaxReceives = 5

// deadLetters holds the flags for a queue's redrive policy.
type deadLetters struct {
	queue       string
	maxReceives int
}

func (d *deadLetters) addFlags(s *session, flags *pflag.FlagSet) {
	s.references.NameVar(flags, wire.QueueKind, &d.queue, "dead-letter-queue",
		"dead-letter `queue`; a missing one is created, and keeps messages for 14 days")
	flags.IntVar(&d.maxReceives, "max-receives", 0,
		fmt.Sprintf("number of receives after which a message moves to the dead-letter queue (default: unchanged, or %d)", defaultMaxReceives))
}

// addRedrivePolicy adds the attribute that the flags ask for. The part that they omit keeps its value.
func (s *session) addRedrivePolicy(cmd *cobra.Command, queue string, d deadLetters, attributes map[string]string) (err error) {
	hasCount := cmd.Flags().Changed("max-receives")
	_, hasAttribute := attributes[wire.AttrRedrivePolicy]
	switch {
	case d.queue == "" && !hasCount:
		return nil
	case hasAttribute:
		return errors.New("give either the attribute RedrivePolicy, or --dead-letter-queue and --max-receives")
	case d.queue != "" && wire.IsFIFO(queue) != wire.IsFIFO(d.queue):
		return fmt.Errorf("%s and %s must be of the same type: either both names end in .fifo or neither does", queue, d.queue)
	}

	var policy wire.RedrivePolicy
	if cmd.Name() == "set" && (d.queue == "" || !hasCount) {
		if policy, err = s.redrivePolicy(cmd.Context(), queue); err != nil {
			return err
		}
	}

	policy.MaxReceiveCount = cmp.Or(policy.MaxReceiveCount, defaultMaxReceives)
	if hasCount {
		policy.MaxReceiveCount = d.maxReceives
	}
	if d.queue != "" {
		if policy.TargetARN, err = s.ensureDeadLetterQueue(cmd, d.queue); err != nil {
			return err
		}
	}
	if policy.TargetARN == "" {
		return fmt.Errorf("queue %s has no dead-letter queue, so --max-receives needs --dead-letter-queue", queue)
	}

	attributes[wire.AttrRedrivePolicy] = policy.String()
	return nil
}

// redrivePolicy returns the zero value for a queue without a dead-letter queue.
func (s *session) redrivePolicy(ctx context.Context, queue string) (wire.RedrivePolicy, error) {
	attributes, err := s.attributes(ctx, queue)
	if hasCode(err, wire.AccessDenied.Query()) {
		err = fmt.Errorf("cannot read the current RedrivePolicy, so give both --dead-letter-queue and --max-receives: %w", s.explain(err))
	}
	if err != nil || attributes[wire.AttrRedrivePolicy] == "" {
		return wire.RedrivePolicy{}, err
	}

	policy, invalid := wire.ParseRedrivePolicy(attributes[wire.AttrRedrivePolicy])
	if invalid != nil {
		return policy, fmt.Errorf("cannot read the current RedrivePolicy: %v", invalid)
	}
	return policy, nil
}

// ensureDeadLetterQueue creates a queue unless it exists, and returns its ARN. A dead letter can keep its age, so with less than the
// longest retention period it could expire on arrival.
func (s *session) ensureDeadLetterQueue(cmd *cobra.Command, name string) (arn string, _ error) {
	attributes, err := s.attributes(cmd.Context(), name)
	if isMissing(err) && s.isInOwnAccount(cmd.Context(), name) {
		longest := map[string]string{wire.AttrMessageRetentionPeriod: strconv.Itoa(wire.MaxRetentionSeconds)}
		if _, err = s.createQueue(cmd.Context(), name, longest, nil); err == nil {
			fmt.Fprintf(cmd.ErrOrStderr(), "created dead-letter queue %s\n", name)
			attributes, err = s.attributes(cmd.Context(), name)
		}
	}
	return attributes[wire.AttrQueueARN], err
}
