package httpapi

import (
	"net/http"
	"strings"
	"testing"

	"sqsd/wire"
)

// memoryRecorder records the memory that a response reports, and the capacity of the buffer from which it is written.
type memoryRecorder struct {
	unlimited
	discard
	reported, buffer int
}

func (m *memoryRecorder) Respond(bytes int) { m.reported = bytes }

func (m *memoryRecorder) Write(p []byte) (int, error) {
	m.buffer = max(m.buffer, cap(p))
	return len(p), nil
}

func recordMemory(t *testing.T, protocol codec, body string) *memoryRecorder {
	m := &memoryRecorder{discard: discard{http.Header{}}}
	resp := &wire.ReceiveMessageResponse{Messages: []wire.Message{{Body: body}}}
	if err := (responder{m, m, protocol, "id"}).writeResult("ReceiveMessage", resp); err != nil {
		t.Fatal(err)
	}
	return m
}

func TestResponseReportsItsWholeBuffer(t *testing.T) {
	for _, protocol := range allCodecs {
		for _, size := range []int{1, 3000, 6000, minStreamed - 1, minStreamed} {
			for _, char := range []string{"x", `"`} {
				if m := recordMemory(t, protocol, strings.Repeat(char, size)); m.reported < m.buffer+size {
					t.Errorf("%T, %d times %s: reported %d bytes with a buffer of %d", protocol, size, char, m.reported, m.buffer)
				}
			}
		}
	}
}

func TestSmallResponseDoesNotReuseALargeBuffer(t *testing.T) {
	for _, protocol := range allCodecs {
		recordMemory(t, protocol, strings.Repeat(`"`, 2000))
		if m := recordMemory(t, protocol, strings.Repeat("x", 1024)); m.reported > smallBody {
			t.Errorf("%T: reported %d bytes, want at most %d", protocol, m.reported, smallBody)
		}
	}
}
