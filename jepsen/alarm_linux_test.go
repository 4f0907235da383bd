package jepsen

import (
	"os"
	"path/filepath"
	"testing"
)

func TestSafetyAlarmIsReportedOnce(t *testing.T) {
	log := filepath.Join(t.TempDir(), "log")
	h := &Host{Node: &Node{ID: 1, Process: NewProcess("", nil, log)}}
	text := "level=INFO msg=\"rejecting node 2, whose disk was rolled back: it had acknowledged {1}, but restarted with {}\" shard=1\n"
	for _, c := range []struct {
		log  string
		want int
	}{{"level=INFO msg=ready\n" + text + text, 1}, {text[:50], 0}, {text[50:], 1}, {"", 0}} {
		file, err := os.OpenFile(log, os.O_APPEND|os.O_CREATE|os.O_WRONLY, 0o600)
		if err != nil {
			t.Fatal(err)
		}
		file.WriteString(c.log)
		file.Close()
		if got := h.SafetyAlarms(); len(got) != c.want {
			t.Errorf("after %q: %v, want %d", c.log, got, c.want)
		}
	}
}
