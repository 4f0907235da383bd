package queue

import (
	"strings"
	"testing"

	"sqsd/node/codec"
	"sqsd/node/disk"
	"sqsd/wire"
)

// nullStore discards writes, so that benchmarks measure only the machine.
type nullStore struct{ record []byte }

func (nullStore) Set(_, _ []byte)                                        {}
func (nullStore) Delete([]byte)                                          {}
func (nullStore) SingleDelete([]byte)                                    {}
func (nullStore) DeleteRange(_, _ []byte)                                {}
func (nullStore) Scan(_, _ []byte, _ func(key, value []byte) bool) error { return nil }

func (s *nullStore) Get([]byte) ([]byte, error) {
	if s.record == nil {
		return nil, disk.ErrNotFound
	}
	return append([]byte(nil), s.record...), nil
}

// benchMachine returns a machine with one queue, whose store returns a message with the given body for every key.
func benchMachine(b *testing.B, body string) *Machine {
	record := message{header: header{enqueued: 1, sent: 1, due: 1}, body: body}
	store := &nullStore{}
	m, err := Open(store, Config{})
	if err != nil {
		b.Fatal(err)
	}
	store.record = codec.Append(nil, &record)
	limits := DefaultLimits()
	limits.MaxInFlight = 1 << 30
	m.Begin(Stamp{Time: 1, Limits: limits})
	m.Apply(&wire.CreateQueueRequest{QueueName: "a"}, false)
	b.ReportAllocs()
	return m
}

// measure runs command b.N times, with 64 commands per entry.
func measure(b *testing.B, m *Machine, command func()) {
	limits := m.limits
	b.ResetTimer()
	for i := range b.N {
		if i%64 == 0 {
			m.Flush()
			m.Begin(Stamp{Time: m.Now(), Limits: limits})
		}
		command()
	}
	m.Flush()
	if m.Err() != nil {
		b.Fatal(m.Err())
	}
}

// BenchmarkApply measures commands with 1 KiB bodies, excluding the cost of the store.
func BenchmarkApply(b *testing.B) {
	ref := wire.QueueRef{Name: "a"}
	send := &wire.SendMessageRequest{QueueRef: ref}
	send.MessageBody = strings.Repeat("x", 1024)
	encoded := AppendCommand(nil, send)

	b.Run("decode-send", func(b *testing.B) {
		b.ReportAllocs()
		for range b.N {
			if _, err := DecodeCommand(encoded); err != nil {
				b.Fatal(err)
			}
		}
	})
	b.Run("send", func(b *testing.B) {
		m := benchMachine(b, send.MessageBody)
		measure(b, m, func() { m.Apply(send, true) })
	})
	b.Run("send-with-attempt", func(b *testing.B) {
		m := benchMachine(b, send.MessageBody)
		attempt := *send
		attempt.Attempt = wire.Attempt{Number: 1}
		measure(b, m, func() {
			attempt.Attempt.Call += 0x9e3779b97f4a7c15 // spread the values like real digests
			if again, _ := m.OriginalResponse(&attempt); again != nil {
				b.Fatal("a new send was treated as a retry")
			}
			m.Apply(&attempt, true)
		})
	})
	receive := &wire.ReceiveMessageRequest{QueueRef: ref}
	for _, want := range []bool{true, false} {
		name := map[bool]string{true: "receive", false: "receive-on-follower"}[want]
		b.Run(name, func(b *testing.B) {
			m := benchMachine(b, send.MessageBody)
			for range b.N {
				m.Apply(send, false)
			}
			measure(b, m, func() { m.Apply(receive, want) })
		})
	}
	b.Run("delete", func(b *testing.B) {
		m := benchMachine(b, send.MessageBody)
		handles := make([]string, b.N)
		for i := range handles {
			m.Apply(send, false)
			resp := m.Apply(receive, true).Response.(*wire.ReceiveMessageResponse)
			handles[i] = resp.Messages[0].ReceiptHandle
		}
		req := &wire.DeleteMessageRequest{QueueRef: ref}
		measure(b, m, func() {
			req.ReceiptHandle, handles = handles[0], handles[1:]
			m.Apply(req, true)
		})
	})
}
