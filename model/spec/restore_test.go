package spec

import (
	"fmt"
	"slices"
	"testing"

	"sqsd/model"
	. "sqsd/model/internal/modeltest"
	"sqsd/wire"
)

func TestStepExpiresASortedImportAfterTheMessagesThatAreOutOfOrder(t *testing.T) {
	for format, want := range map[byte][]string{formatSortedImports - 1: {"20", "30"}, formatSortedImports: {"10", "30"}} {
		s := New(DefaultConfig)
		s.SetFormat(format)
		q := &queueState{name: "q", attributes: wire.DefaultAttributes(false), lastTurn: map[turnGroup]int{}}
		s.queues, s.now = []*queueState{q}, 100
		for _, sent := range []wire.Time{10, 30, 20} {
			s.restore(&model.BackupMessage{BackupState: model.BackupState{Queue: "q", ID: fmt.Sprint(sent), Sent: sent}})
		}
		s.now += q.seconds(wire.AttrMessageRetentionPeriod)
		s.expire(q, 1)
		var left []string
		for _, m := range q.messages {
			left = append(left, m.id)
		}
		if slices.Sort(left); !slices.Equal(left, want) {
			t.Errorf("format %d: messages %v remain, want %v", format, left, want)
		}
	}
}
