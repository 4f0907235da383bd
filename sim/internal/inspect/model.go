package inspect

import (
	"cmp"
	"fmt"
	"slices"

	"sqsd/model"
	"sqsd/model/lists"
	"sqsd/node/queue"
	"sqsd/node/replica"
	"sqsd/wire"
)

// ModelPosition translates a position for package model.
func ModelPosition(at replica.Position) model.Position {
	return model.Position{
		Shard: uint32(at.Shard), Index: at.Index, Sub: at.Sub, Read: at.Read, Time: at.Time,
		Proposer: uint64(at.Proposer), Boot: at.Boot, Seq: at.Seq,
	}
}

// ComparePositions orders two positions in one log.
func ComparePositions(a, b model.Position) int {
	return cmp.Or(cmp.Compare(a.Index, b.Index), cmp.Compare(a.Sub, b.Sub))
}

// ModelCommand translates a command for package model. restored returns the imported message that a transfer carries, if any.
func ModelCommand(cmd wire.Request, restored func(*queue.Transfer) *model.BackupMessage) wire.Request {
	switch c := cmd.(type) {
	case *queue.TickCommand, *queue.BarrierCommand, *queue.PutUsersCommand, *queue.PutNodesCommand, *queue.ResumeCommand:
		return &model.Tick{}
	case *queue.RecoverCommand:
		return &model.Recover{Epoch: c.Epoch, Empty: c.Empty, Moved: c.Moved}
	case *queue.ResetImportCommand:
		return &model.ResetImport{}
	case *queue.RememberCommand:
		sends := lists.Map(c.Sends(), func(s queue.BackupSend) model.BackupSend { return ModelSend(&s) })
		return &model.Remember{QueueName: c.QueueName, Sends: sends}
	case *queue.EvictCommand:
		return &model.Evict{QueueName: c.QueueName, Through: c.Through}
	case *queue.ReleaseCommand:
		return &model.Release{QueueName: c.QueueName, Handles: c.Handles}
	case *queue.AcceptCommand:
		accept := &model.Accept{From: c.From, First: c.First, Copies: c.HasCopies(), Sent: c.Timing.Sent, Offset: c.Timing.Offset}
		if accept.Copies {
			accept.From = queue.TargetShard(c.From)
		}
		for i := range c.Transfers {
			m := &c.Transfers[i]
			accept.Transfers = append(accept.Transfers, model.Transfer{
				Source: m.Source, Target: m.Target, MessageID: m.MessageID(), Redriven: m.Reason == queue.Redrive,
				Restored: restored(m), Refused: m.IsRefused(),
			})
		}
		return accept
	case *queue.SplitCommand:
		return &model.Split{Shards: c.Shards, Migrate: c.Migrate}
	case *queue.RerouteCommand:
		return &model.Split{Shards: c.Settled, Settled: true}
	case *queue.CopyCommand:
		return &model.Copy{Name: c.QueueName}
	case *queue.FreezeCommand:
		return &model.Freeze{}
	case *queue.IngestCommand:
		if !c.IsFinal() {
			return &model.Tick{}
		}
		return &model.Ingest{Number: c.Number, Name: c.QueueName()}
	case *queue.CutoverCommand:
		return &model.Cutover{Number: c.Number}
	case *queue.SettleCommand:
		to := queue.TargetShard(c.To)
		return &model.Settle{To: to, First: c.First, Accepted: accepted(c.Outcomes), Copies: to != c.To, Causes: causes(c.Outcomes)}
	}
	return cmd
}

// ModelSend translates a deduplication ID of a backup for package model.
func ModelSend(s *queue.BackupSend) model.BackupSend {
	send := model.BackupSend{Queue: s.Queue, DeduplicationID: s.DeduplicationID, Group: s.Group, Sent: s.Sent, MessageID: s.MessageID}
	if wire.ResourceOf(s.Queue).Kind == wire.TopicKind {
		send.Sequence = fmt.Sprintf("1%019d", s.Ordinal)
	}
	return send
}

// ModelResponse translates a result for package model.
func ModelResponse(resp wire.Response) wire.Response {
	switch r := resp.(type) {
	case *queue.AcceptResponse:
		return &model.Outcomes{First: r.First, Accepted: accepted(r.Outcomes), Causes: causes(r.Outcomes)}
	case *queue.Users, *queue.Nodes:
		return wire.Empty{}
	case *queue.IngestResponse:
		return &model.Ingested{Number: r.Ingested}
	case *queue.Redirect:
		return &model.Redirect{}
	}
	return resp
}

func accepted(outcomes []queue.Outcome) []bool {
	return lists.Map(outcomes, func(o queue.Outcome) bool { return o == queue.Accepted })
}

func causes(outcomes []queue.Outcome) (list []model.Cause) {
	if slices.ContainsFunc(outcomes, func(o queue.Outcome) bool { return o.IsRejected() && o != queue.Rejected }) {
		list = lists.Map(outcomes, func(o queue.Outcome) model.Cause { return modelCause(o.Cause()) })
	}
	return list
}

func modelCause(c queue.Cause) model.Cause {
	name, _ := c.MarshalText()
	return model.Cause(name)
}

// ModelSubscriptions translates the statistics of some topics' subscriptions for package model.
func ModelSubscriptions(topics []queue.TopicStatus) (all []model.SubscriptionReading) {
	for _, t := range topics {
		for _, s := range t.Subscriptions {
			all = append(all, model.SubscriptionReading{Topic: t.Name, ID: s.ID, Queue: s.Queue, CopyCounts: model.CopyCounts{
				Delivered: s.Delivered, Filtered: s.Filtered, DeadLettered: s.DeadLettered, Dropped: s.Dropped,
				RefusedAt: s.RefusedAt, Refusal: modelCause(s.Refusal),
				DroppedAt: s.DroppedAt, DropCause: modelCause(s.DropCause), DroppedAsDeadLetter: s.DroppedAsDeadLetter,
			}})
		}
	}
	return all
}
