package backup

import (
	"fmt"
	"slices"
	"time"

	"github.com/dustin/go-humanize/english"

	"sqsd/node/topology"
	"sqsd/wire"
)

// Restored is the result of a restore, or what a dry run expects. It is part of the admin API.
type Restored struct {
	Queues int `json:"queues"`
	Topics int `json:"topics,omitzero"`
	Counts `json:",inline"`
	// ByQueue has the counts of the queues for which the backup has messages.
	ByQueue []QueueCounts `json:"byQueue,omitempty"`
	// Differences lists every setting in which an existing queue or topic differs from the backup.
	Differences []Difference `json:"differences,omitempty"`
	// Unlinked lists the redrive policies that were not restored, with the reasons.
	Unlinked []string `json:"unlinked,omitempty"`
	// Subscribers are the queues that the backup lacks, and that were created for the copies of surviving topics.
	Subscribers []Subscriber `json:"subscribers,omitempty"`
	// Granted are the queues that keep their settings, except that their policies allow some restored topics again.
	Granted []Subscriber `json:"granted,omitempty"`
	// Replaced are the shards whose unfinished imports were discarded.
	Replaced []topology.ShardID `json:"replaced,omitempty"`
	// Problems are reasons not to run the import. Warnings are results that the operator may not expect.
	Problems []string `json:"problems,omitempty"`
	Warnings []string `json:"warnings,omitempty"`
	// Resumed are the shards whose wait the import has ended, and Waiting those that still wait.
	Resumed []topology.ShardID `json:"resumed,omitempty"`
	Waiting []topology.ShardID `json:"waiting,omitempty"`
	// Complete means that the backup omits no shard or message, and has all selected queues and topics.
	Complete bool `json:"complete,omitzero"`
	// Partial means that the import leaves out something that the backup has, and that the selection asks for.
	Partial bool `json:"partial,omitzero"`
	// Checksum is the CRC-32C of the verified backup; see [Selection.Verified].
	Checksum string `json:"checksum,omitzero"`
}

// Counts says what became of the messages of a backup.
type Counts struct {
	Messages int `json:"messages"`          // newly imported
	Skipped  int `json:"skipped,omitzero"`  // handled by an earlier import of the backup
	Expired  int `json:"expired,omitzero"`  // older than their queue's retention period, by cluster time
	Orphaned int `json:"homeless,omitzero"` // their queue was deleted during the restore
	// Stored is the number of messages in the queues afterwards, from any source.
	Stored int `json:"stored"`
}

// Add adds other counts.
func (c *Counts) Add(o Counts) {
	*c = Counts{c.Messages + o.Messages, c.Skipped + o.Skipped, c.Expired + o.Expired, c.Orphaned + o.Orphaned, c.Stored + o.Stored}
}

// QueueCounts are the counts of one queue.
type QueueCounts struct {
	Queue  string `json:"queue"`
	Counts `json:",inline"`
}

func (r *restorer) warn(format string, args ...any) {
	r.report.Warnings = append(r.report.Warnings, fmt.Sprintf(format, args...))
}

// omit is warn for something that is not restored.
func (r *restorer) omit(format string, args ...any) {
	r.report.Partial = true
	r.warn(format, args...)
}

func (r *restorer) problem(format string, args ...any) {
	r.report.Problems = append(r.report.Problems, fmt.Sprintf(format, args...))
}

// tally completes the report.
func (r *restorer) tally() {
	report := &r.report
	lacksQueue := func(name string) bool { return r.byName[name] == nil || !r.byName[name].listed }
	lacksTopic := func(name string) bool {
		return !slices.ContainsFunc(r.topics, func(t *restoredTopic) bool { return t.Name == name })
	}
	report.Complete = !r.header.QueuesOnly && len(r.missing) == 0 && !r.hasLosses &&
		!slices.ContainsFunc(r.selection.Queues, lacksQueue) && !slices.ContainsFunc(r.selection.Topics, lacksTopic)

	for _, q := range r.queues {
		if q.located && q.isRestored() {
			report.Queues++
		}

		report.Add(q.counts)
		if q.counts != (Counts{Stored: q.counts.Stored}) {
			report.ByQueue = append(report.ByQueue, QueueCounts{q.Name, q.counts})
		}

		r.reviewQueue(q)
		if q.located && q.takesSettings() {
			r.reviewPause(q)
			r.reviewRetention(q)
			r.reviewRestrictions(wire.Queue(q.Name), q.unguarded)
		}
	}

	report.Warnings = slices.Concat(r.keptWarning(), r.orderWarning(), report.Warnings) // the CLI prints only the first ones

	for _, s := range r.shards {
		if s.AwaitsImport && !slices.Contains(report.Resumed, s.Shard) {
			report.Waiting = append(report.Waiting, s.Shard)
		}
	}

	report.Partial = report.Partial || r.leavesOutData()
}

// leavesOutData reports whether the counts and lists of the report show a partial result.
func (r *restorer) leavesOutData() bool {
	report, s := &r.report, &r.selection
	if report.Expired > 0 && !s.SkipExpired {
		return true
	}

	stillWaits := func(shard topology.ShardID) bool { return slices.Contains(report.Waiting, shard) }
	if !s.isByName() && slices.ContainsFunc(s.Shards, stillWaits) {
		return true
	}
	return report.Orphaned+len(report.Unlinked) > 0
}

// keptWarning counts the backup's settings that were not applied.
func (r *restorer) keptWarning() []string {
	kept := 0
	for _, d := range r.report.Differences {
		if !d.Applied && d.Backup != nil {
			kept++
		}
	}

	if kept == 0 || r.selection.OverwriteSettings {
		return nil
	}
	return []string{fmt.Sprintf("existing queues and topics do not get %s of the backup: --overwrite-settings applies %s, "+
		"which can expire messages and bring back withdrawn access", english.Plural(kept, "setting", ""), english.PluralWord(kept, "it", "them"))}
}

// orderWarning names the FIFO queues that serve while they get messages. Rejecting their sends would turn an abandoned import into an
// outage. Message counts cannot show whether a send came first, because a consumer may have deleted it.
func (r *restorer) orderWarning() []string {
	serving := slices.DeleteFunc(slices.Clone(r.queues), func(q *target) bool {
		return !wire.IsFIFO(q.Name) || q.waits || q.counts.Messages == 0
	})
	if len(serving) == 0 {
		return nil
	}

	which := "queue " + serving[0].Name
	if len(serving) > 1 {
		which += " and " + english.Plural(len(serving)-1, "other FIFO queue", "")
	}
	return []string{fmt.Sprintf("in %s, messages sent before the import ends can overtake restored ones: "+
		"FIFO order holds only if producers are stopped until then", which)}
}

// reviewRetention reports a shorter retention period for a queue that holds messages.
func (r *restorer) reviewRetention(q *target) {
	seconds := int(q.retention() / time.Second)
	if held := q.current.messages(); held > 0 && seconds < number(q.current.attributes, wire.AttrMessageRetentionPeriod) {
		r.warn("queue %s gets a shorter retention period: of its %s, any older than %d s are deleted", q.Name,
			english.Plural(held, "message", ""), seconds)
	}
}

// reviewPause reports a pause that a restored queue gets.
func (r *restorer) reviewPause(q *target) {
	text, _ := q.Attributes.Get(wire.AttrPaused)
	switch end, _ := wire.PauseEnd(text, wire.Time(r.Runtime.Now().UnixMilli())); {
	case end == 0:
	case end == wire.Forever:
		r.warn("queue %s is paused, as in the backup: run sqsd queue resume %[1]s", q.Name)
	default:
		r.warn("queue %s is paused until %s, as in the backup: to end that early, run sqsd queue resume %[1]s", q.Name, text)
	}
}

// reviewQueue reports what may make a queue's messages unusable or unexpected.
func (r *restorer) reviewQueue(q *target) {
	if q.unlinked != nil {
		r.report.Unlinked = append(r.report.Unlinked, q.unlinked.Error())
	}
	r.reportComparison(wire.Queue(q.Name), &q.comparison)

	if q.unreadable != nil {
		r.problem("queue %s: a message cannot be decrypted: %v", q.Name, q.unreadable)
	}
	r.reviewExpiry(q)
	r.reviewCopies(q)

	switch held := q.current.messages(); {
	case q.survived:
		r.warn("queue %s keeps its messages and attributes: a split was moving it, so it survived in another shard", q.Name)
	case q.deferred > 0:
		r.warn("queue %s still waits: import its shard from this file too, which has %s on the way to it", q.Name,
			english.Plural(q.deferred, "message", ""))
	case q.counts.Messages == 0:
	case q.mixed:
		advice := "finish the import of the other file"
		if shard := q.current.shard; int(shard) < r.Settled {
			advice += fmt.Sprintf(", or discard it with --shard %d --replace", shard)
		}
		r.problem("queue %s waits with %s not from this backup, so messages may be duplicated and out of order: %s",
			q.Name, english.Plural(held, "message", ""), advice)
	case !q.selected:
		r.warn("queue %s gets %s in transfer from another shard, which may have arrived before", q.Name,
			english.Plural(q.counts.Messages, "message", ""))
	case !q.listed && !q.current.exists():
		r.warn("queue %s gets default attributes: the backup has only messages that were on their way to it", q.Name)
	case q.duplicates:
		advice := ": select the queues that lost messages with --queue"
		if len(r.selection.Queues) > 0 {
			advice = ""
		}
		r.problem("queue %s still holds messages of this backup, and would deliver them twice%s", q.Name, advice)
	}

	attributes := q.Attributes
	if q.keeps {
		attributes = q.current.attributes
	}
	if limit, _ := wire.SizeLimit(wire.SizeLimitOf(attributes, q.Tags), r.MaxQueueBytes); limit > 0 && q.bytes >= limit {
		r.warn("queue %s gets %d bytes, and rejects sends until it is below its size limit of %d", q.Name, q.bytes, limit)
	}
}
