package queuecmd

import (
	"cmp"
	"context"
	"fmt"
	"path"
	"strconv"
	"time"

	"github.com/aws/aws-sdk-go-v2/service/sqs"
	"github.com/spf13/cobra"

	"sqsd/cmd/sqsd/internal/cli/cmdkit"
	"sqsd/cmd/sqsd/internal/inorder"
	"sqsd/cmd/sqsd/internal/server/admin/triage"
	"sqsd/wire"
)

// retentionIn returns the retention period among a queue's attributes in seconds, or 0.
func retentionIn(attributes map[string]string) int {
	seconds, _ := strconv.Atoi(attributes[wire.AttrMessageRetentionPeriod])
	return seconds
}

const yesForRetention = "do not ask before a shorter retention period deletes messages"

// confirmRetention asks before a new retention period deletes messages of a queue. A dry run only warns. url identifies the queue.
func (s *session) confirmRetention(cmd *cobra.Command, a approval, queue, url string, seconds int) error {
	if a.yes && !a.dryRun {
		return nil
	}

	loss := s.expiredBy(cmd, queue, url, seconds)
	switch {
	case loss == "":
		return nil
	case a.dryRun:
		cmdkit.Warn(cmd, fmt.Sprintf("queue %s: applying the file deletes %s", queue, loss))
		return nil
	}
	warning := fmt.Sprintf("The new retention period of %s on %s permanently deletes %s.", queue, s.server(s.Endpoint), loss)
	return cmdkit.Confirm(cmd, queue, warning)
}

// expiredBy describes the messages that a new retention period deletes at once, or returns "" if it is known to delete none.
func (s *session) expiredBy(cmd *cobra.Command, queue, url string, seconds int) string {
	if seconds < wire.MinRetentionSeconds || seconds >= wire.MaxRetentionSeconds { // the server rejects an invalid one
		return ""
	}

	older := fmt.Sprintf("message older than %d seconds", seconds)
	current, err := s.attributes(cmd.Context(), url)
	stored := countsIn(queue, current).total()
	switch {
	case isMissing(err):
		return ""
	case err != nil: // a policy can allow setting attributes, but not reading them
		return "any " + older
	case !mayExpire(current, seconds):
		return ""
	}

	found, err := s.hasMessageOlderThan(cmd, queue, time.Duration(seconds)*time.Second)
	switch {
	case err != nil:
		return fmt.Sprintf("any %s (the queue has %s of unknown age)", older, messageCount(stored))
	case found:
		return fmt.Sprintf("every %s (the queue has %s in all)", older, messageCount(stored))
	}
	return ""
}

// mayExpire reports whether a new retention period may delete messages of a queue with these attributes.
func mayExpire(current map[string]string, seconds int) bool {
	return seconds < retentionIn(current) && countsIn("", current).total() > 0
}

// hasMessageOlderThan may have to read the whole queue, because dead letters keep their age. It gives up on a large one.
func (s *session) hasMessageOlderThan(cmd *cobra.Command, queue string, age time.Duration) (bool, error) {
	peek := s.inspect(cmd, queue).peeker(triage.Filter{}).WithoutScheduled() // their retention starts when they are due
	var after uint64
	for deadline := time.Now().Add(cmdkit.AdviceTimeout); time.Now().Before(deadline); {
		page, err := peek(after, wire.MaxPeekResults)
		if err != nil {
			return false, err
		}

		limit := time.Now().Add(s.clockLead - age)
		for _, m := range page.Messages {
			if start, isKnown := m.Message.RetentionStart(); !isKnown || int64(start) <= limit.UnixMilli() {
				return true, nil
			}
			after = m.Position
		}
		if !page.More {
			return false, nil
		}
	}
	return false, context.DeadlineExceeded
}

// warnOfRetention warns if changed attributes leave a dead-letter queue with a shorter retention period than one of its sources.
func (s *session) warnOfRetention(cmd *cobra.Command, queue string, changed map[string]string) {
	setsRetention := retentionIn(changed) != 0
	if !setsRetention && changed[wire.AttrRedrivePolicy] == "" {
		return
	}

	ctx, cancel := context.WithTimeout(cmd.Context(), cmdkit.AdviceTimeout)
	defer cancel()
	current, _ := s.attributes(ctx, queue) // the caller may lack the permission

	own := retention{queue, cmp.Or(retentionIn(changed), retentionIn(current))}
	policy, invalid := wire.ParseRedrivePolicy(cmp.Or(changed[wire.AttrRedrivePolicy], current[wire.AttrRedrivePolicy]))
	if invalid == nil && policy.TargetARN != "" {
		warnOfDeadLetterExpiry(cmd, own, s.retentionOf(ctx, lastPart(policy.TargetARN)))
	}
	if setsRetention {
		warnOfDeadLetterExpiry(cmd, s.longestSource(ctx, queue), own)
	}
}

// retention is a queue's retention period.
type retention struct {
	queue   string
	seconds int // 0 if unknown
}

func (s *session) retentionOf(ctx context.Context, queue string) retention {
	attributes, _ := s.attributes(ctx, queue)
	return retention{queue, retentionIn(attributes)}
}

// longestSource returns the longest retention period among the sources of a dead-letter queue, as far as the user may read them.
func (s *session) longestSource(ctx context.Context, queue string) (longest retention) {
	sources, err := s.sqs.ListDeadLetterSourceQueues(ctx, &sqs.ListDeadLetterSourceQueuesInput{QueueUrl: s.queueURL(queue)})
	if err != nil {
		return longest
	}

	_ = inorder.Each(sources.QueueUrls, s.atOnce(ctx, separateReads), func(url string) func() error {
		source := s.retentionOf(ctx, path.Base(url))
		return func() error {
			if source.queue != queue && source.seconds > longest.seconds {
				longest = source
			}
			return nil
		}
	})
	return longest
}

// warnOfDeadLetterExpiry warns if a dead-letter queue can delete a message sooner than its source would. The advice leaves time for a
// redrive, because the dead letters of a standard queue keep their age.
func warnOfDeadLetterExpiry(cmd *cobra.Command, source, target retention) {
	if target.queue != source.queue && target.seconds > 0 && target.seconds < source.seconds {
		cmdkit.Warn(cmd, fmt.Sprintf(
			"queue %s keeps dead letters for %d seconds, so it can delete them sooner than %s would: run sqsd queue set %[1]s %[4]s=%d",
			target.queue, target.seconds, source.queue, wire.AttrMessageRetentionPeriod, min(2*source.seconds, wire.MaxRetentionSeconds)))
	}
}
