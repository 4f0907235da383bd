package console

import (
	"strings"
	"testing"
)

func TestOverviewCountsQueuesLeftToMove(t *testing.T) {
	for toMove, want := range map[int]string{0: "", 1: "1 queue left to move", 12: "12 queues left to move"} {
		var b strings.Builder
		if err := New(Config{}).templates["queues"].Execute(&b, view{Template: "queues", Data: &queueList{ToMove: toMove}}); err != nil {
			t.Fatal(err)
		}
		if got := b.String(); !strings.Contains(got, want) || (want == "" && strings.Contains(got, "left to move")) {
			t.Errorf("%d queues: want %q in %s", toMove, want, got)
		}
	}
}
