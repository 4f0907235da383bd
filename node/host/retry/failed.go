package retry

import (
	"slices"
	"sync"

	"sqsd/wire"
)

// failedSends tracks sends that failed with a server error and that an SDK is about to retry. The shard may never have seen the failed
// request, and could then mistake the retry for a duplicate of another send with the same Call. Backend therefore submits the retry as a
// replay of the failed request, which the shard deduplicates only against that exact request.
type failedSends struct {
	mu     sync.Mutex
	failed []failedSend // oldest first
}

type failedSend struct {
	submitted wire.Attempt
	number    uint8 // attempt number that the SDK sent
}

// maxFailedSends bounds failedSends. The retry of an evicted send is submitted with its own attempt number.
const maxFailedSends = 1024

// add records a failed send. a is the Attempt submitted to the shard, and number is the SDK's attempt number.
func (f *failedSends) add(a wire.Attempt, number uint8) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.failed = append(f.failed[max(0, len(f.failed)+1-maxFailedSends):], failedSend{a, number})
}

// take removes and returns the failed request that a retries. If there is none, it returns a.
func (f *failedSends) take(a wire.Attempt) wire.Attempt {
	if a.Number == 1 {
		return a
	}

	f.mu.Lock()
	defer f.mu.Unlock()
	for i, s := range slices.Backward(f.failed) {
		if s.submitted.Call == a.Call && s.number+1 == a.Number {
			f.failed = slices.Delete(f.failed, i, i+1)
			return s.submitted
		}
	}
	return a
}
