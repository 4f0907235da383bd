package wire

import (
	"strings"
	"testing"
)

func TestMaxDelayIsFromFifteenMinutesToAYear(t *testing.T) {
	for text, want := range map[string]string{"": "", " Off ": "", "900": "15m", "30 days": "30d", "2w": "14d", "1y": "365d"} {
		if got, err := CanonicalSetting(MaxDelayTag, text); got != want || err != nil {
			t.Errorf("%q is read as %q, %v; want %q", text, got, err, want)
		}
	}
	for _, text := range []string{"0", "30", "899", "366d", "1h0.5s", "1 month", "-1d", "true"} {
		if got, err := CanonicalSetting(MaxDelayTag, text); got != "" || err == nil {
			t.Errorf("%q is read as %q, %v", text, got, err)
		}
	}
}

func TestLongDelayWithoutTheTagGetsTheErrorOfSQS(t *testing.T) {
	m := &NewMessage{MessageBody: "m", MessageGroupID: "g", DelaySeconds: Int(901)}
	standard, fifo := CheckDelay(m, 0), m.check(true)
	hint, isSame := strings.CutPrefix(standard.Text, fifo.Text)
	if standard.Code != InvalidParameterValue || !isSame || !strings.Contains(hint, MaxDelayTag) {
		t.Errorf("a standard queue responds %v, and a FIFO queue %v", standard, fifo)
	}
}
