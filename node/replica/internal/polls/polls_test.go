package polls

import (
	"slices"
	"testing"
	"time"
)

// waitAll adds a poll to queue 1 for each deadline. The receives are numbered from 0.
func waitAll(table *Table[int], ends ...time.Duration) (all []*Poll[int]) {
	for i, end := range ends {
		p := &Poll[int]{Queue: 1, End: end}
		table.Arrive(p, i)
		table.Add(p)
		all = append(all, p)
	}
	return all
}

func TestPollThatWaitsAgainRegainsItsPosition(t *testing.T) {
	var table Table[int]
	all := waitAll(&table, 3, 2, 1)
	table.Remove(all[1])
	table.Arrive(all[1], 1)
	table.Add(all[1])
	if !slices.Equal(table.Waiting(1), all) {
		t.Errorf("got %v, want %v", table.Waiting(1), all)
	}
}

func TestPollsEndByDeadlineAndThenByArrival(t *testing.T) {
	var table Table[int]
	waitAll(&table, 5, 2, 9, 2, 1)
	var got []int
	for p := table.NextToEnd(); p != nil; p = table.NextToEnd() {
		table.Remove(p)
		got = append(got, p.Receive)
	}
	if want := []int{4, 1, 3, 0, 2}; !slices.Equal(got, want) || table.HasConsumers(1) {
		t.Errorf("got %v, want %v; the wait list remains: %t", got, want, table.HasConsumers(1))
	}
}

func TestReservationOfAnEarlierTermReleasesNothing(t *testing.T) {
	var table Table[int]
	old := table.Reserve(1, 3)
	table.TakeAll()
	current := table.Reserve(1, 2)
	waitAll(&table, 1)
	if table.Unreserve(old); table.Reserved(1) != 2 || table.AwaitsRecheck(1) {
		t.Errorf("%d messages are reserved, want 2 and no recheck", table.Reserved(1))
	}
	if table.Unreserve(current); table.Reserved(1) != 0 || !table.AwaitsRecheck(1) {
		t.Errorf("%d messages are reserved, want 0 and a recheck", table.Reserved(1))
	}
}
