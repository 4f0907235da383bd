package sim

import (
	"slices"
	"strconv"
	"strings"
	"time"

	"sqsd/model"
	"sqsd/node/backup"
	"sqsd/node/queue"
	"sqsd/sim/internal/engine"
	"sqsd/wire"
)

// An import must restore every message of its file exactly once and in order, however often it runs, and report what it did. Each later
// backup is compared with the file. The specification takes the state of a restored message from the file too, and never from the log.

const (
	importResumed  = "import: resumed after a failure"
	importVerified = "import: verified by a later backup"
	importWaits    = "import: waits for a cutover"
	importFollows  = "import: follows its queue to a later shard"
	importedTopic  = "import: topic verified by a later backup"
)

var importProbes = []string{importResumed, importVerified, importWaits, importFollows, importedTopic}

// importClient is the client number of an import's requests in the history, and importOperations the first of their IDs.
const importClient, importOperations = 99_999, 2 * serverRetries

// importOf returns the import that a queue or topic belongs to, or nil.
func (w *World) importOf(queue string) *importJob {
	for _, i := range w.imports {
		if strings.HasPrefix(queue, i.prefix) {
			return i
		}
	}
	return nil
}

// restoredMessage returns what the imported file says about the message of a transfer, or nil if the transfer restores none.
func (w *World) restoredMessage(t *queue.Transfer) *model.BackupMessage {
	if t.Reason != queue.Restored || t.Target == "" || w.observer.cut != nil { // the ledger checks the import after a recovery
		return nil
	}
	id := t.MessageID()
	if i := w.importOf(t.Target); i != nil {
		for n := range i.content.Messages {
			if m := &i.content.Messages[n]; m.ID == id && m.Queue == t.Target {
				return m
			}
		}
	}
	engine.Violate(model.NoSilentCorruption, t.Target, "an import restores message %s, which its backup does not contain", id)
	return nil
}

// importRequests returns the requests with which imports have created and changed their queues and topics, as the log has them.
func (w *World) importRequests() (ops []model.Operation) {
	for _, c := range w.observer.all {
		switch c.Request.(type) {
		case *wire.CreateQueueRequest, *wire.SetQueueAttributesRequest, *wire.TagQueueRequest,
			*wire.CreateTopicRequest, *wire.SetTopicAttributesRequest, *wire.TagTopicRequest, *wire.SubscribeRequest:
			_, redirected := c.Response.(*model.Redirect)
			if i := w.importOf(c.Request.Resource().Name); i != nil && c.Err == nil && !redirected {
				ops = append(ops, model.Operation{
					Client: importClient, ID: importOperations + len(ops), Call: int64(i.began), Return: model.Never,
					Request: c.Request, Unknown: true,
				})
			}
		}
	}
	return ops
}

// probeImport counts the probes that a committed transfer of restored messages hits.
func (w *World) probeImport(c *model.Commit) {
	accept, _ := c.Request.(*model.Accept)
	got, ok := c.Response.(*model.Outcomes)
	if !ok || !slices.ContainsFunc(accept.Transfers, func(t model.Transfer) bool { return t.Restored != nil }) {
		return
	}
	if !accept.IsImport() {
		w.probe(importFollows)
	} else if got.First+uint64(len(got.Accepted)) < accept.First+uint64(len(accept.Transfers)) {
		w.probe(importWaits)
	}
}

// importedBytes is how much imports may have had pending at a shard since an instant. A batch can exceed the small limits of some plans.
func (w *World) importedBytes(since time.Duration) (bytes int) {
	for _, i := range w.imports {
		if i.running || i.file != nil && since < i.submitted+w.plan.cluster.callTimeout {
			bytes += len(i.file)
		}
	}
	return bytes
}

// checkFailure checks that an import which failed had a cause. Like a send, it needs disk space.
func (i *importJob) checkFailure(at *process, since time.Duration, err error) {
	w := i.world
	isLow := func(c *cause) bool { return c.kind == lowSpace && c.overlaps(since-w.plan.failover(), w.Now()) }
	switch {
	case err == nil, w.nodesWithLoss() > 0:
	case strings.Contains(err.Error(), "low on disk space") && slices.ContainsFunc(w.causes.all, isLow):
	case strings.Contains(err.Error(), "too many requests") && w.plan.cluster.maxPending < len(i.file):
	default:
		w.checkCommand(at, "sqsd import", since, err, 0)
	}
}

// checkCounts checks what an attempt reports. A failed attempt may have restored more messages than it knows of.
func (i *importJob) checkCounts(got backup.Restored, err error) {
	queues, messages := len(i.content.Queues), len(i.content.Messages)
	i.reported += got.Messages
	wrong := ""
	switch {
	case got.Orphaned > 0:
		wrong = "no queue was deleted"
	case i.reported > messages || i.successes > 0 && got.Messages > 0:
		wrong = "earlier attempts had restored some of the new messages"
	case i.attempts == 1 && got.Skipped > 0:
		wrong = "there was no earlier attempt"
	case err == nil && (got.Queues != queues || got.Messages+got.Skipped != messages):
		wrong = "the counts differ from the backup's"
	case err == nil && got.Messages > 0 && got.Skipped > 0:
		i.world.probe(importResumed)
	}
	if wrong != "" {
		engine.Violate(model.AtMostOnce, "", "an import of %d queues and %d messages reported %s, but %s",
			queues, messages, text(got), wrong)
	}
}

// checkImported compares a backup with the imports that had succeeded before its barrier.
func (w *World) checkImported(a *model.Backup) {
	for _, i := range w.imports {
		isLater := i.complete != nil
		var now wire.Time
		for shard, at := range i.complete {
			isLater, now = isLater && a.Barrier[shard].Index >= at.Index, max(now, a.Barrier[shard].Time)
		}
		if !isLater {
			continue
		}
		for _, q := range i.content.Queues {
			i.checkQueue(q, a, now)
		}
		i.checkTopics(a)
		for _, s := range i.content.Sends {
			has := func(got model.BackupSend) bool { got.Sent = s.Sent; return got == s } // a shard with an earlier time moves it
			if a.HasSends && s.Sent+wire.Time((dedup-w.tolerance()).Milliseconds()) > now && !slices.ContainsFunc(a.Sends, has) {
				engine.Violate(model.AtMostOnce, s.Queue, "imported deduplication ID %q is missing from %s", s.DeduplicationID, a.Name)
			}
		}
		if i.isDone() && !i.verified {
			i.verified = true
			w.probe(importVerified)
		}
	}
}

// checkTopics checks that a backup has the imported topics with their settings and subscriptions.
func (i *importJob) checkTopics(a *model.Backup) {
	for _, want := range i.content.Topics {
		i.world.probe(importedTopic)
		if !slices.ContainsFunc(a.Topics, func(got model.BackupTopic) bool { return text(got) == text(want) }) {
			engine.Violate(model.FanOut, "", "%s lacks the imported topic %s", a.Name, text(want))
		}
	}
}

// checkQueue checks that a backup has an imported queue with its settings, and its messages in order, except those that have expired.
func (i *importJob) checkQueue(want model.BackupQueue, a *model.Backup, now wire.Time) {
	w := i.world
	settings := func(q model.BackupQueue) wire.Pairs { // an import omits a redrive policy that is not valid any more
		return q.Attributes.Without(wire.AttrRedrivePolicy)
	}
	if !slices.ContainsFunc(a.Queues, func(got model.BackupQueue) bool {
		return got.Name == want.Name && slices.Equal(settings(got), settings(want)) && slices.Equal(got.Tags, want.Tags)
	}) {
		engine.Violate(model.Durable, want.Name, "%s lacks the imported queue, or has other attributes or tags than %s", a.Name, text(want))
	}
	elsewhere := func(m model.BackupMessage) bool { return m.Queue != want.Name }
	got := slices.DeleteFunc(slices.Clone(a.Messages), elsewhere)
	seconds, _ := strconv.Atoi(attribute(want.Attributes, wire.AttrMessageRetentionPeriod))
	for _, m := range i.content.Messages {
		switch {
		case elsewhere(m):
		case len(got) > 0 && got[0].ID == m.ID:
			got = got[1:]
		case m.Sent+wire.Time(seconds)*1000 > now+wire.Time(w.tolerance().Milliseconds()):
			engine.Violate(model.Durable, want.Name, "imported message %s is missing from %s, or out of order", m.ID, a.Name)
		}
	}
	if len(got) > 0 {
		engine.Violate(model.AtMostOnce, want.Name, "imported message %s is duplicated in %s, or out of order", got[0].ID, a.Name)
	}
}
