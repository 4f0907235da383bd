package pebbledisk

import (
	"encoding/binary"
	"math/rand/v2"
	"testing"

	"github.com/cockroachdb/pebble/v2"

	"sqsd/node/disk"
)

// benchKeys is the number of records that BenchmarkOperation preloads. Most end up in sstables, and the newest in the memtable.
const benchKeys = 300_000

func benchKey(i int) []byte { return binary.BigEndian.AppendUint64([]byte("bench"), uint64(i)) }

// BenchmarkOperation measures the state store operations that the state machine uses. The simulator's cost model is based on its results.
func BenchmarkOperation(b *testing.B) {
	db, err := Open(Options{Dir: b.TempDir(), Cache: pebble.NewCache(256 << 20)}, State)
	if err != nil {
		b.Fatal(err)
	}
	defer db.Close()
	value := make([]byte, 200)
	apply := func(n int, add func(batch *disk.Batch, i int)) {
		const batchSize = 100
		for from := 0; from < n; from += batchSize {
			var batch disk.Batch
			for i := from; i < min(n, from+batchSize); i++ {
				add(&batch, i)
			}
			if err := db.Apply(&batch); err != nil {
				b.Fatal(err)
			}
		}
	}
	apply(benchKeys, func(batch *disk.Batch, i int) { batch.Set(benchKey(i), value) })

	all := func(_, _ []byte) bool { return true }
	if err := db.Scan(benchKey(0), benchKey(benchKeys), all); err != nil { // warm the block cache
		b.Fatal(err)
	}

	b.Run("get", func(b *testing.B) {
		for range b.N {
			if _, err := db.Get(benchKey(rand.IntN(benchKeys))); err != nil {
				b.Fatal(err)
			}
		}
	})
	scan := func(records int) func(b *testing.B) {
		return func(b *testing.B) {
			for range b.N {
				from, left := rand.IntN(benchKeys-records), records
				err := db.Scan(benchKey(from), benchKey(benchKeys), func(_, _ []byte) bool {
					left--
					return left > 0
				})
				if err != nil || left > 0 {
					b.Fatal(err, left)
				}
			}
		}
	}
	b.Run("scan 1", scan(1))
	b.Run("scan 1001", scan(1001))
	b.Run("set", func(b *testing.B) {
		apply(b.N, func(batch *disk.Batch, i int) { batch.Set(benchKey(benchKeys+i), value) })
	})
	b.Run("delete", func(b *testing.B) {
		apply(b.N, func(batch *disk.Batch, i int) { batch.SingleDelete(benchKey(benchKeys + i)) })
	})
	b.Run("delete range", func(b *testing.B) {
		apply(b.N, func(batch *disk.Batch, i int) {
			batch.DeleteRange(benchKey(2*benchKeys+10*i), benchKey(2*benchKeys+10*i+9))
		})
	})
}
