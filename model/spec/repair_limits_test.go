package spec

import (
	"slices"
	"strings"
	"testing"

	"sqsd/model"
	. "sqsd/model/internal/modeltest"
	"sqsd/wire"
)

func TestRepairMayLoseOnlyUnreadableCopies(t *testing.T) {
	p := &publication{}
	p.MessageID = "id"
	h := &copyOutbox{}
	for _, name := range []string{"before", "corrupt", "after", "last"} {
		h.copies = append(h.copies, &topicCopy{publication: p, queue: name, deadLetterQueue: name + "-dead"})
	}
	s := &Spec{copyOutboxes: map[uint32]*copyOutbox{0: h}}
	checkpoints := map[uint32]model.Checkpoint{0: {UnreadableCopies: []model.OutboxEntry{{Number: 1}}}}
	for name, c := range map[string]struct {
		affected, id, queue string
		want                bool
	}{
		"unreadable copy":             {"", "id", "corrupt", true},
		"bound for dead-letter queue": {"", "id", "corrupt-dead", true},
		"earlier intact copy":         {"", "id", "before", false},
		"later intact copy":           {"", "id", "after", false},
		"other message":               {"", "other", "corrupt", false},
		"unreported loss":             {"other", "id", "corrupt", false},
	} {
		t.Run(name, func(t *testing.T) {
			r := &model.Repair{Affected: []model.AffectedQueue{{Name: c.affected}}, Checkpoints: checkpoints}
			m := &message{id: c.id, queue: &queueState{}}
			m.queue.name = c.queue
			if got := s.hasLostRecipient(r, m); got != c.want {
				t.Errorf("hasLostRecipient = %v, want %v", got, c.want)
			}
		})
	}
}

func TestRepairLimitsReachOnlyConnectedQueues(t *testing.T) {
	var log []model.Commit
	for _, req := range []wire.Request{
		&wire.StartMessageMoveTaskRequest{Source: "a", Destination: "b"},
		&wire.StartMessageMoveTaskRequest{Source: "b", Destination: "c"},
		&wire.SubscribeRequest{TopicRef: wire.TopicRef{Name: "topic"}, Endpoint: ARN("subscriber")},
		&wire.SubscribeRequest{TopicRef: wire.TopicRef{Name: "other"}, Endpoint: ARN("neighbor")},
	} {
		log = append(log, model.Commit{At: model.Position{Proposer: 1}, Request: req})
	}
	far := &wire.SubscribeRequest{TopicRef: wire.TopicRef{Name: "far"}, Endpoint: ARN("distant")}
	log = append(log, model.Commit{At: model.Position{Shard: 1, Proposer: 1}, Request: far})

	for name, c := range map[string]struct {
		reported             model.AffectedQueue
		quarantined, restore string
	}{
		"unconnected queue": {model.AffectedQueue{Name: "alone"}, "", ""},
		"ambiguous queue":   {model.AffectedQueue{Name: "alone", Ambiguous: true}, "", "alone"},
		"source":            {model.AffectedQueue{Name: "a"}, "a b c", "a b c"},
		"target":            {model.AffectedQueue{Name: "c"}, "a b c", "a b c"},
		"unnamed loss":      {model.AffectedQueue{}, "a b c", "a b c"},
		"topic":             {model.AffectedQueue{Name: wire.Topic("other").Key()}, "", "subscriber neighbor"},
		"topic of shard 1":  {model.AffectedQueue{Name: wire.Topic("far").Key()}, "", "distant"},
		"subscriber":        {model.AffectedQueue{Name: "subscriber"}, "", ""},
	} {
		t.Run(name, func(t *testing.T) {
			l := newCluster(DefaultConfig).repairLimits(&model.Repair{Affected: []model.AffectedQueue{c.reported}}, log)
			for _, q := range []string{"a", "b", "c", "alone", "subscriber", "neighbor", "distant"} {
				quarantined, restore := slices.Contains(strings.Fields(c.quarantined), q), slices.Contains(strings.Fields(c.restore), q)
				if l.mayQuarantine[q] != quarantined || l.mayRestore[q] != restore {
					t.Errorf("%s may quarantine: %t, restore: %t; want %t, %t", q, l.mayQuarantine[q], l.mayRestore[q], quarantined, restore)
				}
			}
		})
	}
}

func TestOnlyAnExpiredMessageOfACorruptQueueMayAwaitExpiry(t *testing.T) {
	g, q := newCluster(DefaultConfig), &queueState{}
	q.name = "q"
	ids := g.Spec(0).ids
	ids["early"] = &message{queue: q, fate: expired, fateAt: 10}
	ids["expired"] = &message{queue: q, fate: expired, fateAt: 30}
	ids["deleted"] = &message{queue: q, fate: deleted, fateAt: 30}
	log := []model.Commit{{At: model.Position{Index: 2, Time: 20}}, {At: model.Position{Index: 4, Time: 40}}}
	for name, c := range map[string]struct {
		id, queue, affected string
		want                bool
	}{
		"expired":          {"expired", "q", "q", true},
		"deleted":          {"deleted", "q", "q", false},
		"expired earlier":  {"early", "q", "q", false},
		"intact queue":     {"expired", "q", "other", false},
		"in another queue": {"expired", "other", "other", false},
	} {
		r := &model.Repair{Affected: []model.AffectedQueue{{Name: c.affected}}, Checkpoints: map[uint32]model.Checkpoint{0: {Index: 2}}}
		if got := g.mayBeLeftOver(r, log, &model.BackupMessage{BackupState: model.BackupState{ID: c.id, Queue: c.queue}}); got != c.want {
			t.Errorf("%s: mayBeLeftOver = %v, want %v", name, got, c.want)
		}
	}
}
