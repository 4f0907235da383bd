package linearize

import (
	"fmt"

	"github.com/anishathalye/porcupine"

	"sqsd/model"
	"sqsd/model/internal/describe"
	"sqsd/model/invariants"
	"sqsd/model/spec"
	"sqsd/wire"
)

// messageState is the porcupine state of a message: not sent, visible, in flight or removed. Porcupine has no notion of time, so the state
// tracks lower bounds: the latest operation took effect no sooner than earliest, and a receipt keeps the message in flight until at least
// earliest plus its timeout.
type messageState struct {
	sent bool
	// deleted means that a delete used the latest handle known to clients.
	// The delete had no effect if a receive of unknown outcome had taken the message in between.
	deleted     bool
	mayBeStale  bool   // that receive may have been released, in which case the next receive count omits it
	released    bool   // the last receipt may not have increased the receive count
	gone        bool   // purged, or its queue was deleted
	queueGone   bool   // its queue was deleted, so its handles are invalid
	handle      string // handle of the last receipt
	count       int    // receive count
	earliest    int64
	visibleFrom int64 // the earliest time at which the message may be received
}

// messageModel is deterministic, except for deletes: see messageState.deleted.
var messageModel = porcupine.Model{
	Init:  func() any { return messageState{} },
	Equal: func(a, b any) bool { return a == b },
	Step: func(state, input, _ any) (bool, any) {
		s := state.(messageState)
		in := input.(invariants.Event)
		s.earliest = max(s.earliest, in.Op.Call)
		ok := s.step(&in)
		return ok, s
	},
	DescribeOperation: func(input, _ any) string { in := input.(invariants.Event); return describeEvent(&in) },
	DescribeState:     func(state any) string { s := state.(messageState); return s.String() },
}

func (s *messageState) step(in *invariants.Event) bool {
	switch in.Kind {
	case invariants.Send:
		legal := !s.sent
		s.sent = true
		s.visibleFrom = s.earliest + in.Timeout
		return legal
	case invariants.Receive:
		return s.receive(in)
	case invariants.Delete:
		return s.delete(in)
	case invariants.ChangeVisibility:
		return s.change(in)
	}

	s.gone = s.gone || s.sent
	s.queueGone = s.queueGone || (s.sent && in.Kind == invariants.DeleteQueue)
	return true
}

func (s *messageState) receive(in *invariants.Event) bool {
	if in.IsRetry && in.Handle == s.handle { // a retry, or its original receive if the retry was linearized first
		s.visibleFrom = s.earliest + in.Timeout
		return s.sent && !s.gone && !s.deleted
	}

	fresh := s.count + 1
	if s.released && in.Count <= s.count {
		fresh--
	}
	missed := s.mayBeStale || in.Count > fresh || (in.Count == 0 && in.Unseen) // a receive whose response was lost took the message
	if in.MayReturn {                                                          // the message may have been in another queue in the meantime
		s.gone, s.queueGone = false, false
	}

	isVisible := s.sent && !s.gone && s.visibleFrom <= in.Op.End()+in.Tolerance
	mayBeStored := !s.deleted || missed || in.MayMove
	isCountPlausible := in.Count == 0 || in.Count == fresh || (in.Count > fresh && in.Unseen)

	s.deleted = false
	s.handle = in.Handle
	s.count = max(fresh, in.Count)
	s.visibleFrom = s.earliest + in.Timeout
	s.mayBeStale = false
	s.released = in.Op.Released.Has(in.Handle)
	return isVisible && mayBeStored && isCountPlausible
}

func (s *messageState) delete(in *invariants.Event) bool {
	current := in.Handle == s.handle
	switch in.Result {
	case invariants.Rejected:
		return s.queueGone || in.MayReturn || in.Code != wire.ReceiptHandleIsInvalid.Query()
	case invariants.Succeeded:
		if s.queueGone {
			return false
		}
	}

	if !s.deleted && current && s.sent && !s.gone {
		s.deleted = true
		s.mayBeStale = in.MayBeStale
	}
	return true
}

func (s *messageState) change(in *invariants.Event) bool {
	current := in.Handle == s.handle
	if in.Result == invariants.Rejected {
		invalid := in.Code == wire.ReceiptHandleIsInvalid.Query() || (in.Code == wire.InvalidParameterValue.Query() && !in.MayBeLate)
		if !invalid || !current {
			return true // only the rejection of the current handle as invalid needs a reason
		}
		if in.Unseen || in.MayExpire || in.MayMove {
			return true // the message may have been redelivered or removed, unseen by any client
		}
		return s.deleted || s.gone
	}

	effective := current && s.sent && !s.gone && !s.deleted
	switch {
	case !effective:
	case spec.UndoesReceive(in.Mode):
		s.handle = ""
		s.count--
		s.released = false
		s.visibleFrom = s.earliest + in.Timeout
	case in.Mode == wire.VisibilityExtend:
		s.visibleFrom = max(s.visibleFrom, s.earliest+in.Timeout)
	default:
		s.visibleFrom = s.earliest + in.Timeout
	}
	return effective || in.Result == invariants.Unknown
}

// describeEvent labels an operation in the visualization.
func describeEvent(in *invariants.Event) string {
	results := map[invariants.Outcome]string{invariants.Succeeded: "ok", invariants.Rejected: in.Code, invariants.Unknown: "unknown"}
	switch in.Kind {
	case invariants.Send:
		return fmt.Sprintf("send, delay %s: %s", describe.Seconds(in.Timeout), results[in.Result])
	case invariants.Receive:
		return fmt.Sprintf("receive %d with handle %s for %s", in.Count, describe.Handle(in.Handle), describe.Seconds(in.Timeout))
	case invariants.Delete:
		return fmt.Sprintf("delete %s: %s", describe.Handle(in.Handle), results[in.Result])
	case invariants.ChangeVisibility:
		return fmt.Sprintf("change visibility of %s to %s: %s", describe.Handle(in.Handle), describe.Seconds(in.Timeout), results[in.Result])
	case invariants.Purge:
		return "purge: " + results[in.Result]
	}
	return "delete queue: " + results[in.Result]
}

// String describes the state for the visualization.
func (s *messageState) String() string {
	switch {
	case !s.sent:
		return "not sent"
	case s.queueGone:
		return "deleted with its queue"
	case s.gone:
		return "purged"
	case s.deleted:
		return fmt.Sprintf("deleted after delivery %d", s.count)
	case s.count == 0:
		return "visible from " + describe.Seconds(s.visibleFrom)
	}
	return fmt.Sprintf("delivery %d with handle %s, in flight until %s", s.count, describe.Handle(s.handle), describe.Seconds(s.visibleFrom))
}

// messagePartitions returns one partition for each message that a client received.
func messagePartitions(h *model.History) (all []*Partition) {
	for _, m := range invariants.Messages(h) {
		p := &Partition{Queue: m.Queue, Message: m.ID, model: messageModel}
		for _, e := range m.Events {
			p.add(e.Op, e)
		}
		all = append(all, p)
	}
	return all
}
