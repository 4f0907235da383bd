package console

import (
	"cmp"
	"net/http"
	"slices"
	"strings"

	"sqsd/cmd/sqsd/internal/server/admin/triage"
	"sqsd/wire"
)

// move is a move task.
type move struct {
	wire.MoveTaskResult
	From, To  string // To is empty if each message returns to its source queue
	MayCancel bool
}

// IsActive reports whether the task is in progress.
func (m move) IsActive() bool {
	return m.Status == wire.MoveTaskRunning || m.Status == wire.MoveTaskCancelling
}

// Word returns the status in lower case.
func (m move) Word() string { return strings.ToLower(m.Status) }

// remedies says what to do about each FailureReason of a move task.
var remedies = map[string]string{
	"CouldNotDetermineMessageSource": "A message was sent directly to this queue, so it has no source. Redrive with a destination queue.",
	wire.QueueDoesNotExist.Query():   "A message's destination does not exist. Create that queue, or redrive with another destination.",
	"AccessDenied": "The task's user may not send to a message's source queue. Redrive as a user who may, " +
		"or filter by the ARN of one source.",
}

// Remedy returns what to do about a failed task.
func (m move) Remedy() string { return remedies[m.FailureReason] }

// Most returns the maximum of the task's progress bar.
func (m move) Most() int64 {
	return max(m.ApproximateNumberOfMessagesToMove, m.ApproximateNumberOfMessagesMoved, 1)
}

// movesFrom returns the latest move tasks of a queue, or of all queues if the name is empty. Active tasks come first, then the newest.
func (v *visit) movesFrom(queueName string) (all []move) {
	tasks, _ := v.cfg.Catalog.MoveTasks(v.Context()) // the layout reports unreachable shards
	for _, t := range tasks {
		_, _, from, _ := wire.ParseTaskARN(t.SourceARN)
		_, _, to, _ := wire.ParseARN(t.DestinationARN)
		if queueName != "" && from != queueName {
			continue
		}
		if rights, err := v.rightsOn(from); err == nil && rights("ListMessageMoveTasks", from) {
			all = append(all, move{t, from, to, rights("CancelMessageMoveTask", from)})
		}
	}

	slices.SortStableFunc(all, func(a, b move) int {
		if a.IsActive() != b.IsActive() {
			if a.IsActive() {
				return -1
			}
			return 1
		}
		return cmp.Compare(b.StartedTimestamp, a.StartedTimestamp)
	})
	return all
}

// moves lists the move tasks of all queues, or cancels one.
func moves(v *visit) page {
	p := page{template: "moves", title: "Move tasks"}
	if v.Method == http.MethodPost {
		_, err := v.do(&wire.CancelMessageMoveTaskRequest{TaskHandle: v.PostFormValue("task")})
		p.next = "moves?done=canceled"
		p = p.withError(err)
	}
	p.data = v.movesFrom("")
	return p
}

// redrivePage is the form for a move task, with the user's input and the queue's latest tasks.
type redrivePage struct {
	queueHead
	Selection selection
	Rate      string
	Moves     []move
}

func redrive(v *visit, h *queueHead) page {
	f := &redrivePage{*h, v.selection(), v.PostFormValue("rate"), v.movesFrom(h.Name)}
	p := page{template: "redrive", title: h.Name, data: f}
	s := &f.Selection
	messages, confirmed, err := s.resolve(v, h, func(peek triage.Peek, filter triage.Filter) (*triage.Plan, error) {
		return peek.PlanRedrive(filter, h.FIFO, s.To, v.isMissing)
	})
	if !confirmed {
		p.notice = s.notice
		return p.withError(err)
	}

	req := &wire.StartMessageMoveTaskRequest{SourceARN: v.arn(h.Name)}
	if s.To != "" {
		req.DestinationARN = v.arn(s.To)
	}
	switch req.MaxNumberOfMessagesPerSecond, err = number("Messages per second", f.Rate); {
	case err != nil:
	case s.IsFiltered():
		err = triage.Do(v.do).Redrive(req, messages)
	default:
		_, err = v.do(req)
	}

	p.next = "redrive?done=started&name=" + h.Name
	return p.withError(err)
}

func (v *visit) arn(queueName string) string {
	return v.cfg.ARN(wire.Queue(queueName))
}
