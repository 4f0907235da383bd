package cache

import (
	"slices"
	"testing"
	"time"
)

const limit = 1000

// misses uses a key, and returns 1 if it had to be added.
func misses(m *Map[int, int], key int) int {
	if value, found := m.Get(key); found && value == key {
		return 0
	}
	m.Put(key, key, 1)
	m.Trim(limit, nil)
	return 1
}

func TestCycleOverSlightlyTooManyKeysMostlyHits(t *testing.T) {
	const keys, uses = limit * 105 / 100, 50 * limit
	var m Map[int, int]
	n := 0
	for i := range uses {
		n += misses(&m, i%keys)
	}
	if n > uses/5 || m.Len() != limit {
		t.Errorf("%d of %d uses missed, and %d entries remain", n, uses, m.Len())
	}
}

func TestFrequentKeysOutliveAStreamOfOthers(t *testing.T) {
	const frequent = 10
	var m Map[int, int]
	n := 0
	for i := range 50 * limit {
		n += misses(&m, i%frequent)
		misses(&m, frequent+i)
	}
	if n > 3*frequent {
		t.Errorf("%d frequent keys missed %d times", frequent, n)
	}
}

func TestSameCallsEvictTheSameEntries(t *testing.T) {
	var evicted [2][]int
	for run := range evicted {
		var m Map[int, int]
		for i := range 100 {
			m.Put(i, i, 3)
			m.Trim(30, func(value int) { evicted[run] = append(evicted[run], value) })
		}
	}
	if len(evicted[0]) != 90 || !slices.Equal(evicted[0], evicted[1]) {
		t.Errorf("evicted %v, want the same 90 entries twice", evicted)
	}
}

func TestOversizedEntryStaysAlone(t *testing.T) {
	var m Map[string, int]
	m.Put("large", 1, 1)
	m.Put("small", 2, 1)
	m.Put("large", 3, 2*limit)
	m.Trim(limit, nil)
	if value, _ := m.Get("large"); value != 3 || m.Size() != 2*limit {
		t.Errorf("the value is %d, and the total size %d", value, m.Size())
	}
}

func TestSweepKeepsOnlyUsedEntries(t *testing.T) {
	var m Map[int, int]
	for key := range 5 {
		misses(&m, key)
	}
	var start time.Time
	m.Sweep(start)
	m.Sweep(start.Add(SweepInterval - 1))
	m.Get(1)
	m.Peek(2)
	if m.Sweep(start.Add(SweepInterval)); m.Len() != 1 || misses(&m, 1) > 0 {
		t.Errorf("%v remain, want only key 1", m.entries)
	}
}
