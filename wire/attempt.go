package wire

import (
	"cmp"
	"crypto/sha256"
	"encoding/binary"
	"hash/crc32"
	"math"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"sync"
)

// Attempt identifies one HTTP request of a send, so that a retry can be recognized. It is zero if the client does not number its attempts.
type Attempt struct {
	// Call is a hash of the caller, the SDK's invocation ID and the content. Distinct sends can share it: forked clients and tests with
	// a fixed random source reuse invocation IDs.
	Call uint64
	// Number is the SDK's attempt number, starting at 1. See also [legacyRetry].
	Number uint8
	// Via identifies the HTTP request: a hash of the proxy's X-Request-Id, or else a random number. 0 means unknown.
	Via uint32
}

// legacyRetry is added to Number by a 0.2.0 node that retries a request after a leader loss. Such a node leaves Via 0 without a proxy.
const legacyRetry = 1 << 7

// Replays reports whether a and b are the same HTTP request, submitted again by a proxy or by the server.
func (a Attempt) Replays(b Attempt) bool {
	return a.Call == b.Call && a.Via != 0 && a.Via == b.Via && a.Number%legacyRetry == b.Number%legacyRetry
}

// Follows reports whether a can be a later attempt of the send that b belongs to. A first attempt follows nothing.
func (a Attempt) Follows(b Attempt) bool {
	isLegacyRetry := a.Via == 0 && b.Via == 0 && a.Number > b.Number && a.Number-b.Number == legacyRetry
	return a.Call == b.Call && (a.Number%legacyRetry > b.Number%legacyRetry || isLegacyRetry)
}

// proxyRequestID is the header in which a proxy identifies a request that it may replay.
const proxyRequestID = "X-Request-Id"

// attemptOf identifies a send request. payload is the hash of its body.
func attemptOf(r *http.Request, identity string, payload *[sha256.Size]byte) Attempt {
	id := r.Header.Get("Amz-Sdk-Invocation-Id")
	number, _ := sdkAttempts(r.Header)
	if id == "" || number < 1 {
		return Attempt{}
	}
	text := make([]byte, 0, 256)
	for _, part := range [...]string{identity, id, r.URL.Path, r.URL.RawQuery} { // the URL may name the queue
		text = append(append(text, part...), '\n')
	}
	call := sha256.Sum256(append(text, payload[:]...))
	return Attempt{
		Call: binary.BigEndian.Uint64(call[:]), Number: uint8(min(number, math.MaxInt8)),
		Via: cmp.Or(crc32.ChecksumIEEE([]byte(r.Header.Get(proxyRequestID))), randomVia()),
	}
}

// sdkAttempts parses a header such as "attempt=1; max=3". An absent field is 0, and both are 0 if the header is malformed.
func sdkAttempts(header http.Header) (number, limit int) {
	for part := range strings.SplitSeq(header.Get("Amz-Sdk-Request"), ";") {
		name, value, _ := strings.Cut(strings.TrimSpace(part), "=")
		switch name {
		case "attempt":
			n, err := strconv.Atoi(value)
			if err != nil || number != 0 {
				return 0, 0
			}
			number = n
		case "max":
			limit, _ = strconv.Atoi(value)
		}
	}
	return number, limit
}

// failedSends are the sends that a handler has answered with a server error and that an SDK is about to retry. The shard may never have
// seen such a request, and would then mistake its retry for the retry of another send with the same Call. The handler therefore submits
// the retry as a replay of the failed request, which is stored unless exactly that request was.
type failedSends struct {
	mu     sync.Mutex
	failed []failedSend // oldest first
}

type failedSend struct {
	submitted Attempt
	number    uint8 // as sent by the SDK
}

// maxFailedSends bounds failedSends. The retry of a forgotten send is submitted with its own attempt number.
const maxFailedSends = 1024

// add records that attempt number of a send, submitted as a, has failed.
func (f *failedSends) add(a Attempt, number uint8) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.failed = append(f.failed[max(0, len(f.failed)+1-maxFailedSends):], failedSend{a, number})
}

// take removes and returns the failed request that a retries. If there is none, it returns a.
func (f *failedSends) take(a Attempt) Attempt {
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
