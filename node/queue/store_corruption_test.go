package queue

import (
	"errors"
	"fmt"
	"strings"
	"testing"

	"sqsd/node/disk"
	"sqsd/node/queue/internal/keys"
	"sqsd/wire"
)

// corruptStore fails reads of the given key classes with disk.ErrCorrupt.
type corruptStore struct {
	*memoryStore
	classes string
}

func (s *corruptStore) corrupt(key []byte) error {
	if strings.IndexByte(s.classes, key[8]) < 0 {
		return nil
	}
	return fmt.Errorf("%w: block 7", disk.ErrCorrupt)
}

func (s *corruptStore) Get(key []byte) ([]byte, error) {
	if err := s.corrupt(key); err != nil {
		return nil, err
	}
	return s.memoryStore.Get(key)
}

func (s *corruptStore) Scan(lo, hi []byte, f func(key, value []byte) bool) error {
	if err := s.corrupt(lo); err != nil {
		return err
	}
	return s.memoryStore.Scan(lo, hi, f)
}

func TestCorruptionErrorNamesQueue(t *testing.T) {
	for _, c := range []struct{ name, classes, want string }{
		{"a message", string(keys.Message), "queue second: corrupt data on disk: block 7"},
		{"a message and the queue's name", string([]byte{keys.Message, keys.Queue}), "queue state machine: corrupt data on disk: block 7"},
	} {
		t.Run(c.name, func(t *testing.T) {
			store := &corruptStore{memoryStore: newMemoryStore()}
			m, err := Open(store, Config{})
			if err != nil {
				t.Fatal(err)
			}
			m.Begin(Stamp{Time: 1, Limits: DefaultLimits()})
			for _, name := range []string{"first", "second"} {
				m.Apply(&wire.CreateQueueRequest{QueueName: name}, true)
				m.Apply(&wire.SendMessageRequest{QueueRef: wire.QueueRef{Name: name}, NewMessage: wire.NewMessage{MessageBody: "x"}}, true)
			}
			store.classes = c.classes
			m.Apply(&wire.ReceiveMessageRequest{QueueRef: wire.QueueRef{Name: "second"}}, true)
			if err := m.Err(); !errors.Is(err, disk.ErrCorrupt) || !strings.Contains(err.Error(), c.want) {
				t.Errorf("the machine stops with %v, want %q", err, c.want)
			}
		})
	}
}
