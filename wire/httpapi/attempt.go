package httpapi

import (
	"cmp"
	"crypto/sha256"
	"encoding/binary"
	"hash/crc32"
	"math"
	"net/http"
	"strconv"
	"strings"

	"sqsd/wire"
)

// proxyRequestID is the header in which a proxy identifies a request that it may replay.
const proxyRequestID = "X-Request-Id"

// The PHP and Android SDKs start these header names with "Aws". They and early Java SDKs count retries from 0, as in "1/250".
var (
	invocationIDHeaders = [...]string{"Amz-Sdk-Invocation-Id", "Aws-Sdk-Invocation-Id"}
	retryCountHeaders   = [...]string{"Amz-Sdk-Retry", "Aws-Sdk-Retry"}
)

// readAttempt copies the retry information in r's headers into req's Caller. payload is the hash of the body.
func readAttempt(req wire.Request, r *http.Request, payload *[sha256.Size]byte) {
	by := req.By()
	number, limit := sdkAttempts(r.Header)
	by.Retries = number < limit
	by.LastAttempt = limit > 0 && number == limit
	by.Proxied = Field(r.Header, proxyRequestID) != ""
	if wire.IsSend(req) {
		by.Attempt = attemptOf(r, by, number, payload)
	}
}

// attemptOf identifies one attempt of a send. number is the attempt number from the Amz-Sdk-Request header, or 0 if there is none.
func attemptOf(r *http.Request, by *wire.Caller, number int, payload *[sha256.Size]byte) wire.Attempt {
	if number < 1 {
		count, _, _ := strings.Cut(firstHeader(r.Header, retryCountHeaders), "/")
		if wire.IsDigits(count) {
			retries, _ := strconv.ParseUint(count, 10, 8) // saturates
			number = int(retries) + 1
		} else if by.Proxied {
			number = 1 // a proxy may replay any send with an invocation ID, and a first attempt matches only its own replays
		}
	}

	id := firstHeader(r.Header, invocationIDHeaders)
	if id == "" || number < 1 {
		return wire.Attempt{}
	}

	text := make([]byte, 0, 256)
	for _, part := range [...]string{by.Identity, id, r.URL.Path, r.URL.RawQuery} { // the URL may name the queue
		text = append(append(text, part...), '\n')
	}
	call := sha256.Sum256(append(text, payload[:]...))
	return wire.Attempt{
		Call: binary.BigEndian.Uint64(call[:]), Number: uint8(min(number, math.MaxInt8)),
		Via: cmp.Or(crc32.ChecksumIEEE([]byte(Field(r.Header, proxyRequestID))), randomVia()),
	}
}

func firstHeader(header http.Header, names [2]string) string {
	return cmp.Or(Field(header, names[0]), Field(header, names[1]))
}

// sdkAttempts parses a header such as "attempt=1; max=3". An absent field is 0, and both are 0 if the header is malformed.
func sdkAttempts(header http.Header) (number, limit int) {
	for part := range strings.SplitSeq(Field(header, "Amz-Sdk-Request"), ";") {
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
