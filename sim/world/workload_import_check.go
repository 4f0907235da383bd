package world

import (
	"bytes"
	"slices"
	"strings"
	"time"

	"sqsd/model"
	"sqsd/model/lists"
	"sqsd/node/backup"
	"sqsd/node/queue"
	"sqsd/node/replica"
	"sqsd/sim/internal/engine"
	"sqsd/sim/internal/event"
	"sqsd/sim/internal/inspect"
	"sqsd/wire"
)

// An import must restore every message of its file exactly once and in order, however often it runs, and report what it did. Each later
// backup is compared with the file. The specification takes the state of a restored message from the file too, and never from the log.

const (
	probeImportResumed  replica.Probe = "import: resumed after a failure"
	probeImportVerified replica.Probe = "import: verified by a later backup"
	probeImportWaits    replica.Probe = "import: waits for a cutover"
	probeImportFollows  replica.Probe = "import: follows its queue to a later shard"
	probeImportedTopic  replica.Probe = "import: topic verified by a later backup"
)

// importClient is the client number of an import's requests in the history, and importOperations the first of their IDs.
const importClient, importOperations = 99_999, 2 * serverRetries

// jobOf returns the import that a queue or topic belongs to, or nil.
func (all *imports) jobOf(queue string) *importJob {
	return lists.Find(all.jobs, func(i *importJob) bool { return strings.HasPrefix(queue, i.prefix) })
}

// readImport returns what an import of a file must store. A topic's pending copy arrives at the time of the backup, so the delay of a
// standard queue begins then.
func readImport(file []byte) (model.Backup, error) {
	content, err := readBackup(file)
	if err != nil {
		return content, err
	}

	delays := map[string]wire.Time{}
	for _, q := range content.Queues {
		delays[q.Name] = inspect.Seconds(q.Attributes, wire.AttrDelaySeconds)
	}

	rest := content.Messages
	_, err = backup.Read(bytes.NewReader(file), backup.Visitor{Message: func(m *queue.BackupMessage) error {
		if wire.ResourceOf(m.From).Kind == wire.TopicKind && !wire.IsFIFO(m.Queue) && delays[m.Queue] > 0 {
			rest[0].Due = m.Sent + delays[m.Queue]
		}
		rest = rest[1:]
		return nil
	}})
	return content, err
}

// restoredMessage returns what the imported file says about the message of a transfer, or nil if the transfer restores none.
func (all *imports) restoredMessage(t *queue.Transfer) *model.BackupMessage {
	if t.Reason != queue.Restored || t.Target == "" {
		return nil
	}
	if m := all.world.disaster.restorable[transferKey(t)]; m != nil {
		return m
	}

	id := t.MessageID()
	if i := all.jobOf(t.Target); i != nil {
		for n := range i.content.Messages {
			if m := &i.content.Messages[n]; m.ID == id && m.Queue == t.Target {
				if i.isRepeated() && m.FirstSent != 0 {
					return i.restartedMessage(*m, t)
				}
				return m
			}
		}
	}
	engine.Violate(model.NoSilentCorruption, t.Target, "an import restores message %s, which its backup does not contain", id)
	return nil
}

// requests returns the requests with which imports have created and changed their queues and topics, as the log has them.
func (all *imports) requests() (ops []model.Operation) {
	var restoringSince int64
	for _, c := range all.world.seen.Log.All {
		switch r := c.Request.(type) {
		case *model.Rollback:
			if restoringSince == 0 && r.Kept.Index == 0 {
				restoringSince = r.At
			}
		default:
			_, redirected := c.Response.(*model.Redirect)
			began := restoringSince
			isImport := queue.IsImport(c.Request)
			if i := all.jobOf(c.Request.Resource().Name); i != nil {
				began = int64(i.began)
				isImport = true
			}
			if isImport && isDefinition(r) && c.Err == nil && !redirected {
				ops = append(ops, model.Operation{
					Client: importClient, ID: importOperations + len(ops), Call: began, Return: model.Never,
					Request: c.Request, Unknown: true,
				})
			}
		}
	}
	return ops
}

func isDefinition(req wire.Request) bool {
	switch req.(type) {
	case *wire.CreateQueueRequest, *wire.SetQueueAttributesRequest, *wire.TagQueueRequest,
		*wire.CreateTopicRequest, *wire.SetTopicAttributesRequest, *wire.TagTopicRequest, *wire.SubscribeRequest, *wire.UnsubscribeRequest:
		return true
	}
	return false
}

// keptAttributes returns the attributes that an import must restore. It may omit a redrive policy whose target is absent or restricted.
func keptAttributes(file *model.Backup, want model.BackupQueue, of wire.Pairs) wire.Pairs {
	if inspect.Attribute(want.Attributes, wire.AttrPaused) != "true" { // a timed pause may have ended; the specification checks when
		of = of.Without(wire.AttrPaused)
	}

	policy := inspect.Attribute(want.Attributes, wire.AttrRedrivePolicy)
	if slices.ContainsFunc(file.Queues, func(q model.BackupQueue) bool {
		return strings.Contains(policy, arnOf(q.Name)+`"`) && inspect.Attribute(q.Attributes, wire.AttrRedriveAllowPolicy) == ""
	}) {
		return of
	}
	return of.Without(wire.AttrRedrivePolicy)
}

// countProbes counts the probes that a committed transfer of restored messages hits.
func (all *imports) countProbes(c *model.Commit) {
	accept, _ := c.Request.(*model.Accept)
	got, ok := c.Response.(*model.Outcomes)
	if !ok || !slices.ContainsFunc(accept.Transfers, func(t model.Transfer) bool { return t.Restored != nil }) {
		return
	}

	if !accept.IsImport() {
		all.world.probe(probeImportFollows)
	} else if got.First+uint64(len(got.Accepted)) < accept.First+uint64(len(accept.Transfers)) {
		all.world.probe(probeImportWaits)
	}
}

// checkBatch checks that a command of an import fits in a window, unless it has only one message.
func (all *imports) checkBatch(e event.Command) {
	cmd, ok := e.Request.(*queue.AcceptCommand)
	if !ok || len(cmd.Transfers) < 2 || cmd.First == 0 || !e.Commit.Request.(*model.Accept).IsImport() {
		return
	}

	bytes := lists.Sum(cmd.Transfers, func(t queue.Transfer) int { return len(t.Body()) })
	limit := importWindowSizes * all.world.plan.importWindow
	if limit > 0 && bytes > limit {
		all.world.findings.Overloaded("", "an import sent %d bytes of messages in one command, want at most %d", bytes, limit)
	}
}

// pendingBytes is how much imports may have had pending at a shard since an instant. A batch can exceed the small limits of some plans.
func (all *imports) pendingBytes(since time.Duration) (bytes int) {
	for _, i := range all.jobs {
		if i.running || (i.file != nil && since < i.submitted+all.world.plan.cluster.callTimeout) {
			bytes += len(i.file)
		}
	}
	return bytes
}

// checkFailure checks that an import which failed had a cause. Like a send, it needs disk space.
func (i *importJob) checkFailure(at *process, since time.Duration, err error) {
	w := i.world
	isLow := func(c *cause) bool { return c.kind() == lowSpace && c.overlaps(since-w.plan.failover(), w.Now()) }
	switch {
	case err == nil, w.faults.nodesWithLoss() > 0:
	case saysLowSpace.isQuotedBy(err) && slices.ContainsFunc(w.causes.all, isLow):
	case saysLogBacklog.isQuotedBy(err) && w.plan.cluster.maxPending < len(i.file):
	default:
		w.on.commandEnded.Publish(commandOutcome{name: "sqsd import", at: at, since: since, err: err})
	}
}

// checkCounts checks what an attempt reports. A failed attempt may have restored more messages than it knows of.
func (i *importJob) checkCounts(got backup.Restored, err error) {
	queues := len(i.content.Queues)
	messages := len(i.content.Messages)
	i.reported += got.Messages

	wrong := ""
	switch {
	case got.Orphaned > 0:
		wrong = "no queue was deleted"
	case i.reported > messages || (i.successes > 0 && got.Messages > 0):
		wrong = "earlier attempts had restored some of the new messages"
	case i.reported > messages-i.expired:
		wrong = "some of the new messages had expired"
	case i.attempts == 1 && got.Skipped > 0:
		wrong = "there was no earlier attempt"
	case err == nil && (got.Queues != queues || got.Messages+got.Skipped+got.Expired != messages):
		wrong = "the counts differ from the backup's"
	case err == nil && got.Messages > 0 && got.Skipped > 0:
		i.world.probe(probeImportResumed)
	}

	if wrong != "" {
		engine.Violate(model.AtMostOnce, "", "an import of %d queues and %d messages reported %s, but %s",
			queues, messages, inspect.JSON(got), wrong)
	}
}

// checkBackup compares a backup with the imports that had succeeded before its barrier.
func (all *imports) checkBackup(a *model.Backup) {
	for _, i := range all.jobs {
		isLater := i.complete != nil
		var now wire.Time
		for shard, at := range i.complete {
			isLater = isLater && a.Barrier[shard].Index >= at.Index
			now = max(now, a.Barrier[shard].Time)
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
			isLive := s.DeduplicationID == "" || s.Sent+wire.Time((dedup-all.world.faults.tolerance()).Milliseconds()) > now
			if isLive && !slices.ContainsFunc(a.Sends, has) {
				engine.Violate(model.AtMostOnce, s.Queue, "imported deduplication ID %q is missing from %s", s.DeduplicationID, a.Name)
			}
		}

		if i.isDone() && !i.verified {
			i.verified = true
			all.world.probe(probeImportVerified)
		}
	}
}

// checkTopics checks that a backup has the imported topics with their settings and subscriptions.
func (i *importJob) checkTopics(a *model.Backup) {
	for _, want := range i.content.Topics {
		i.world.probe(probeImportedTopic)
		if !slices.ContainsFunc(a.Topics, func(got model.BackupTopic) bool { return inspect.JSON(got) == inspect.JSON(want) }) {
			engine.Violate(model.FanOut, "", "%s lacks the imported topic %s", a.Name, inspect.JSON(want))
		}
	}
}

// checkQueue checks that a backup has an imported queue with its settings, and its messages in order, except those that have expired.
func (i *importJob) checkQueue(want model.BackupQueue, a *model.Backup, now wire.Time) {
	settings := func(q model.BackupQueue) wire.Pairs { return keptAttributes(&i.content, want, q.Attributes) }
	if !slices.ContainsFunc(a.Queues, func(got model.BackupQueue) bool {
		return got.Name == want.Name && slices.Equal(settings(got), settings(want)) && slices.Equal(got.Tags, want.Tags)
	}) {
		engine.Violate(model.Durable, want.Name, "%s lacks the imported queue, or has other attributes or tags than %s",
			a.Name, inspect.JSON(want))
	}
	i.checkMessages(want, a, now)
}

func (i *importJob) checkMessages(want model.BackupQueue, a *model.Backup, now wire.Time) {
	w := i.world
	elsewhere := func(m model.BackupMessage) bool { return m.Queue != want.Name }
	got := slices.DeleteFunc(slices.Clone(a.Messages), elsewhere)
	period := inspect.Seconds(want.Attributes, wire.AttrMessageRetentionPeriod)
	began := Epoch + wire.Time(i.began.Milliseconds())

	for _, m := range i.content.Messages {
		start := min(m.Sent, began) // a message from a cluster whose time was ahead counts as just sent
		isScheduled := m.Due-m.Sent > wire.MaxDelaySeconds*1000
		if isScheduled {
			start += m.Due - m.Sent
		}
		// A scheduled message that was imported before it was due takes its position later, behind messages that follow it in the file.
		mayHaveWaited := isScheduled && m.Due+wire.Time(w.faults.tolerance().Milliseconds()) > began
		at := slices.IndexFunc(got, func(other model.BackupMessage) bool { return other.ID == m.ID })

		switch {
		case elsewhere(m):
		case at == 0, at > 0 && mayHaveWaited:
			got = slices.Delete(got, at, at+1)
		case start+period > now+wire.Time(w.faults.tolerance().Milliseconds()):
			engine.Violate(model.Durable, want.Name, "imported message %s is missing from %s, or out of order", m.ID, a.Name)
		}
	}

	if len(got) > 0 {
		engine.Violate(model.AtMostOnce, want.Name, "imported message %s is duplicated in %s, or out of order", got[0].ID, a.Name)
	}
}
