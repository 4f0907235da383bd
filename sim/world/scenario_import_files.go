package world

import (
	"bytes"
	"context"
	"fmt"
	"strings"
	"time"

	"sqsd/model"
	"sqsd/node/backup"
	"sqsd/node/queue"
	"sqsd/sim/internal/engine"
	"sqsd/sim/internal/follow"
	"sqsd/sim/internal/inspect"
	"sqsd/wire"
)

// These scenarios import files that a run's own backups never resemble into a single-node server. Each file has one queue.

func importWrittenFiles(log *follow.Log, r engine.Random) {
	t := fileScenario{newServerWithLead(log, r, 0)}
	t.now += 30 * day
	t.importIntoIntactQueue()
	t.importOverlappingBackup()
	t.importExpiredMessages()
	t.importPendingCopy()
	t.importFromAnotherAccount()
}

type fileScenario struct{ *timeline }

func (t fileScenario) ago(age time.Duration) wire.Time {
	return t.nodes[0].Now() - wire.Time(age.Milliseconds())
}

// header returns that of a backup of the server's account and region.
func (t fileScenario) header(id string, age time.Duration) backup.Header {
	return backup.Header{Format: 3, ID: id, Made: time.UnixMilli(int64(t.ago(age))), Account: account, Region: region}
}

func (t fileScenario) restore(s backup.Selection, h backup.Header, q queue.BackupQueue, messages ...queue.BackupMessage) backup.Restored {
	lines := append(backupLine("archive", h), backupLine("queue", q)...)
	for _, m := range messages {
		m.Queue = q.Name
		m.Body = "m"
		lines = append(lines, backupLine("message", m)...)
	}

	file := sealBackup(lines, backup.Summary{Queues: 1, Messages: len(messages)})
	got, err := backup.Restore(context.Background(), t.nodes[0].importTarget(), s, bytes.NewReader(file))
	engine.NoError(err, model.Durable, "the import of queue %s failed", q.Name)
	return got
}

// importIntoIntactQueue plans two imports into a queue that holds a message. Only the file that has the same message is a problem.
func (t fileScenario) importIntoIntactQueue() {
	q := queue.BackupQueue{Name: "intact"}
	held := queue.BackupMessage{ID: importedID(1), Sent: t.ago(0)}
	t.restore(backup.Selection{}, t.header("first", 0), q, held)

	for _, m := range []queue.BackupMessage{held, {ID: importedID(2), Sent: held.Sent}} {
		plan := t.restore(backup.Selection{DryRun: true}, t.header("second", 0), q, m)
		if stops := len(plan.Problems) > 0; stops != (m.ID == held.ID) {
			engine.Violate(model.AtMostOnce, "", "an import of message %s into a queue that holds %s reports %s", m.ID, held.ID, inspect.JSON(plan))
		}
	}
}

// importOverlappingBackup plans an import into a queue that holds new messages, and behind them those of an earlier backup. The later
// backup has only the last of those.
func (t fileScenario) importOverlappingBackup() {
	const count = wire.MaxPeekResults + 10
	q := queue.BackupQueue{Name: "restarted"}
	var recent, earlier []queue.BackupMessage
	for i := range count {
		recent = append(recent, queue.BackupMessage{ID: importedID(1000 + i), Sent: t.ago(0)})
		earlier = append(earlier, queue.BackupMessage{ID: importedID(2000 + i), Sent: t.ago(3*time.Hour) + wire.Time(i)})
	}
	t.restore(backup.Selection{}, t.header("recent", 0), q, recent...)
	t.restore(backup.Selection{}, t.header("earlier", 2*time.Hour), q, earlier...)

	if plan := t.restore(backup.Selection{DryRun: true}, t.header("later", time.Hour), q, earlier[count-1]); len(plan.Problems) == 0 {
		engine.Violate(model.AtMostOnce, "", "an import would duplicate a message that an earlier one has put behind %d newer ones", count)
	}
}

// importExpiredMessages plans imports that leave out a message. That is a partial result, and a problem unless both the backup and the
// expiry are recent.
func (t fileScenario) importExpiredMessages() {
	const retention = 4 * day
	for _, c := range []struct{ age, overdue time.Duration }{{time.Hour, time.Minute}, {2 * day, time.Minute}, {time.Hour, 2 * day}} {
		expired := queue.BackupMessage{ID: importedID(3), Sent: t.ago(retention + c.overdue)}
		plan := t.restore(backup.Selection{DryRun: true}, t.header("expired", c.age), queue.BackupQueue{Name: "old"}, expired)
		if stops := len(plan.Problems) > 0; stops != (max(c.age, c.overdue) > day) || !plan.Partial {
			engine.Violate(model.Durable, "", "an import that leaves out a message (%+v) reports %s", c, inspect.JSON(plan))
		}
	}
}

// importPendingCopy imports a topic's copy that was on its way to a queue with a delay.
func (t fileScenario) importPendingCopy() {
	q := queue.BackupQueue{Name: "delayed", Attributes: wire.Pairs{}.With(wire.AttrDelaySeconds, "600")}
	pending := queue.BackupMessage{ID: importedID(4), Sent: t.ago(0), From: wire.Topic("news").Key()}
	t.restore(backup.Selection{}, t.header("copy", 0), q, pending)

	if got := t.call(&wire.ReceiveMessageRequest{QueueRef: refTo(q.Name)}).Response.(*wire.ReceiveMessageResponse); len(got.Messages) > 0 {
		engine.Violate(model.MonotonicTime, "", "an imported copy from a topic is delivered before the delay of its queue has ended")
	}
}

// importFromAnotherAccount imports a Deny, which must name the server's user and queue afterwards, or stop the import.
func (t fileScenario) importFromAnotherAccount() {
	h := t.header("foreign", 0)
	h.Account, h.Region = "999999999999", foreignRegion
	deny := func(account, region string) string {
		return fmt.Sprintf(`{"Version":"2012-10-17","Statement":[{"Effect":"Deny","Principal":{"AWS":"arn:aws:iam::%s:user/shop"},`+
			`"Action":"sqs:*","Resource":"%s"}]}`, account, wire.QueueARN(region, account, "payroll"))
	}
	payroll := func(policy string) queue.BackupQueue {
		return queue.BackupQueue{Name: "payroll", Attributes: wire.Pairs{}.With(wire.AttrPolicy, policy)}
	}

	someRegions := strings.TrimSuffix(foreignRegion, "9") + "*"
	if plan := t.restore(backup.Selection{DryRun: true}, h, payroll(deny(h.Account, someRegions))); len(plan.Problems) == 0 {
		engine.Violate(model.Durable, "", "an import into %s would disable a Deny for the regions %s", region, someRegions)
	}

	t.restore(backup.Selection{}, h, payroll(deny(h.Account, h.Region)))
	got := t.call(&wire.GetQueueAttributesRequest{QueueRef: refTo("payroll")}).Response.(*wire.GetQueueAttributesResponse)
	if policy := inspect.Attribute(got.Attributes, wire.AttrPolicy); policy != deny(account, region) {
		engine.Violate(model.Durable, "", "an import from another account has stored the policy %s", policy)
	}
}
