package wire

import (
	"cmp"
	"crypto/sha256"
	"encoding/binary"
	"hash/crc32"
	"math"
	"net/http"
	"strconv"
	"strings"
)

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

// The PHP and Android SDKs start these header names with "Aws". They and early Java SDKs count retries from 0, as in "1/250".
var (
	invocationIDHeaders = [...]string{"Amz-Sdk-Invocation-Id", "Aws-Sdk-Invocation-Id"}
	retryCountHeaders   = [...]string{"Amz-Sdk-Retry", "Aws-Sdk-Retry"}
)

// readAttempt fills in what the headers of r say about retries of req. payload is the hash of the body.
func readAttempt(req Request, r *http.Request, payload *[sha256.Size]byte) {
	by := req.By()
	number, limit := sdkAttempts(r.Header)
	by.Retries, by.LastAttempt, by.Proxied = number < limit, limit > 0 && number == limit, r.Header.Get(proxyRequestID) != ""
	switch req.(type) {
	case *SendMessageRequest, *SendMessageBatchRequest, *PublishRequest:
		by.Attempt = attemptOf(r, by, number, payload)
	}
}

// attemptOf identifies a send request. number is that of the header Amz-Sdk-Request, or 0.
func attemptOf(r *http.Request, by *Caller, number int, payload *[sha256.Size]byte) Attempt {
	if number < 1 {
		count, _, _ := strings.Cut(firstHeader(r.Header, retryCountHeaders), "/")
		if isDigits(count) {
			retries, _ := strconv.ParseUint(count, 10, 8) // saturates
			number = int(retries) + 1
		} else if by.Proxied {
			number = 1 // a proxy may replay any send with an invocation ID, and a first attempt matches only its own replays
		}
	}
	id := firstHeader(r.Header, invocationIDHeaders)
	if id == "" || number < 1 {
		return Attempt{}
	}
	text := make([]byte, 0, 256)
	for _, part := range [...]string{by.Identity, id, r.URL.Path, r.URL.RawQuery} { // the URL may name the queue
		text = append(append(text, part...), '\n')
	}
	call := sha256.Sum256(append(text, payload[:]...))
	return Attempt{
		Call: binary.BigEndian.Uint64(call[:]), Number: uint8(min(number, math.MaxInt8)),
		Via: cmp.Or(crc32.ChecksumIEEE([]byte(r.Header.Get(proxyRequestID))), randomVia()),
	}
}

func firstHeader(header http.Header, names [2]string) string {
	return cmp.Or(header.Get(names[0]), header.Get(names[1]))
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
