package queue

import (
	"cmp"
	"reflect"
	"slices"
	"testing"

	"sqsd/wire"
)

// backUp returns the contents of a single-shard backup.
func backUp(t *testing.T, m *Machine) (queues []BackupQueue, messages []BackupMessage) {
	t.Helper()
	a, err := NewBackup([]*Machine{m})
	if err != nil {
		t.Fatal(err)
	}
	m.BackupQueues(func(q BackupQueue) { queues = append(queues, q) })
	for _, q := range queues {
		a.Queue(m, q.Name, func(a *BackupMessage) bool {
			messages = append(messages, *a)
			return true
		})
	}
	if m.Err() != nil {
		t.Fatal(m.Err())
	}
	return queues, messages
}

// restored imports a backup into a new machine. It applies the import twice, to verify that it is idempotent.
func restored(t *testing.T, at wire.Time, queues []BackupQueue, messages []BackupMessage) *Machine {
	t.Helper()
	m, err := Open(newMemoryStore(), Config{})
	if err != nil {
		t.Fatal(err)
	}
	for _, q := range queues {
		applyRound(m, at, &wire.CreateQueueRequest{QueueName: q.Name, Attributes: q.Attributes, Tags: q.Tags})
	}
	cmd := &AcceptCommand{From: uint32(ImportRoute(0))}
	for i := range messages {
		move, err := messages[i].Transfer()
		if err != nil {
			t.Fatal(err)
		}
		cmd.Transfers = append(cmd.Transfers, move)
	}
	for range 2 {
		applyRound(m, at, cmd)
		if err := m.Check(); err != nil {
			t.Fatal(err)
		}
	}
	return m
}

func TestBackupRoundTrip(t *testing.T) {
	m, _ := filled(t)
	queues, messages := backUp(t, m)
	if len(messages) < 10 {
		t.Fatalf("the fixture has only %d messages", len(messages))
	}
	back := restored(t, m.Now(), queues, messages)
	queuesBack, messagesBack := backUp(t, back)
	if !reflect.DeepEqual(queuesBack, queues) || !reflect.DeepEqual(messagesBack, messages) {
		t.Errorf("restored:\n%+v\n%+v\nwant\n%+v\n%+v", queuesBack, messagesBack, queues, messages)
	}
	// Delays and retention periods continue from their original start.
	retention := 345_600 * second
	oldest := slices.MinFunc(messages, func(a, b BackupMessage) int { return cmp.Compare(a.Sent, b.Sent) }).Sent
	applyRound(back, oldest+retention-1, &TickCommand{})
	if _, all := backUp(t, back); len(all) != len(messages) {
		t.Errorf("%d messages before the oldest expires, want %d", len(all), len(messages))
	}
	applyRound(back, m.Now()+retention, &TickCommand{})
	if _, left := backUp(t, back); len(left) != 0 {
		t.Errorf("%+v have not expired", left)
	}
	if err := back.Check(); err != nil {
		t.Error(err)
	}
}

func TestRestoreKeepsDeduplication(t *testing.T) {
	send := &wire.SendMessageRequest{QueueRef: wire.QueueRef{Name: "q.fifo"}}
	send.MessageBody, send.MessageGroupID, send.MessageDeduplicationID = "once", "g", "d"
	m, err := Open(newMemoryStore(), Config{})
	if err != nil {
		t.Fatal(err)
	}
	applyRound(m, 1000, &wire.CreateQueueRequest{QueueName: "q.fifo"}, send)
	queues, messages := backUp(t, m)
	back := restored(t, 2000, queues, messages)
	applyRound(back, 1000+dedupInterval-1, send)
	if _, all := backUp(t, back); len(all) != 1 {
		t.Errorf("%d messages, want the one that was sent", len(all))
	}
	applyRound(back, 1000+dedupInterval, send)
	if _, all := backUp(t, back); len(all) != 2 {
		t.Errorf("got %d messages after the deduplication window, want 2", len(all))
	}
}
