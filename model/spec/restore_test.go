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
	s := New(DefaultConfig)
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
	slices.Sort(left)
	if want := []string{"10", "30"}; !slices.Equal(left, want) {
		t.Errorf("messages %v remain, want %v", left, want)
	}
}
