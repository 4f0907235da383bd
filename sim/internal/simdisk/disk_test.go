package simdisk

import (
	"errors"
	"fmt"
	"testing"
	"time"

	"sqsd/node/disk"
	"sqsd/node/disk/disktest"
	"sqsd/sim/internal/engine"
)

type owner struct{ crashed bool }

func (o *owner) Crashed() bool                      { return o.crashed }
func (o *owner) Restarted() bool                    { return false }
func (*owner) DiskFailed()                          {}
func (*owner) CallFailed(error)                     {}
func (*owner) Complete(done func(error), err error) { done(err) }

func newDisk(t *testing.T, seed uint64, env Env) (*Env, *Disk) {
	env.Engine = engine.New(nil)
	env.JitterSeed = seed
	d := New(&env, 1, time.Millisecond)
	t.Cleanup(d.Close)
	return &env, d
}

func TestStoreContract(t *testing.T) {
	for _, onPebble := range []bool{false, true} {
		for _, late := range []bool{false, true} {
			t.Run(fmt.Sprintf("pebble=%v/late=%v", onPebble, late), func(t *testing.T) {
				disktest.Run(t, func(t *testing.T) disktest.Opened {
					env, d := newDisk(t, 5, Env{Late: late, Pebble: onPebble, Misused: func(err error) { t.Error(err) }})
					return disktest.Opened{
						Store:     d.State.Open(&owner{}),
						RunEvents: func() { env.Until(env.Now()+time.Minute, nil) },
					}
				})
			})
		}
	}
}

// key is a key that sorts like its number.
func key(i int) []byte { return fmt.Appendf(nil, "%06d", i) }

func TestCrashKeepsSyncedPrefix(t *testing.T) {
	kept := map[int]bool{}
	for seed := range uint64(200) {
		env, d := newDisk(t, seed, Env{Late: seed%2 == 0})
		s := d.State.Open(&owner{})
		synced := 0
		const writes = 40
		for i := 1; i <= writes; i++ {
			var b disk.Batch
			b.Set(key(i), nil)
			if i%7 == 0 {
				s.Sync(&b, func(err error) {
					if err != nil {
						t.Error(err)
					}
					synced = i
				})
			} else if err := s.Apply(&b); err != nil {
				t.Fatal(err)
			}
			env.Until(env.Now()+100*time.Microsecond, nil)
		}
		d.Crash()
		s = d.State.Open(&owner{})
		n := 0
		_ = s.Scan(key(0), key(writes+1), func(k, _ []byte) bool {
			n++
			if string(k) != string(key(n)) {
				t.Fatalf("seed %d: key %s is there without those before it", seed, k)
			}
			return true
		})
		if n < synced {
			t.Fatalf("seed %d: %d writes are left, %d were synced", seed, n, synced)
		}
		kept[n-synced] = true
	}
	if len(kept) < 5 {
		t.Errorf("crashes keep %v writes behind the last sync: too little variety", kept)
	}
}

func TestSingleDeleteMisuse(t *testing.T) {
	var misuse error
	_, d := newDisk(t, 1, Env{Misused: func(err error) { misuse = err }})
	s := d.State.Open(&owner{})
	write := func(f func(b *disk.Batch)) func() {
		return func() {
			var b disk.Batch
			f(&b)
			_ = s.Apply(&b)
		}
	}
	set := write(func(b *disk.Batch) { b.Set([]byte("k"), nil) })
	remove := write(func(b *disk.Batch) { b.SingleDelete([]byte("k")) })
	for range 2 {
		set()
		if remove(); misuse != nil {
			t.Fatalf("removing a key that was set once: %v", misuse)
		}
	}
	set()
	set()
	if remove(); misuse == nil {
		t.Error("removing a key that was set twice is not noticed")
	}
}

func TestStoreUseAfterCrash(t *testing.T) {
	_, d := newDisk(t, 1, Env{})
	s := d.State.Open(&owner{crashed: true})
	if engine.Catch(func() { _ = s.Apply(new(disk.Batch)) }) == nil {
		t.Error("a write after a crash is not noticed")
	}
}

func TestFailedDiskRejectsWrites(t *testing.T) {
	env, d := newDisk(t, 1, Env{})
	s := d.State.Open(&owner{})
	var results []error
	sync := func() { s.Sync(new(disk.Batch), func(err error) { results = append(results, err) }) }
	sync()
	d.Fail(disk.ErrNoSpace, 0)
	sync()
	env.Until(time.Second, nil)
	for _, err := range results {
		if !errors.Is(err, disk.ErrNoSpace) {
			t.Errorf("sync returns %v, want no space", err)
		}
	}
	if len(results) != 2 {
		t.Errorf("%d of 2 syncs completed", len(results))
	}
	if err := s.Apply(new(disk.Batch)); !errors.Is(err, disk.ErrNoSpace) {
		t.Errorf("write returns %v, want no space", err)
	}
}
