package queue

import (
	"cmp"
	"fmt"
	"slices"

	"sqsd/node/codec"
	"sqsd/node/disk"
	"sqsd/node/queue/internal/keys"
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
	part  scanPart
	from  uint64
}

// scanPart is a range of a queue's records. Messages move from each to the next, so a search in this order misses none that moves between
// two steps. Only an undelete moves one back, for the next search to find.
type scanPart int

const (
	scheduledPart scanPart = iota
	enteredPart
	keptPart
)

// A step reads about one such portion, and so does a sample, apart from the ends of the queues. Small messages count as keyScanMinBytes.
const keyScanBytes, keyScanMinBytes = 1 << 20, 2 << 10

// A step of a sample makes about keyScanSeeks scattered reads. Any step visits at most as many queues.
const keyScanSeeks = 64

// ScanKeys runs a [Machine.KeyScanStep] on the machine's own store.
func (m *Machine) ScanKeys(s *KeyScan) {
	m.check(m.KeyScanStep(s)(m.store.Store))
	s.Done = s.Done || m.err != nil
}

// scannedQueue is a queue in one step of a search.
type scannedQueue struct {
	name          string
	part          scanPart
	first, stride uint64
	messages      messageRange
}

// KeyScanStep returns a read of bounded cost that continues a search. Its snapshot must have all of the machine's writes.
func (m *Machine) KeyScanStep(s *KeyScan) Read {
	var queues []scannedQueue
	m.names.Ascend(s.queue, func(name string, q *queue) bool {
		add := func(part scanPart, positions run, messages uint64) {
			if (messages > 0 || part == enteredPart) && (name != s.queue || part >= s.part) {
				queues = append(queues, m.toScan(s, q, part, positions, messages))
			}
		}
		add(scheduledPart, q.scheduled.ordinals(), q.scheduled.messages)
		add(enteredPart, run{q.oldest.ordinal, q.next}, uint64(q.entered()))
		if kept, _ := q.kept.total(); kept > 0 {
			add(keptPart, run{q.kept.spans[0].first, q.kept.last + 1}, kept)
		}
		return len(queues) < keyScanSeeks
	})

	return func(r disk.Reader) (err error) {
		budget := keyScanBytes
		for i := 0; i < len(queues) && budget > 0; i++ {
			if budget, err = s.scanQueue(r, &queues[i], budget); err != nil {
				return fmt.Errorf("queue %s: %w", s.queue, err)
			}
		}
		s.Done = budget > 0 && len(queues) < keyScanSeeks
		return nil
	}
}

// toScan returns what remains to be searched of a range that holds a number of messages.
func (m *Machine) toScan(s *KeyScan, q *queue, part scanPart, ordinals run, messages uint64) scannedQueue {
	next := scannedQueue{name: q.name, part: part, first: ordinals.first, stride: 1}
	if q.name == s.queue && part == s.part {
		next.first = max(next.first, s.from)
	}

	if part == keptPart {
		next.messages = messageRange{keyspace: q.keyspace, class: keys.Kept, end: ordinals.end}
	} else if messages > 0 {
		next.messages = q.messagesFrom(next.first)
	}
	if s.Sample {
		next.stride = m.sampleStride(ordinals, messages)
	}
	return next
}

// sampleStride returns the distance between the ordinals of a sample. Each queue gets its share of the shard's.
func (m *Machine) sampleStride(ordinals run, messages uint64) uint64 {
	sum := &m.indexes.sum
	cost := max(sum.bytes+sum.keptBytes, (sum.visible+sum.inFlight+sum.delayed+sum.kept)*keyScanMinBytes)
	if cost <= keyScanBytes {
		return 1
	}
	return max(1, (ordinals.end-ordinals.first)/max(1, messages*keyScanBytes/cost))
}

// scanQueue reads messages until the queue or the budget ends, and returns the rest of the budget.
func (s *KeyScan) scanQueue(r disk.Reader, q *scannedQueue, budget int) (left int, err error) {
	end := q.messages.end
	s.queue, s.part, s.from = q.name, q.part, q.first
	for s.from < end && budget > 0 && err == nil {
		from := s.from
		s.from = end // unless there is another message
		budget -= keyScanBytes / keyScanSeeks

		var invalid error
		err = q.messages.scan(r, from, func(ordinal uint64, record []byte) bool {
			var found keptMessage
			if q.part == keptPart {
				invalid = codec.Read(record, &found)
			} else {
				invalid = codec.Read(record, &found.message)
			}
			s.note(KeyUse{wire.EncryptionKeyID(found.body), q.name})
			budget -= max(keyScanMinBytes, int(found.size()))
			s.from = max(ordinal+1, min(ordinal+q.stride, end-1))
			return q.stride == 1 && budget > 0 && invalid == nil
		})
		err = cmp.Or(err, invalid)
	}
	return budget, err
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
