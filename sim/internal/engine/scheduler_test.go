package engine

import (
	"slices"
	"testing"
	"time"
)

func TestSchedulerOrder(t *testing.T) {
	r := NewRandom(1, "test")
	var s Scheduler
	type key struct {
		at  time.Duration
		seq int
	}
	var want, got []key
	for i := range 1000 {
		k := key{time.Duration(r.IntN(50)), i}
		want = append(want, k)
		s.After(k.at, func() {
			if s.now != k.at {
				t.Errorf("event of %v happens at %v", k.at, s.now)
			}
			got = append(got, k)
		})
	}
	slices.SortFunc(want, func(a, b key) int {
		if a.at != b.at {
			return int(a.at - b.at)
		}
		return a.seq - b.seq
	})
	s.Until(time.Minute, nil)
	if !slices.Equal(got, want) {
		t.Fatalf("got %v\nwant %v", got, want)
	}
}

func TestSchedulerRanks(t *testing.T) {
	var s Scheduler
	var got []string
	add := func(name string) func() { return func() { got = append(got, name) } }
	s.After(time.Second, func() {
		add("a")()
		s.First(time.Second, 5, add("now"))
	})
	s.After(time.Second, add("b"))
	s.First(time.Second, 2, add("rank 2"))
	s.First(time.Second, 1, add("rank 1"))
	s.First(2*time.Second, 0, add("later"))
	s.Until(time.Minute, nil)
	if want := []string{"rank 1", "rank 2", "a", "now", "b", "later"}; !slices.Equal(got, want) {
		t.Errorf("events happen as %v, want %v", got, want)
	}
}

func TestUntilDeadline(t *testing.T) {
	var s Scheduler
	happened := 0
	for i := range 10 {
		s.After(time.Duration(i)*time.Second, func() { happened++ })
	}
	if s.Until(4500*time.Millisecond, func() bool { return happened == 100 }) {
		t.Fatal("Until returned true for a false condition")
	}
	if happened != 5 || s.now != 4500*time.Millisecond {
		t.Fatalf("%d events by %v, want 5 by 4.5s", happened, s.now)
	}
	if !s.Until(time.Minute, func() bool { return happened == 7 }) || s.now != 6*time.Second {
		t.Fatalf("stopped at %v after %d events, want 6s after 7", s.now, happened)
	}
}
