package spec

import (
	"testing"

	"sqsd/model"
	. "sqsd/model/internal/modeltest"
	"sqsd/wire"
)

func TestRepairMayLoseOnlyUnreadableCopies(t *testing.T) {
	p := &publication{}
	p.MessageID = "id"
	h := &deliveryOutbox{}
	for _, name := range []string{"before", "corrupt", "after", "last"} {
		h.copies = append(h.copies, &topicCopy{publication: p, queue: name, deadLetterQueue: name + "-dead"})
	}
	s := &Spec{deliveries: map[uint32]*deliveryOutbox{0: h}}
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

func TestRepairMayDuplicateOnlyReplayedPublishes(t *testing.T) {
	var log []model.Commit
	add := func(req wire.Request) {
		log = append(log, model.Commit{At: model.Position{Index: uint64(len(log) + 1)}, Request: req})
	}
	for _, topic := range []string{"corrupt", "intact"} {
		add(&wire.SubscribeRequest{TopicRef: wire.TopicRef{Name: topic}, Endpoint: ARN("q")})
	}
	for _, p := range [][2]string{{"corrupt", "old"}, {"intact", "earlier"}, {"corrupt", "replayed"}, {"intact", "later"}} {
		entry := wire.PublishEntry{NewMessage: wire.NewMessage{MessageBody: p[1]}}
		add(&wire.PublishRequest{TopicRef: wire.TopicRef{Name: p[0]}, Entries: []wire.PublishEntry{entry}})
	}
	add(Send("q", "sent").Req)
	r := &model.Repair{
		Affected: []model.AffectedQueue{{Name: wire.Topic("corrupt").Key()}}, Checkpoints: map[uint32]model.Checkpoint{0: {Index: 3}},
	}
	g := newCluster(DefaultConfig)
	g.Spec(0).ids["arrived"] = &message{}
	for name, c := range map[string]struct {
		id, queue, body string
		want            bool
	}{
		"replayed on the corrupt topic": {"new", "q", "replayed", true},
		"later in the outbox":           {"new", "q", "later", true},
		"earlier in the outbox":         {"new", "q", "earlier", false},
		"before the checkpoint":         {"new", "q", "old", false},
		"sent directly":                 {"new", "q", "sent", false},
		"not subscribed":                {"new", "other", "replayed", false},
		"not pending":                   {"arrived", "q", "replayed", false},
	} {
		t.Run(name, func(t *testing.T) {
			m := &model.BackupMessage{BackupState: model.BackupState{ID: c.id, Queue: c.queue, Body: c.body}}
			if got := g.mayBeRepublished(r, log, m); got != c.want {
				t.Errorf("mayBeRepublished = %v, want %v", got, c.want)
			}
		})
	}
}

func TestRepairMayRestoreInTheSourceOfARedriveToALostQueue(t *testing.T) {
	task := &wire.StartMessageMoveTaskRequest{Source: "source", Destination: "target"}
	log := []model.Commit{{At: model.Position{Index: 2, Proposer: 1}, Request: task}}
	unnamed, target := model.AffectedQueue{Ambiguous: true}, model.AffectedQueue{Name: "target", Ambiguous: true}
	for name, c := range map[string]struct {
		affected   []model.AffectedQueue
		checkpoint uint64
		want       bool
	}{
		"recreated target":          {[]model.AffectedQueue{unnamed, target}, 1, true},
		"task is not replayed":      {[]model.AffectedQueue{unnamed, target}, 2, false},
		"no name is lost":           {[]model.AffectedQueue{target}, 1, false},
		"intact target":             {[]model.AffectedQueue{unnamed}, 1, false},
		"target lost only messages": {[]model.AffectedQueue{unnamed, {Name: "target"}}, 1, false},
	} {
		t.Run(name, func(t *testing.T) {
			r := &model.Repair{Affected: c.affected, Checkpoints: map[uint32]model.Checkpoint{0: {Index: c.checkpoint}}}
			l := newCluster(DefaultConfig).repairLimits(r, log)
			if l.mayRestore["source"] != c.want || l.maySetAside["source"] {
				t.Errorf("limits = %+v, want mayRestore %v and no maySetAside for the source", l, c.want)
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
		if got := g.mayAwaitExpiry(r, log, &model.BackupMessage{BackupState: model.BackupState{ID: c.id, Queue: c.queue}}); got != c.want {
			t.Errorf("%s: mayAwaitExpiry = %v, want %v", name, got, c.want)
		}
	}
}
