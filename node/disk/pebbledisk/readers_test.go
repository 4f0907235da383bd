package pebbledisk

import (
	"errors"
	"slices"
	"sync"
	"testing"

	"sqsd/node/disk"
)

func TestBatchReadsConcurrentlyAndReportsItsError(t *testing.T) {
	r := startReaders()
	defer r.close()
	var started sync.WaitGroup
	started.Add(readerCount)
	awaitOthers := func() error {
		started.Done()
		started.Wait()
		return nil
	}
	reads := append([]func() error{func() error { return disk.ErrCorrupt }}, slices.Repeat([]func() error{awaitOthers}, readerCount)...)
	done := make(chan error, 1)
	r.add(disk.Ordinary, reads, func(_ bool, err error) { done <- err })
	if err := <-done; !errors.Is(err, disk.ErrCorrupt) {
		t.Errorf("the batch ended with %v, want the error of its first read", err)
	}
}

func TestBlockingReadsStartFirst(t *testing.T) {
	r := &readers{}
	var order []int
	for i, priority := range []disk.Priority{disk.Ordinary, disk.Ordinary, disk.Blocking} {
		r.add(priority, []func() error{func() error { return nil }}, func(bool, error) {
			if order = append(order, i); len(order) == 3 {
				r.close()
			}
		})
	}
	r.run()
	if want := []int{2, 0, 1}; !slices.Equal(order, want) {
		t.Errorf("the batches ran in the order %v, want %v", order, want)
	}
}
