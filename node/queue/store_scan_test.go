package queue

import (
	"math/rand/v2"
	"slices"
	"testing"

	"sqsd/node/queue/internal/gaps"
)

func TestScansAroundGapsFindExactlyTheStoredMessages(t *testing.T) {
	const ordinals = 12 * gaps.BlockSize
	m, _ := withQueues(t, 0, Config{})
	q, random := newQueue(1, catalog{keyspace: 1}, settings{}), rand.New(rand.NewPCG(1, 2))
	var isStored [ordinals]bool
	for step := range 5000 {
		from := random.Uint64N(ordinals)
		to := min(ordinals, from+1+random.Uint64N(1<<random.IntN(11)))
		action := random.IntN(20)
		var got, want []uint64
		for ordinal := from; ordinal < to; ordinal++ {
			switch {
			case action < 4 && !isStored[ordinal]:
				m.writeMessage(q, ordinal, &message{})
				isStored[ordinal] = true
			case action >= 10 && isStored[ordinal]:
				m.deleteRecord(q, ordinal, 0)
				isStored[ordinal] = false
			}
			if isStored[ordinal] {
				want = append(want, ordinal)
			}
		}
		if step%100 == 0 {
			q.gaps = nil // as after a restart
		}
		for _, at := range m.readStored(q, from, to, ordinals) {
			got = append(got, at.ordinal)
		}
		if !slices.Equal(got, want) {
			t.Fatalf("step %d: [%d, %d) has %v, want %v; the gaps are %v", step, from, to, got, want, q.gaps)
		}
	}
}

func TestGapAtTheLargestOrdinalsHidesNoMessage(t *testing.T) {
	s := newBusyShard(t)
	q := s.delay("q", 1, 0)
	s.storedAt(q, 1<<64-2) // as for a forged receipt handle
	if _, found := s.storedFrom(q, 0); !found {
		t.Errorf("the gaps %v hide the queue's message", q.gaps)
	}
}
