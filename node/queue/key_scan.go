package queue

import (
	"slices"

	"sqsd/wire"
)

// KeyUse says that a queue stores a message that is encrypted with a key.
type KeyUse struct{ Key, Queue string }

// KeyScan is the state of a search for the encryption keys that stored messages need. The machine cannot count them as it goes, because a
// delete does not read its message.
type KeyScan struct {
	// Sample limits the search to evenly spaced messages, so that its cost does not grow with the backlog. They include both ends of each
	// queue, between which keys normally follow each other in the order of their rotation.
	Sample bool
	Found  []KeyUse // without duplicates, in the order of the queues
	Done   bool

	queue string // where the next step continues
	from  uint64
}

// A step reads about one such portion, and so does a sample, apart from the ends of the queues. Small messages count as keyScanMinBytes.
const keyScanBytes, keyScanMinBytes = 1 << 20, 2 << 10

// ScanKeys continues a search by one step of bounded cost. It is read-only.
func (m *Machine) ScanKeys(s *KeyScan) {
	budget := keyScanBytes
	m.names.Ascend(s.queue, func(name string, q *queue) bool {
		if name != s.queue {
			s.queue, s.from = name, 0
		}
		budget -= keyScanMinBytes
		first := q.oldest.first
		if s.from = max(s.from, first); q.stored() > 0 {
			stride := uint64(1)
			if s.Sample {
				stride = m.sampleStride(q, first)
			}
			budget = m.scanQueueKeys(s, q, stride, budget)
		}
		return budget > 0
	})
	s.Done = budget > 0 || m.err != nil
}

// sampleStride returns the distance between the ordinals of a sample. Each queue gets its share of the shard's.
func (m *Machine) sampleStride(q *queue, first uint64) uint64 {
	sum := &m.indexes.sum
	cost := max(sum.bytes, uint64(sum.visible+sum.inFlight+sum.delayed)*keyScanMinBytes)
	if cost <= keyScanBytes {
		return 1
	}
	return max(1, (q.next-first)/max(1, uint64(q.stored())*keyScanBytes/cost))
}

// scanQueueKeys reads messages until the queue or the budget ends, and returns the rest of the budget.
func (m *Machine) scanQueueKeys(s *KeyScan, q *queue, stride uint64, budget int) int {
	for s.from < q.next && budget > 0 {
		from := s.from
		s.from = q.next // unless there is another message
		m.eachMessage(q, from, func(at *stored, r *message) bool {
			s.note(KeyUse{wire.EncryptionKeyID(r.body), q.name})
			budget -= max(keyScanMinBytes, wire.MessageSize(&wire.NewMessage{MessageBody: r.body, MessageAttributes: r.attributes}))
			s.from = max(at.ordinal+1, min(at.ordinal+stride, q.next-1))
			return stride == 1 && budget > 0
		})
	}
	return budget
}

func (s *KeyScan) note(use KeyUse) {
	for _, known := range slices.Backward(s.Found) {
		if known == use {
			return
		} else if known.Queue != use.Queue {
			break
		}
	}
	if use.Key != "" {
		s.Found = append(s.Found, use)
	}
}
