package simdisk

import (
	"slices"
	"testing"
	"time"

	"sqsd/node/disk"
)

func messageKey(i int) []byte { return append(make([]byte, classOffset), 'm', byte(i)) }

// storeMessages returns a store with 100 durable messages, on a device with 500 IOPS at 5 ms.
func storeMessages(t *testing.T) (*Env, *Disk, *Store) {
	env, d := newDisk(t, 1, Env{Device: Device{5 * time.Millisecond, 500}})
	var b disk.Batch
	for i := range 100 {
		b.Set(messageKey(i), nil)
	}
	d.State.Tamper(&b)
	return env, d, d.State.Open(&owner{})
}

func TestOnlyUnusedMessagesAreCold(t *testing.T) {
	env, d, s := storeMessages(t)
	read := func() { _, _ = s.Get(messageKey(0)) }
	check := func(what string, do func(), want time.Duration) {
		if _, got := d.Meter(do); got != want {
			t.Errorf("%s waits %v, want %v", what, got, want)
		}
		env.Until(env.Now()+want, nil)
	}
	check("a read after a write", read, 0)
	env.Until(CacheTime, nil)
	check("the observer's read", func() { d.Observe(read) }, 0)
	check("a later read", read, env.Device.Latency)
	check("a second read", read, 0)
	d.Crash()
	check("a read after a restart", read, env.Device.Latency)
}

func TestBackgroundReadsShareTheDeviceByPriority(t *testing.T) {
	env, d, s := storeMessages(t)
	d.Crash()
	snapshot := s.Snapshot()
	var reads []func() error
	for i := range 100 {
		reads = append(reads, func() error { _, err := snapshot.Get(messageKey(i)); return err })
	}
	var order []disk.Priority
	s.Go(disk.Ordinary, reads[:50], func(bool, error) { order = append(order, disk.Ordinary) })
	s.Go(disk.Blocking, reads[50:], func(bool, error) { order = append(order, disk.Blocking) })
	env.Until(time.Second, func() bool { return len(order) == 2 })
	if !slices.IsSorted(order) || env.Now().Round(20*time.Millisecond) != 200*time.Millisecond {
		t.Errorf("the priorities %v completed after %v, want the blocking reads first, and 200ms", order, env.Now())
	}
}
