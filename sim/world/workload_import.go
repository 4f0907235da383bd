package world

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"slices"
	"strings"
	"time"

	"github.com/go-json-experiment/json"

	"sqsd/model"
	"sqsd/model/lists"
	"sqsd/model/spec"
	"sqsd/node/backup"
	"sqsd/node/queue"
	"sqsd/node/task"
	"sqsd/node/topology"
	"sqsd/sim/internal/engine"
	"sqsd/sim/internal/event"
	"sqsd/sim/internal/inspect"
	"sqsd/wire"
)

// The operator imports a copy of the latest backup into the live cluster, under queue names that clients do not use. After a failure it
// runs the command again at another node. After a success it runs it once more, and then makes a backup: see workload_import_check.go.
//
// Blind spots: no queue is deleted during its import, no file in an old format resumes a shard, and the wrong files that a waiting shard is
// offered have no messages. Encrypted messages and lines over 64 KiB meet no faults. Few warnings about subscriptions and waiting shards
// are checked. Few files end with deduplication IDs, and a queue rarely survives in the other shard of a split.

var importWorkload = workload{
	stream: "import windows", draw: func(p *Plan, r engine.Random) { p.importWindow = oneOf(r, 400, 400, 1500, 1500, 1<<20) },
	setUp:  func(w *World) { w.imports = newImports(w) },
	finish: func(w *World) { w.imports.finish() },
	probes: rarities{
		probeImportResumed: {Default: 500, Moves: 500}, probeImportVerified: common, probeImportWaits: {Default: 2000, Moves: 2000},
		probeImportFollows: {Default: 250, Moves: 250, Placement: 100}, probeImportedTopic: {Default: 400, Moves: 400},
	},
}

var faultImport = &faultKind{
	name: "import", about: "the operator imports a copy of the latest backup at the node",
	fields: []string{"count", "for", "expiring", "repeated"}, secondary: true, admin: true,
	check: func(e *FaultEvent, _ *Plan) error {
		if e.Count > mostImported {
			return fmt.Errorf("the count is %d, want at most %d", e.Count, mostImported)
		}
		return nil
	},
	inject: func(f *faults, e FaultEvent) {
		if w := f.world; len(w.imports.jobs) < mostImports {
			f.happens(e)
			i := &importJob{world: w, step: e, prefix: fmt.Sprintf("%s%d-", importPrefix, len(w.imports.jobs)+1)}
			w.imports.jobs = append(w.imports.jobs, i)

			if i.isRepeated() {
				repeatImport(i, f.victim(e))
				return
			}
			w.backups.repeatUntil(func() bool { return w.backups.latest != nil }, func() {
				i.copyBackup(w.backups.latest)
				i.run(f.victim(e))
			})
		}
	},
}

const (
	mostImports, mostImported = 3, 1000 // imports per run, and messages per import
	importPrefix              = "import"
	importRetryPause          = 300 * time.Millisecond
)

const importWindowSizes = 3

// importWindow differs between nodes, so that the batches of a repeated import overlap the earlier ones, as with another selection.
func (p *process) importWindow() int {
	return p.world.plan.importWindow * (1 + int(p.id)%importWindowSizes)
}

// importSteps draws an import for some of the runs that have backups.
func (p *Plan) importSteps() []FaultEvent {
	r := engine.NewRandom(p.environment(), "imports")
	if p.backups == 0 || !p.drawFavoringSplits(r, p.byDensity(5, 50)) {
		return nil
	}

	e := drawImport(r, oneOf(r, p.nodes()...))
	e.At = p.drawActiveTime(r)
	if splits := p.splitSteps(); len(splits) > 0 {
		e.At = max(oneOf(r, splits...).At-e.Duration, time.Second)
	}
	return []FaultEvent{e}
}

// drawImport draws an import of up to three batches for each shard.
func drawImport(r engine.Random, at topology.NodeID) FaultEvent {
	return FaultEvent{Kind: faultImport, Node: at, Count: oneOf(r, 10, 50, 120, 220), Duration: r.Spread(time.Second)}
}

// imports are the import steps of a run.
type imports struct {
	world    *World
	jobs     []*importJob
	restores *restores
}

func newImports(w *World) *imports {
	all := &imports{world: w, restores: newRestores(w)}
	w.on.Committed.Subscribe(func(e event.Command) { all.countProbes(e.Commit) })
	w.on.Committed.Subscribe(all.checkBatch)
	w.on.reporting.Subscribe(func(r *Report) { r.History.Operations = append(r.History.Operations, all.requests()...) })
	return all
}

// importJob is one import step.
type importJob struct {
	world   *World
	step    FaultEvent // Count is the number of messages, Duration that of each upload, and Delay the time until all messages expire
	prefix  string     // the prefix of its queue names
	file    []byte
	content model.Backup
	began   time.Duration
	expired int // messages that had expired long before

	restarted restorable // see restartedMessage

	running   bool
	attempts  int
	reported  int              // messages that its attempts have reported as new
	successes int              // the job ends after the second success
	submitted time.Duration    // when an attempt last ended
	complete  []model.Position // by shard: the end of the log at the latest success
	verified  bool             // a backup after that was checked
}

func (i *importJob) isDone() bool { return i.successes == 2 }

// isRepeated reports whether the step is the operation of workload_import_repeated.go.
func (i *importJob) isRepeated() bool { return i.step.State }

// usesWrongFiles reports whether the import uses the files of workload_import_wrong_files.go. One that is timed to meet an expiry does not.
func (i *importJob) usesWrongFiles() bool { return i.world.plan.adminScenarios && i.step.Delay == 0 }

// run runs the command at a node, and then at others until it has succeeded twice.
func (i *importJob) run(p *process) {
	w := i.world
	since := w.Now()
	var got backup.Restored
	i.running = true

	w.operator.runAt(p, "import", time.Minute, func(ctx context.Context, at *process) (err error) {
		i.attempts++
		got, err = i.importAt(ctx, at)
		i.checkFailure(at, since, err)
		return err
	}, func(err error) {
		i.running = false
		i.submitted = w.Now()
		i.checkCounts(got, err)
		if err == nil {
			i.succeed()
		}

		if !i.isDone() && !w.faults.hasLostMajority() {
			w.After(importRetryPause, func() { i.run(oneOf(w.operator.random, w.cluster()...)) })
		}
	})
}

// importAt imports each selection in turn, and adds up the results.
func (i *importJob) importAt(ctx context.Context, at *process) (sum backup.Restored, err error) {
	if i.usesWrongFiles() {
		if err := i.rehearse(ctx, at); err != nil {
			return sum, err
		}
	}

	for _, selection := range i.selections() {
		in := &upload{ctx: ctx, at: at, rest: i.file, piece: len(i.file)/uploadPieces + 1}
		if i.successes == 0 {
			in.pause = i.step.Duration / uploadPieces
			in.mayEnd = i.meetsSplit
		}

		selection.OverwriteSettings = i.usesWrongFiles() // some queues exist with other settings
		got, err := at.daemon.Restore(ctx, in, selection, nil)
		sum.Queues += got.Queues
		sum.Add(got.Counts)
		if err != nil {
			return sum, err
		}
	}
	return sum, nil
}

// selections imports the first queue separately if no redrive policy links the queues, and there are no topics, which a selection skips.
func (i *importJob) selections() []backup.Selection {
	names := lists.Map(i.content.Queues, func(q model.BackupQueue) string { return q.Name })
	hasPolicy := func(q model.BackupQueue) bool { return inspect.Attribute(q.Attributes, wire.AttrRedrivePolicy) != "" }
	if len(names) < 2 || len(i.content.Topics) > 0 || slices.ContainsFunc(i.content.Queues, hasPolicy) {
		return []backup.Selection{{}}
	}
	return []backup.Selection{{Queues: names[:1]}, {Queues: names[1:]}}
}

func (i *importJob) succeed() {
	w := i.world
	i.complete = lists.Map(w.seen.Log.Commands[:w.plan.cluster.shards], lastPosition)
	i.successes++
	if i.isDone() {
		w.backups.repeatUntil(func() bool { return i.verified }, func() {})
	}
}

func lastPosition(log []model.Commit) model.Position {
	if len(log) == 0 {
		return model.Position{}
	}
	return log[len(log)-1].At
}

// finish waits for the imports that have begun.
func (all *imports) finish() {
	isRunning := func(i *importJob) bool { return i.file != nil && !i.isDone() }
	var work time.Duration
	for _, i := range all.jobs { // a small window may hold only one message, whose batch takes two round trips
		if isRunning(i) {
			work += time.Duration(i.step.Count) * all.world.plan.promptness() / 2
		}
	}

	all.world.operator.awaitEndOfWork(work, func() string {
		return unless(!slices.ContainsFunc(all.jobs, isRunning), "an import has not finished")
	})
}

// meetsSplit reports whether the last batches would meet the migration of their queue now, or no split is pending. Random timing would
// rarely hit one.
func (i *importJob) meetsSplit() bool {
	w := i.world
	return i.step.Delay > 0 || w.splits.settled[len(w.splits.settled)-1] != engine.Forever ||
		slices.ContainsFunc(w.splits.cutovers.copying, func(queue string) bool { return w.imports.jobOf(queue) == i })
}

// upload is the body of an import request, which arrives in pieces.
type upload struct {
	ctx    context.Context
	at     *process
	rest   []byte
	piece  int
	pause  time.Duration
	mayEnd func() bool // delays the end for up to longestHold; it may be nil
}

const (
	uploadPieces = 8
	longestHold  = 8 * time.Second
	holdStep     = 2 * time.Millisecond
)

func (u *upload) Read(b []byte) (int, error) {
	if len(u.rest) == 0 {
		for until := u.at.world.Now() + longestHold; u.mayEnd != nil && !u.mayEnd() && u.at.world.Now() < until && u.ctx.Err() == nil; {
			_ = task.Sleep(u.ctx, &u.at.tasks, holdStep)
		}
		return 0, io.EOF
	}

	n := copy(b, u.rest[:min(u.piece, len(u.rest))])
	u.rest = u.rest[n:]
	return n, task.Sleep(u.ctx, &u.at.tasks, u.pause)
}

// copyBackup writes the file to import: the clients' queues and topics of a backup under new names, and as many messages as the step asks
// for.
func (i *importJob) copyBackup(original []byte) {
	var file bytes.Buffer
	var end backup.Summary
	var messages []*queue.BackupMessage
	var sends []*queue.BackupSend

	write := func(key string, record any) error {
		defer file.WriteByte('\n')
		return json.MarshalWrite(&file, map[string]any{key: record})
	}
	retentions := map[string]wire.Time{}

	_, err := backup.Read(bytes.NewReader(original), backup.Visitor{
		Header: func(h backup.Header) error {
			h.ID += i.prefix
			return write("archive", h)
		},
		Queue: func(q *queue.BackupQueue) error {
			if _, listed := retentions[q.Name]; listed || isImported(q.Name) { // both shards list a queue during its cutover
				return nil
			}
			retentions[q.Name] = inspect.Seconds(q.Attributes, wire.AttrMessageRetentionPeriod)
			end.Queues++
			return write("queue", i.copyQueue(*q))
		},
		Topic: func(t *queue.BackupTopic) error {
			if isImported(t.Name) {
				return nil
			}
			return write("topic", queue.BackupTopic{Name: i.prefix + t.Name, Attributes: t.Attributes, Tags: t.Tags, Published: t.Published})
		},
		Subscription: func(s *queue.BackupSubscription) error {
			if isImported(s.Topic) {
				return nil
			}
			return write("subscription", queue.BackupSubscription{
				Topic: i.prefix + s.Topic, ID: s.ID, Endpoint: arnOf(i.rename(spec.QueueOf(s.Endpoint))), Attributes: s.Attributes,
			})
		},
		Send: func(s *queue.BackupSend) error {
			switch of := wire.ResourceOf(s.Queue); {
			case of.Kind == wire.TopicKind && !isImported(of.Name):
				s.Queue = wire.Topic(i.prefix + of.Name).Key()
			case of.Kind == wire.QueueKind && !isImported(of.Name):
				s.Queue = i.rename(of.Name)
			default:
				return nil
			}
			sends = append(sends, s)
			return nil
		},
		Message: func(m *queue.BackupMessage) error {
			if !isImported(m.Queue) {
				messages = append(messages, m)
			}
			return nil
		},
	})

	file.Write(i.copyContent(messages, sends, retentions, &end))
	i.setFile(file.Bytes(), end, err)
}

// copyContent returns the lines after the definitions. Deduplication IDs precede only the messages of their own queue, so some come last.
func (i *importJob) copyContent(
	messages []*queue.BackupMessage, sends []*queue.BackupSend, retentions map[string]wire.Time, end *backup.Summary,
) []byte {
	var before, lines, after []byte
	hasMessages := map[string]bool{}
	for ; len(messages) > 0 && end.Messages < i.step.Count; end.Messages++ {
		m := *messages[end.Messages*len(messages)/i.step.Count]
		m = i.copyMessage(m, end.Messages, retentions[m.Queue])
		lines = append(lines, backupLine("message", m)...)
		hasMessages[m.Queue] = true
	}

	for _, s := range sends {
		if hasMessages[s.Queue] {
			before = append(before, backupLine("send", s)...)
		} else {
			after = append(after, backupLine("send", s)...)
		}
	}
	return slices.Concat(before, lines, after)
}

func (i *importJob) setFile(lines []byte, end backup.Summary, err error) {
	i.file = sealBackup(lines, end)
	i.began = i.world.Now()
	if err == nil {
		i.content, err = readImport(i.file)
	}

	if i.usesWrongFiles() {
		i.file = foreignBackup(lines, end)
	}
	engine.NoError(err, model.NoSilentCorruption, "cannot copy the latest backup")
}

func isImported(queue string) bool { return strings.HasPrefix(queue, importPrefix) }

// rename returns the name of a queue's copy. If the run has a split, the copy migrates.
func (i *importJob) rename(queue string) string {
	if c := &i.world.plan.cluster; c.later > 0 {
		return c.nameToLeave(i.prefix + "q-" + queue)
	}
	return i.prefix + queue
}

func (i *importJob) copyQueue(q queue.BackupQueue) queue.BackupQueue {
	q.Name = i.rename(q.Name)
	for n, a := range q.Attributes {
		for _, name := range i.world.plan.queues() {
			a.Value = strings.ReplaceAll(a.Value, arnOf(name)+`"`, arnOf(i.rename(name))+`"`)
		}
		q.Attributes[n] = a
	}
	if i.usesWrongFiles() && len(q.Tags) == 0 { // the existing queue must differ in these too
		q.Tags = wire.Pairs{{Name: "imported", Value: "yes"}}
	}
	return q
}

func importedID(number int) string { return fmt.Sprintf("00000000-0000-4000-8000-%012d", number) }

// copyMessage gives a message a unique identity, because the checkers tell messages apart by ID and body.
func (i *importJob) copyMessage(m queue.BackupMessage, number int, retention wire.Time) queue.BackupMessage {
	delay := m.Due - m.Sent
	isScheduled := m.IsScheduled()
	if isScheduled { // until the end, Sent is the start of the retention period
		m.Sent = i.world.machine(i.step.Node).hardware.wall() + 3000
	}
	if i.step.Delay > 0 {
		m.Sent = i.world.machine(i.step.Node).hardware.wall() + wire.Time(i.step.Delay.Milliseconds()) - retention
		m.FirstSent = 0
	}
	if number%9 == 8 { // every ninth message expired a year ago
		m.Sent -= retention + wire.Time((365 * 24 * time.Hour).Milliseconds())
		m.FirstSent = 0
		i.expired++
	}

	if isScheduled {
		m.Sent, m.Due = m.Sent-delay, m.Sent
	} else if m.IsScheduled() { // an earlier send time must not lengthen the delay
		m.Due = m.Sent + delay
	}

	number += slices.Index(i.world.imports.jobs, i) * mostImported
	m.Queue = i.rename(m.Queue)
	m.ID = importedID(number)
	m.Body = fmt.Sprintf("m-%d-%d", importClient, number)
	if m.DeduplicationID != "" {
		m.DeduplicationID = m.ID
	}
	if m.DeadLetterOf != "" {
		m.DeadLetterOf = i.rename(m.DeadLetterOf)
	}
	return m
}
