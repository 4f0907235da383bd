package spec

import (
	"slices"

	"sqsd/model"
)

// route identifies the numbered transfers from one shard or import to a shard.
type route struct {
	from, to  uint32
	forCopies bool
}

// handover is the progress of a route at its source. Its numbers count from the start of the epoch.
type handover struct {
	route
	base     uint64    // the first number of the source's epoch
	settled  int       // number of settled transfers
	held     int       // number of trailing transfers that have no number yet (reroute.go)
	outcomes []outcome // the latest outcome that the target has reported for each transfer
}

// outcome is the target shard's decision on a transfer. For a rejected copy it is the cause.
type outcome model.Cause

const (
	rejected          = outcome(model.UnknownCause)
	taken     outcome = ""          // the queue accepted the message
	forwarded outcome = "forwarded" // the queue has migrated, so the source must forward the message
)

func outcomeOf(isTaken bool) outcome {
	if isTaken {
		return taken
	}
	return rejected
}

// inbox is the progress of a route at its target. A rollback of either shard undoes only that shard's part.
type inbox struct {
	first    uint64 // earlier transfers are settled
	accepted []bool
}

func (b *inbox) next() uint64 { return b.first + uint64(len(b.accepted)) }

// inEpoch returns the position of a transfer's number in its epoch.
func inEpoch(number uint64) int { return int(number % model.NumbersPerEpoch) }

// arrived returns how many transfers of a handover the target shard has recorded as seen.
func (s *Spec) arrived(h *handover) int {
	in := s.inboxes[h.route]
	return int(max(in.next(), h.base) - h.base)
}

// unseenTransfers begins an Accept, and returns the transfers that are new to the shard. Only a recovery of either shard excuses a gap.
func (s *Spec) unseenTransfers(h *handover, req *model.Accept) ([]model.Transfer, *model.Violation) {
	in := s.inboxes[h.route]
	switch {
	case req.First > in.next() && s.base == 0 && h.base <= in.first:
		return nil, violated(model.AtomicMoves, "", "", "gap in transfers: got number %d from %v, want at most %d", req.First,
			model.Shard(req.From), in.next())
	case req.First > in.next():
		in = inbox{first: req.First}
	case req.First > in.first:
		in = inbox{req.First, in.accepted[req.First-in.first:]}
	}

	s.inboxes[h.route] = in
	return req.Transfers[min(in.next()-req.First, uint64(len(req.Transfers))):], nil
}

// decide records the outcome of the next transfer.
func (s *Spec) decide(h *handover, o outcome) {
	in := s.inboxes[h.route]
	number := s.arrived(h)
	s.inboxes[h.route] = inbox{in.first, append(in.accepted, o == taken)}
	for len(h.outcomes) <= number {
		h.outcomes = append(h.outcomes, rejected)
	}
	h.outcomes[number] = o
}

// checkOutcomes checks the response to an Accept.
func (s *Spec) checkOutcomes(h *handover, req *model.Accept, a reply, p model.Guarantee) *model.Violation {
	got, v := accepted[model.Outcomes](a, p, "", "Accept")
	in := s.inboxes[h.route]
	if v != nil || (got.First == in.first && slices.Equal(got.Accepted, in.accepted)) {
		return v
	}

	for i := range min(len(got.Accepted), len(in.accepted), len(req.Transfers)) {
		if got.First == in.first && got.First == req.First && got.Accepted[i] != in.accepted[i] {
			return s.wrongOutcome(p, req.Transfers[i], got.Accepted[i])
		}
	}

	return violated(p, "", "", "the outcomes of the transfers from number %d are %v, want %v from number %d", got.First, got.Accepted,
		in.accepted, in.first)
}

// wrongOutcome names the message and its queue, so that the failure page can show their lifecycle.
func (s *Spec) wrongOutcome(p model.Guarantee, t model.Transfer, wasAccepted bool) *model.Violation {
	switch shard := model.Shard(s.shard); {
	case !wasAccepted:
		return violated(p, t.Target, t.MessageID, "%v rejected a transfer that it must accept", shard)
	case t.Target == "":
		return violated(p, "", "", "%v accepted a transfer that has no target queue, want a rejection", shard)
	case s.queue(t.Target) == nil:
		return violated(p, t.Target, t.MessageID, "lost: %v accepted its transfer, but does not have the queue", shard)
	default:
		return violated(p, t.Target, t.MessageID, "%v accepted a transfer that it must reject", shard)
	}
}
