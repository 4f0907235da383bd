package spec

import (
	"cmp"
	"fmt"
	"slices"

	"sqsd/model"
)

// checkTopics checks that a backup has the topics and subscriptions of the shards that it includes.
func checkTopics(a *model.Backup, included []*Spec) *model.Violation {
	var want []model.BackupTopic
	for _, s := range included {
		for _, t := range s.topics { // order: sorted below
			topic := model.BackupTopic{Name: t.name, Attributes: t.attributes, Tags: t.tags}
			for _, b := range t.sorted() {
				topic.Subscriptions = append(topic.Subscriptions, model.BackupSubscription{ID: b.id, Endpoint: b.endpoint, Attributes: b.Attributes})
			}
			want = append(want, topic)
		}
	}

	text := func(all []model.BackupTopic) string {
		return fmt.Sprint(slices.SortedFunc(slices.Values(all), func(a, b model.BackupTopic) int { return cmp.Compare(a.Name, b.Name) }))
	}
	if text(a.Topics) != text(want) {
		return violated(model.FanOut, "", "", "%s contains the topics %s, want %s", a.Name, text(a.Topics), text(want))
	}
	return nil
}

// addPublishes adds the messages that FIFO topics still deduplicate, and their latest sequence numbers.
func (s *Spec) addPublishes(sends map[model.BackupSend]*message) {
	for _, t := range s.topics { // order: the result is a map
		if t.lastSequence != "" {
			sends[model.BackupSend{Queue: t.key(), Sequence: t.lastSequence}] = &message{}
		}
		for key, p := range t.published { // order: likewise
			if s.now < p.Published+DedupWindow {
				send := model.BackupSend{Queue: t.key(), DeduplicationID: key.id, Group: key.group, Sent: p.Published, Sequence: p.SequenceNumber}
				sends[send] = &message{id: p.MessageID}
			}
		}
	}
}

// nextCopies finds a shard's pending copies in a backup, which must list those of each queue in publishing order, as if they arrived now.
func (c *backupCheck) nextCopies(s *Spec) {
	type listed struct {
		*publication
		place int
	}
	latest := map[string]listed{} // by queue

	for _, pending := range s.pendingCopies(c.backup) {
		content, dedupID := pending.contentIn(pending.queue)
		want := model.BackupState{
			Queue: pending.queue, Sent: s.now, Group: content.MessageGroupID, DeduplicationID: dedupID, Sender: s.config.Account,
			Body: content.MessageBody, DeadLetterOf: pending.refusedBy,
		}

		i := slices.IndexFunc(c.left, func(got model.BackupMessage) bool {
			got.ID = ""
			return got.BackupState == want && slices.EqualFunc(got.Attributes, content.MessageAttributes, SameAttribute) &&
				slices.EqualFunc(got.System, content.MessageSystemAttributes, SameAttribute)
		})

		before := latest[pending.queue]
		if i < 0 || (i < before.place && before.publication != pending.publication) {
			c.violation = cmp.Or(c.violation, violated(model.FanOut, pending.queue, pending.MessageID,
				"on its way from topic %s, but missing from %s or out of order", pending.topic, c.backup.Name))
			return
		}
		latest[pending.queue] = listed{pending.publication, max(i, before.place)}
		c.left[i].Queue = "" // mark now to keep the indexes valid
	}

	c.left = slices.DeleteFunc(c.left, func(m model.BackupMessage) bool { return m.Queue == "" })
}
