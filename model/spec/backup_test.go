package spec

import (
	"testing"

	"sqsd/model"
	. "sqsd/model/internal/modeltest"
)

// backupOf returns a history and a correct backup of its final state.
func backupOf(t *testing.T) (h *model.History, right model.Backup) {
	t.Helper()
	h = sequence(Create("q").Req, Send("q", "a").Req, ReceiveMax("q", 1).Req)
	last := h.Commits[len(h.Commits)-1].At
	specs := newCluster(DefaultConfig)
	for i := range h.Commits {
		if v := specs.Spec(0).commit(&h.Commits[i]); v != nil {
			t.Fatal(v)
		}
	}
	s := specs.Spec(0)
	right = model.Backup{Name: "backup 1", Barrier: []model.Position{{Index: last.Index, Read: true, Time: last.Time}}}
	for _, q := range s.queues {
		right.Queues = append(right.Queues, model.BackupQueue{Name: q.name, Attributes: q.attributes, Tags: q.tags})
		for _, m := range q.messages {
			right.Messages = append(right.Messages, s.inBackup(m, q.name))
		}
	}
	return h, right
}

func TestBackupMustMatchQueueContents(t *testing.T) {
	for name, c := range map[string]struct {
		change func(*model.Backup)
		want   model.Guarantee
	}{
		"correct":               {func(*model.Backup) {}, ""},
		"message is missing":    {func(a *model.Backup) { a.Messages = nil }, model.AtomicMoves},
		"duplicate message":     {func(a *model.Backup) { a.Messages = append(a.Messages, a.Messages...) }, model.AtomicMoves},
		"receive count is lost": {func(a *model.Backup) { a.Messages[0].Receives = 0 }, model.AtomicMoves},
		"queue is missing":      {func(a *model.Backup) { a.Queues = nil }, model.AtomicMoves},
	} {
		t.Run(name, func(t *testing.T) {
			h, a := backupOf(t)
			c.change(&a)
			h.Backups = []model.Backup{a}
			WantViolation(t, Replay(h), c.want)
		})
	}
}

func TestRepairMayLoseOnlyUnreadableMessages(t *testing.T) {
	twiceWithAmbiguous := func(queue string) func(*model.Repair) {
		return func(r *model.Repair) {
			r.Messages, r.Affected = append(r.Messages, r.Messages[0]), []model.AffectedQueue{{Name: queue, Ambiguous: true}}
		}
	}
	for name, c := range map[string]struct {
		change func(*model.Repair)
		want   model.Guarantee
	}{
		"correct":                             {func(*model.Repair) {}, ""},
		"message is lost":                     {func(r *model.Repair) { r.Messages = nil }, model.Durable},
		"unreadable message is lost":          {func(r *model.Repair) { r.Messages, r.Unreadable = nil, []string{"a"} }, ""},
		"duplicate message":                   {func(r *model.Repair) { r.Messages = append(r.Messages, r.Messages[0]) }, model.FinalDelete},
		"duplicate in an ambiguous queue":     {twiceWithAmbiguous("q"), ""},
		"duplicate, other queue is ambiguous": {twiceWithAmbiguous("other"), model.FinalDelete},
	} {
		t.Run(name, func(t *testing.T) {
			h, a := backupOf(t)
			r := model.Repair{Backup: a}
			c.change(&r)
			h.Repairs = []model.Repair{r}
			WantViolation(t, Replay(h), c.want)
		})
	}
}

func TestBlockedReplayCausesNoSpuriousBackupViolation(t *testing.T) {
	h, a := backupOf(t)
	at := h.Commits[len(h.Commits)-1].At
	at.Index, at.Seq = 99, 99
	extra := &model.Accept{Copies: true, Transfers: []model.Transfer{{Source: "t", Target: "q", MessageID: "extra"}}}
	a.Barrier[0].Index = at.Index
	h.Commits, h.Backups = append(h.Commits, model.Commit{At: at, Request: extra}), []model.Backup{a}
	if vs := Replay(h); len(vs) != 1 || vs[0].Guarantee != model.FanOut || vs[0].Message != "extra" {
		t.Errorf("got %v, want only the extra copy", vs)
	}
}
