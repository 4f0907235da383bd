package console

import (
	"strings"
	"testing"
)

func TestTheFirstPageSaysHowManyQueuesGoToNewShards(t *testing.T) {
	for toMove, want := range map[int]string{0: "", 1: "1 queue on the way", 12: "12 queues on the way"} {
		var b strings.Builder
		if err := templates["queues"].Execute(&b, view{Template: "queues", Data: &queueList{ToMove: toMove}}); err != nil {
			t.Fatal(err)
		}
		if got := b.String(); !strings.Contains(got, want) || want == "" && strings.Contains(got, "on the way") {
			t.Errorf("%d queues: want %q in %s", toMove, want, got)
		}
	}
}
