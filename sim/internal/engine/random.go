package engine

import (
	"crypto/rand"
	"encoding/binary"
	"io"
	mathrand "math/rand/v2"
	"time"

	"github.com/cespare/xxhash/v2"
)

// Random is a stream of random numbers. Each purpose has its own, so that a change in one part does not shift the others.
type Random struct {
	*mathrand.Rand
}

// NewRandom derives the stream of a purpose from the seed. The names of purposes never change, or every seed would produce a different
// run.
func NewRandom(seed uint64, purpose string) Random {
	return Random{mathrand.New(mathrand.NewPCG(seed, xxhash.Sum64String(purpose)))}
}

// NewNumberedRandom derives one of many streams of a purpose.
func NewNumberedRandom(seed uint64, purpose string, number int) Random {
	return Random{mathrand.New(mathrand.NewPCG(seed, Vary(xxhash.Sum64String(purpose), uint64(number))))}
}

// Vary derives the nth variation of a seed; variation 0 is the seed itself. The golden ratio spreads the variations evenly.
func Vary(seed, n uint64) uint64 { return seed + n*0x9e3779b97f4a7c15 }

// Chance returns true with a probability of percent in 100.
func (r Random) Chance(percent int) bool { return r.IntN(100) < percent }

// PerMille returns true with a probability of n in 1,000.
func (r Random) PerMille(n int) bool { return n > 0 && r.IntN(1000) < n }

// Between draws from [lo, hi].
func (r Random) Between(lo, hi int) int { return lo + r.IntN(hi-lo+1) }

// Duration draws from [lo, hi].
func (r Random) Duration(lo, hi time.Duration) time.Duration {
	return lo + time.Duration(r.Int64N(int64(hi-lo)+1))
}

// Spread draws from an exponential distribution: half of the draws are below 0.7 of the mean, one in a hundred above 4.6 times.
func (r Random) Spread(mean time.Duration) time.Duration {
	// A table avoids floating point, which may differ between machines.
	q := exponential[r.IntN(len(exponential))]
	return time.Duration(int64(mean)*q/100) + time.Duration(r.Int64N(int64(mean)/8+1))
}

// exponential holds quantiles of the exponential distribution of mean 1, in hundredths.
var exponential = [...]int64{2, 5, 10, 16, 22, 29, 36, 43, 51, 60, 69, 80, 92, 105, 120, 139, 161, 190, 230, 300, 460}

// OneOf draws one of the values.
func OneOf[T any](r Random, values ...T) T { return values[r.IntN(len(values))] }

// Pick draws an index with the given weights. It returns -1 if all weights are 0.
func (r Random) Pick(weights []int) int {
	total := 0
	for _, w := range weights {
		total += w
	}
	if total == 0 {
		return -1
	}

	n := r.IntN(total)
	for i, w := range weights {
		n -= w
		if n < 0 {
			return i
		}
	}
	panic("unreachable: weights changed while drawing")
}

// NewByteStream derives a source of bytes from the seed, to replace crypto/rand.Reader.
func NewByteStream(seed uint64, purpose string) io.Reader {
	var key [32]byte
	binary.LittleEndian.PutUint64(key[:], seed)
	binary.LittleEndian.PutUint64(key[8:], xxhash.Sum64String(purpose))
	return mathrand.NewChaCha8(key)
}

// SeedRaft makes raft's election jitter a function of the seed and returns a function that undoes this.
func SeedRaft(seed uint64) (restore func()) {
	before := rand.Reader
	rand.Reader = &raftReader{NewByteStream(seed, "raft")}
	return func() { rand.Reader = before }
}

type raftReader struct{ io.Reader }

// SwitchRaft makes raft draw from the stream of the replica that runs next, if [SeedRaft] is in effect.
func SwitchRaft(stream io.Reader) {
	if r, ok := rand.Reader.(*raftReader); ok {
		r.Reader = stream
	}
}
