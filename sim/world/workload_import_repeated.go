package world

import (
	"bytes"
	"context"
	"fmt"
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

// A repeated import is an ordinary operation. The operator restores a month-old backup of a queue and a topic, at the second attempt. It
// then raises the retention period, withdraws all access, and adds messages that the old period would expire. Importing the old backup once
// more must list those settings, and a later backup must show that nothing has changed.

const probeRepeatedImport replica.Probe = "ordinary: repeated import"

var repeatedImportWorkload = workload{
	stream: "repeated imports",
	draw: func(p *Plan, r engine.Random) {
		if p.faultFree && p.Profile != Lite && p.solo.until == 0 && r.Chance(50) {
			at := min(p.drawActiveTime(r), p.drawActiveTime(r)) // early enough for a later backup
			e := FaultEvent{At: at, Kind: faultImport, Node: oneOf(r, p.nodes()...), Count: r.Between(2, 20), State: true}
			p.extraSteps = append(p.extraSteps, e)
		}
	},
	probes: rarities{probeRepeatedImport: {Default: 200}},
}

type repeatedImport struct {
	*importJob   // its file is the old backup, and its content what must remain
	queue, topic string
	subscription string
	newer        []byte // a backup with the changed settings and the added messages
	subscribers  []byte // a backup in which the queue has a grant for the topic, and the topic's deleted subscriber exists
}

const importedPolicy = `{"Version":"2012-10-17","Statement":[{"Effect":"Allow","Principal":"*","Action":"*","Resource":"*"}]}`

var (
	changedAttributes = wire.Pairs{{Name: wire.AttrMessageRetentionPeriod, Value: "1209600"}, {Name: wire.AttrPolicy}}
	changedTags       = wire.Pairs{{Name: "team", Value: "new"}}
)

// repeatImport runs an import step that has the setting "repeated".
func repeatImport(i *importJob, at *process) {
	name := "jobs"
	if i.step.Count%2 == 0 { // so that a plan can choose
		name += ".fifo"
	}

	r := &repeatedImport{importJob: i, queue: i.rename(name), topic: i.prefix + "news.fifo"}
	r.restarted = restorable{}
	r.writeFiles(at.hardware.wall())
	r.runSteps(at, r.interrupt, r.complete, r.planTooEarly, r.planSubscribers, r.changeSettings, r.addMessages, r.repeat)
}

func (r *repeatedImport) writeFiles(now wire.Time) {
	const day = wire.Time(24 * time.Hour / time.Millisecond)
	first := slices.Index(r.world.imports.jobs, r.importJob) * mostImported
	half := (r.step.Count + 1) / 2
	r.subscription = importedID(first)

	messages := func(from int, sent, firstSent wire.Time) (lines []byte) {
		for n := from; n < from+half; n++ {
			m := queue.BackupMessage{Queue: r.queue, ID: importedID(n), Sent: sent, FirstSent: firstSent}
			m.Body = fmt.Sprintf("m-%d-%d", importClient, n)
			if wire.IsFIFO(r.queue) {
				m.Group = "g"
				m.DeduplicationID = m.ID
			}
			lines = append(lines, backupLine("message", m)...)
		}
		return lines
	}

	file := func(id string, queues, messages int, lines ...[]byte) []byte {
		header := backupLine("archive", backup.Header{Format: 2, ID: r.prefix + id, Account: account, Region: region})
		return sealBackup(append(header, slices.Concat(lines...)...), backup.Summary{Queues: queues, Messages: messages})
	}

	attributes := wire.DefaultAttributes(wire.IsFIFO(r.queue)).With(wire.AttrMessageRetentionPeriod, "3600")
	tags := wire.Pairs{{Name: "team", Value: "old"}}
	deleted := r.prefix + "deleted"
	filter := wire.Pairs{}.With(wire.AttrFilterPolicy, `{"ip":["::1"]}`) // format 5 has changed its meaning
	orphan := backupLine("subscription",
		queue.BackupSubscription{Topic: r.topic, ID: importedID(first + 1), Endpoint: arnOf(deleted), Attributes: filter})
	topic := slices.Concat(
		backupLine("topic", queue.BackupTopic{Name: r.topic, Attributes: wire.Pairs{}.With(wire.AttrPolicy, importedPolicy), Tags: tags}),
		backupLine("subscription", queue.BackupSubscription{Topic: r.topic, ID: r.subscription, Endpoint: arnOf(r.queue)}), orphan)

	grant, _ := wire.GrantTopics("", arnOf(r.queue), []string{wire.TopicARN(region, account, r.topic)}) // the empty policy is valid
	r.subscribers = file("subscribers", 2, 0,
		backupLine("queue", queue.BackupQueue{Name: r.queue, Attributes: attributes.With(wire.AttrPolicy, grant)}),
		backupLine("queue", queue.BackupQueue{Name: deleted}), topic)

	r.file = file("old", 1, half,
		backupLine("queue", queue.BackupQueue{Name: r.queue, Attributes: attributes.With(wire.AttrPolicy, importedPolicy), Tags: tags}),
		topic, messages(first, now-30*day, 0))

	changed := slices.Concat(
		backupLine("queue", queue.BackupQueue{Name: r.queue, Attributes: wire.MergeAttributes(attributes, changedAttributes), Tags: changedTags}),
		backupLine("topic", queue.BackupTopic{Name: r.topic, Tags: changedTags}), orphan)
	added := messages(first+half, now-day, 0)

	r.newer = file("newer", 1, half, changed, added)
	r.began = r.world.Now()
	restarted := messages(first, now-wire.Time(dedup.Milliseconds()), now-30*day)
	r.content, _ = readBackup(file("result", 1, 2*half, changed, restarted, added)) // the imports read the same kinds of lines
}

// restartedMessage gives a message the start of its retention that the import has chosen. checkMessages requires that it survives. The
// specification compares pointers, so a forwarded transfer must yield the same one.
func (i *importJob) restartedMessage(m model.BackupMessage, t *queue.Transfer) *model.BackupMessage {
	key := fmt.Sprint(m.ID, t.Sent())
	m.Sent = t.Sent()
	if i.restarted[key] == nil {
		i.restarted[key] = &m
	}
	return i.restarted[key]
}

// runSteps runs each step until it succeeds, at changing nodes.
func (r *repeatedImport) runSteps(at *process, steps ...adminCommand) {
	w := r.world
	r.running = true
	w.operator.runAt(at, "import", time.Minute, steps[0], func(err error) {
		pause := importRetryPause
		r.running = false
		r.submitted = w.Now()
		if err == nil {
			steps = steps[1:]
			pause = r.step.Duration
		}

		if len(steps) == 0 {
			w.probe(probeRepeatedImport)
			r.successes = 1 // the first import
			r.succeed()
		} else if !w.faults.hasLostMajority() {
			w.After(pause, func() { r.runSteps(oneOf(w.operator.random, w.cluster()...), steps...) })
		}
	})
}

func (r *repeatedImport) restore(ctx context.Context, at *process, file []byte, s backup.Selection) (backup.Restored, error) {
	since := r.world.Now()
	got, err := at.daemon.Restore(ctx, bytes.NewReader(file), s, nil)
	r.checkFailure(at, since, err)
	return got, err
}

// interrupt cancels an import once it has created the topic, which then usually lacks its subscription.
func (r *repeatedImport) interrupt(ctx context.Context, at *process) error {
	ctx, cancel := at.tasks.WithCancel(ctx)
	defer cancel(nil)
	r.world.on.Committed.Subscribe(func(e event.Command) {
		if create, ok := e.Request.(*wire.CreateTopicRequest); ok && create.Name == r.topic {
			r.world.After(0, func() { cancel(nil) })
		}
	})
	_, _ = at.daemon.Restore(ctx, bytes.NewReader(r.file), backup.Selection{RestartRetention: true}, nil) // it is meant to fail
	return nil
}

func (r *repeatedImport) complete(ctx context.Context, at *process) error {
	got, err := r.restore(ctx, at, r.file, backup.Selection{RestartRetention: true})
	switch {
	case err != nil:
	case !slices.ContainsFunc(r.world.imports.restores.subscribed, func(s subscribedQueue) bool { return s.id == r.subscription }):
		engine.Violate(model.FanOut, "", "the retry of an interrupted import left topic %s without its subscription", r.topic)
	case wire.IsFIFO(r.queue) && got.Messages > 0 && !strings.Contains(fmt.Sprint(got.Warnings), "overtake"):
		engine.Violate(model.Durable, r.queue, "an import into a FIFO queue that serves does not warn that sends can overtake it")
	}
	return err
}

// planTooEarly tries the newer backup while the queue's retention period is still too short for its messages.
func (r *repeatedImport) planTooEarly(ctx context.Context, at *process) error {
	got, err := r.restore(ctx, at, r.newer, backup.Selection{DryRun: true})
	if err == nil && len(got.Problems) == 0 {
		engine.Violate(model.Durable, r.queue, "an import would drop messages that the backup's retention period keeps")
	}
	return err
}

// planSubscribers tries a backup whose subscriptions all exist, as a whole and with the topic's name.
func (r *repeatedImport) planSubscribers(ctx context.Context, at *process) error {
	whole, err := r.restore(ctx, at, r.subscribers, backup.Selection{DryRun: true})
	if err != nil {
		return err
	}

	switch named, err := r.restore(ctx, at, r.subscribers, backup.Selection{DryRun: true, Topics: []string{r.topic}}); {
	case err != nil:
		return err
	case len(whole.Problems) == 0:
		engine.Violate(model.FanOut, "", "an import would let topic %s deliver to a deleted queue again", r.topic)
	case len(whole.Granted) != 0 || len(named.Granted) != 1:
		engine.Violate(model.FanOut, "", "an import would restore %d grants, and %d with --topic, want 0 and 1",
			len(whole.Granted), len(named.Granted))
	case !strings.Contains(fmt.Sprint(whole.Warnings), "matches other messages"):
		engine.Violate(model.FanOut, "", "an import does not warn that a filter policy of topic %s has changed its meaning", r.topic)
	}
	return nil
}

func (r *repeatedImport) changeSettings(ctx context.Context, at *process) error {
	topic := topicRef(r.topic)
	for _, req := range []wire.Request{
		&wire.SetQueueAttributesRequest{QueueRef: refTo(r.queue), Attributes: changedAttributes},
		&wire.TagQueueRequest{QueueRef: refTo(r.queue), Tags: changedTags},
		&wire.SetTopicAttributesRequest{TopicRef: topic, Attribute: wire.Pair{Name: wire.AttrPolicy}},
		&wire.TagTopicRequest{TopicRef: topic, Tags: changedTags},
		&wire.UnsubscribeRequest{SubscriptionRef: wire.SubscriptionRef{TopicRef: topic, ID: r.subscription}},
	} {
		*req.By() = queue.Importer // the operator has no access key
		if res := at.daemon.Host.Execute(ctx, req); res.Err != nil {
			return res.Err
		}
	}
	return nil
}

func (r *repeatedImport) addMessages(ctx context.Context, at *process) error {
	_, err := r.restore(ctx, at, r.newer, backup.Selection{})
	return err
}

func (r *repeatedImport) repeat(ctx context.Context, at *process) error {
	want := []string{wire.AttrMessageRetentionPeriod, wire.AttrPolicy, wire.AttrPolicy, "subscription " + r.queue, "tag team", "tag team"}
	for _, s := range []backup.Selection{{DryRun: true}, {DryRun: true, OverwriteSettings: true}, {}} {
		got, err := r.restore(ctx, at, r.file, s)
		if err != nil {
			return err
		}

		listed := lists.Map(got.Differences, func(d backup.Difference) string { return d.Setting })
		slices.Sort(listed)
		if !slices.Equal(listed, want) {
			engine.Violate(model.Durable, r.queue, "an import with %s lists the settings %q, want %q", inspect.JSON(s), listed, want)
		}
	}
	return nil
}
