package world

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"hash/fnv"
	"slices"
	"strings"
	"time"

	"sqsd/model"
	"sqsd/model/lists"
	"sqsd/node/backup"
	"sqsd/node/queue"
	"sqsd/node/topology"
	"sqsd/sim/internal/engine"
	"sqsd/sim/internal/inspect"
	"sqsd/wire"
)

// A run's own backups have only small, unencrypted messages, and faults leave the reports of their imports uncertain. A fault-free run
// therefore ends with the import of another kind of file, whose reports are known exactly. It is in the oldest format, and has large,
// delayed and encrypted messages, and some in transfer. A truncated import precedes it, or one that release 0.3.0 did not finish.

var errLostKey = errors.New("its key is lost")

// importKeys encrypt a body by adding a header. They cannot decrypt the body that is their own value.
type importKeys string

func encrypted(body string) string { return string(wire.EncryptedHeader{}.Append(nil)) + body }

func (importKeys) Encrypt(req wire.Request) wire.Request {
	send := *req.(*wire.SendMessageRequest)
	send.MessageBody = encrypted(send.MessageBody)
	return &send
}

func (lost importKeys) Verify(body string) error {
	if body == string(lost) {
		return errLostKey
	}
	return nil
}

const fileQueue, fileMessages = importPrefix + "-trial", 24 // the name selects the shard, so another would change the runs

type importScenario struct {
	importJob
	random   engine.Random
	lines    [][]byte              // the header, the queue and the messages
	messages []queue.BackupMessage // as they must be stored
}

func newImportScenario(w *World) *importScenario {
	r := w.stream("import trial")
	t := &importScenario{importJob: importJob{world: w, prefix: fileQueue, began: w.Now()}, random: r}
	t.lines = [][]byte{
		backupLine("archive", backup.Header{Format: 1, ID: fileQueue, Account: account, Region: region}),
		backupLine("queue", queue.BackupQueue{Name: fileQueue}),
	}

	stored := bytes.Join(t.lines, nil)
	large := r.IntN(fileMessages)
	end := backup.Summary{Queues: 1, Messages: fileMessages}
	for i := range fileMessages {
		padding := oneOf(r, 0, 100, 700)
		if i == large && w.plan.link.Bandwidth == 0 { // longer than the reader's buffer
			padding = 66 << 10
		}

		number := mostImports*mostImported + i
		m := queue.BackupMessage{Queue: fileQueue, ID: importedID(number), Sent: Epoch}
		if i > fileMessages/2 {
			m.From = oneOf(r, "source-1", "source-2")
		} else if i%2 == 1 {
			m.Due = Epoch + wire.Time((w.Now() + time.Minute).Milliseconds())
			m.Sent = max(m.Sent, m.Due-wire.MaxDelaySeconds*1000)
		}
		if i == fileMessages-1 { // from a shard whose time was ahead
			m.Sent = Epoch + wire.Time((5 * day).Milliseconds())
			m.Due = m.Sent + wire.Time(time.Minute.Milliseconds())
			if w.stream("imported long delay").Chance(50) { // or sent before the retention period, and still waiting
				m.Sent, m.Due = Epoch-wire.Time((5*day).Milliseconds()), Epoch+wire.Time((5*day).Milliseconds())
			}
		}

		body := fmt.Sprintf("m-%d-%d-%s", importClient, number, strings.Repeat(inspect.Padding, padding))
		m.Sealed = []byte(encrypted(body))
		t.messages = append(t.messages, m)
		stored = append(stored, backupLine("message", m)...)
		if i%3 == 2 { // the file has it in plain text
			m.Body, m.Sealed = body, nil
		}
		t.lines = append(t.lines, backupLine("message", m))
	}

	t.file = sealBackup(bytes.Join(t.lines, nil), end)
	t.content, _ = readBackup(sealBackup(stored, end)) // the import reads the same lines
	return t
}

func runImportScenario(w *World) {
	if !w.plan.faultFree || w.plan.importWindow == 0 || w.plan.hasLoad() { // after load, checkCapacity has filled the pools
		return
	}
	w.phase("import")

	const all = fileMessages
	t := newImportScenario(w)
	w.imports.jobs = append(w.imports.jobs, &t.importJob)

	lost := importKeys(t.messages[3*t.random.IntN(all/3)].Sealed)
	done := t.random.Between(1, all-1)
	t.expect(backup.Selection{DryRun: true}, lost, backup.Counts{Messages: all, Stored: all}, errLostKey.Error())
	t.interrupt(done)

	rest := backup.Counts{Messages: all - done, Skipped: done, Stored: all}
	t.expect(backup.Selection{DryRun: true}, "", rest)
	t.expect(backup.Selection{}, "", rest)
	t.expect(backup.Selection{Queues: []string{fileQueue}}, "", backup.Counts{Skipped: all, Stored: all})
	t.expect(backup.Selection{Again: "again", DryRun: true}, "", backup.Counts{Messages: all, Stored: 2 * all}, "deliver them twice")

	w.backups.start(oneOf(t.random, w.cluster()...))
	w.Until(w.Now()+catchingUp, func() bool { return w.backups.running == 0 })
	got, _ := readBackup(w.backups.latest) // it has been checked
	got.Name = "the last backup"
	t.checkMessages(model.BackupQueue{Name: fileQueue}, &got, 0)
}

// interrupt imports the first messages.
func (t *importScenario) interrupt(messages int) {
	isLegacy := t.world.plan.cluster.later == 0 && t.random.Chance(50) // after a split, its messages would be forwarded, and arrive late
	mustSucceed(oneOf(t.random, t.world.cluster()...), "import", func(ctx context.Context, at *process) error {
		if isLegacy {
			return t.importAsLegacy(ctx, at, messages)
		}
		_, err := at.daemon.Restore(ctx, bytes.NewReader(bytes.Join(t.lines[:2+messages], nil)), backup.Selection{}, importKeys(""))
		if err == nil {
			engine.Violate(model.Durable, fileQueue, "the import of a truncated file reported success")
		}
		return nil
	})
}

// importAsLegacy sends messages as release 0.3.0 did: after one filler, in a session that is named for the backup and the selection.
func (t *importScenario) importAsLegacy(ctx context.Context, at *process, messages int) error {
	definitions := sealBackup(bytes.Join(t.lines[:2], nil), backup.Summary{Queues: 1})
	if _, err := at.daemon.Restore(ctx, bytes.NewReader(definitions), backup.Selection{}, nil); err != nil {
		return err
	}

	session := fnv.New32a()
	session.Write([]byte(fileQueue + "  []"))
	cmd := &queue.AcceptCommand{
		From: uint32(queue.ImportRoute(session.Sum32())), To: t.world.plan.sharding().First(fileQueue),
		Transfers: []queue.Transfer{{Reason: queue.Restored}},
	}
	for _, m := range t.messages[:messages] {
		transfer, _ := m.Transfer() // its ID is valid
		cmd.Transfers = append(cmd.Transfers, transfer)
	}

	_, err := at.daemon.Host.DoWithRetry(ctx, topology.ShardID(cmd.To), cmd)
	return asError(err)
}

// expect imports the file at any node. It must report one problem or warning for each phrase, and no others.
func (t *importScenario) expect(s backup.Selection, keys importKeys, want backup.Counts, phrases ...string) {
	var got backup.Restored
	mustSucceed(oneOf(t.random, t.world.cluster()...), "import", func(ctx context.Context, at *process) (err error) {
		got, err = at.daemon.Restore(ctx, bytes.NewReader(t.file), s, keys)
		return err
	})

	remarks := slices.Concat(got.Problems, got.Warnings)
	bytes := lists.Sum(t.messages[want.Skipped:], func(m queue.BackupMessage) int { return len(m.Sealed) })
	if limit := t.world.plan.defaultSizeLimit(); limit > 0 && uint64(bytes) >= limit {
		phrases = append(phrases, "size limit")
	}

	if got.Counts != want || !slices.Equal(got.ByQueue, []backup.QueueCounts{{Queue: fileQueue, Counts: want}}) || !got.Complete ||
		!slices.EqualFunc(remarks, phrases, strings.Contains) {
		engine.Violate(model.Durable, fileQueue, "an import with %s reported %s, want %s and the remarks %q", inspect.JSON(s),
			inspect.JSON(got), inspect.JSON(want), phrases)
	}
}
