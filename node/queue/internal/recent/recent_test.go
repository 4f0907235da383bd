package recent

import (
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"

	"sqsd/node/codec"
	"sqsd/wire"
)

const call = 7

func attempt(number uint8, via uint32) wire.Attempt {
	return wire.Attempt{Call: call, Number: number, Via: via}
}

func (s *Sends) store(now wire.Time, a wire.Attempt, id byte) {
	s.AddID(ID{id})
	s.Add(now, a, Shape{})
}

// wantOriginal checks the ID of the message that an attempt has already stored. 0 means that the attempt must be a new send.
func wantOriginal(t *testing.T, s *Sends, a wire.Attempt, id byte) {
	t.Helper()
	got, ok := s.Find(a)
	if ok != (id != 0) || (ok && !slices.Equal(got.IDs, []ID{{id}})) {
		t.Errorf("%+v finds %v, %t; want message %d", a, got.IDs, ok, id)
	}
}

func TestEachAttemptNumberIsARetryOnce(t *testing.T) {
	var s Sends
	s.store(1, attempt(1, 100), 1)
	wantOriginal(t, &s, attempt(1, 101), 0)
	wantOriginal(t, &s, attempt(2, 102), 1)

	s.Acknowledge(attempt(2, 102))
	wantOriginal(t, &s, attempt(2, 102), 1)
	wantOriginal(t, &s, attempt(2, 103), 0)
	wantOriginal(t, &s, attempt(3, 104), 1)
}

func TestSendsThatShareACallAreOnlyReplayed(t *testing.T) {
	var s Sends
	s.store(1, attempt(1, 100), 1)
	s.store(2, attempt(1, 101), 2)
	wantOriginal(t, &s, attempt(1, 100), 1)
	wantOriginal(t, &s, attempt(1, 101), 2)
	wantOriginal(t, &s, attempt(2, 102), 0)
}

func TestSendOutlastsOneGeneration(t *testing.T) {
	var s Sends
	s.store(1, attempt(1, 100), 1)
	s.store(1+generationSpan, wire.Attempt{Call: call + 1, Number: 1}, 2)
	wantOriginal(t, &s, attempt(2, 101), 1)

	s.store(1+2*generationSpan, wire.Attempt{Call: call + 2, Number: 1}, 3)
	wantOriginal(t, &s, attempt(2, 101), 0)
}

// inOwnLayout is the part of a queue.SavedSends that follows its header.
type inOwnLayout struct{ Sends }

func (s *inOwnLayout) Code(c *codec.Coder) { s.CodeIn(c, s.Layout()) }

func TestEncodingsAreThoseOfTheGoldenFile(t *testing.T) {
	golden, err := os.ReadFile("../../testdata/golden")
	if err != nil {
		t.Fatal(err)
	}

	for _, maxDelay := range []int32{0, 3600} {
		latest := send{
			stored: request{300, 1}, latest: request{301, 2}, first: 1, limits: Limits{1024, maxDelay}, count: 1, isBatch: true, shared: true,
		}
		s := inOwnLayout{Sends{newer: generation{
			began: 1_700_000_000_123, calls: map[uint64]send{call: latest}, displaced: map[uint64][]send{call: {{count: 1, isPublish: true}}},
			ids: []ID{{1, 2, 6: 0x40, 8: 0x80, 15: 0xff}, {9}},
		}}}

		const applied = 41
		line := fmt.Sprintf("*queue.SavedSends: %02x%02x%x\n", byte(s.Layout()), applied, codec.Append(nil, &s))
		if !strings.Contains(string(golden), line) {
			t.Errorf("the golden file lacks %s", line)
		}
	}
}
