package wire

// Attempt identifies one HTTP request of a send, so that a retry can be recognized. It is zero if no retry can be recognized.
type Attempt struct {
	// Call is a hash of the caller, the SDK's invocation ID and the content. Distinct sends can share it: forked clients and tests with
	// a fixed random source reuse invocation IDs.
	Call uint64
	// Number is the SDK's attempt number, starting at 1. See also [legacyRetry].
	Number uint8
	// Via identifies the HTTP request: a hash of the proxy's X-Request-Id, or else a random number. 0 means unknown.
	Via uint32
}

// legacyRetry occurs only in stored log entries: release 0.2.0 added it to Number when it retried a request after a leader loss, and left
// Via 0 without a proxy.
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
