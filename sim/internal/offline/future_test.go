package offline

import (
	"testing"

	"sqsd/node/disk/memdisk"
	"sqsd/node/queue"
	"sqsd/node/replica"
	"sqsd/node/store"
	"sqsd/wire"
)

func TestCheckpointWithManyMessagesExpiresCompletely(t *testing.T) {
	const messages = 1000
	m := continueCopy(replica.Config{Shards: 1, PageKeys: 64}, store.NewState(Store{memdisk.New()}, 0, 0))
	m.Apply(&wire.CreateQueueRequest{QueueName: "q"}, false)
	for range messages {
		m.Apply(&wire.SendMessageRequest{QueueRef: wire.QueueRef{Name: "q"}, NewMessage: wire.NewMessage{MessageBody: "a"}}, false)
	}
	if got := storedMessages(m); got != messages {
		t.Fatalf("%d messages are stored, want %d", got, messages)
	}
	if err := checkRunsOut(m, queue.Accepted); err != nil {
		t.Error(err)
	}
}
