package queuecmd

import (
	"cmp"
	"context"
	"fmt"
	"path"
	"strconv"

	"github.com/aws/aws-sdk-go-v2/service/sqs"
	"github.com/spf13/cobra"

	"sqsd/cmd/sqsd/internal/cli/cmdkit"
	"sqsd/cmd/sqsd/internal/queuefile"
	"sqsd/cmd/sqsd/internal/queuefile/provision"
	"sqsd/wire"
)

// retentionIn returns the retention period among a queue's attributes in seconds, or 0.
func retentionIn(attributes map[string]string) int {
	seconds, _ := strconv.Atoi(attributes[wire.AttrMessageRetentionPeriod])
	return seconds
}

// warnOfRetention warns if changed attributes delete messages of a queue. It never prompts, because a script can have a terminal too.
func (s *session) warnOfRetention(cmd *cobra.Command, queue string, changed map[string]string) {
	setsRetention := retentionIn(changed) >= wire.MinRetentionSeconds
	if !setsRetention && changed[wire.AttrRedrivePolicy] == "" {
		return
	}

	ctx, cancel := context.WithTimeout(cmd.Context(), cmdkit.AdviceTimeout)
	defer cancel()
	current, err := s.attributes(ctx, queue)
	if isMissing(err) {
		return
	}

	seconds := changed[wire.AttrMessageRetentionPeriod]
	loss := provision.ExpiredMessages(&queuefile.Definition{Attributes: pairsOf(current)}, seconds)
	if err != nil { // a policy can allow setting attributes, but not reading them
		loss = "any message older than " + seconds + " seconds"
	}
	if setsRetention && loss != "" {
		cmdkit.Warn(cmd, fmt.Sprintf("queue %s: this retention period deletes %s", queue, loss))
	}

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

	for _, url := range sources.QueueUrls {
		if source := s.retentionOf(ctx, path.Base(url)); source.queue != queue && source.seconds > longest.seconds {
			longest = source
		}
	}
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
