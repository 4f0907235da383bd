// Package credit tracks the forwarded responses that are still charged to a leader's response window.
//
// Between nodes the credit is a lease, because frames are lost and nodes crash. The leader lends the credit with the response. The
// responding node renews the lease while it lacks the memory for the response, and then returns the credit.
package credit

import (
	"slices"
	"time"

	"sqsd/node/admission/flow"
	"sqsd/node/topology"
)

// ID identifies a forwarded call, and the node at its other end.
type ID struct {
	Peer       topology.NodeID
	Boot, Call uint64
}

// Ledger has a replica's leases, at both ends. The zero value is ready.
type Ledger struct {
	lent  map[ID]*lease // as the leader: the responses that are still charged to a window
	order []*lease      // every lease in lent, oldest first; may also hold leases that have ended
	owed  []ID          // as the responding node: the responses that wait for memory
}

// lease is the charge of one forwarded response.
type lease struct {
	id     ID
	ticket *flow.Ticket  // nil once the lease has ended
	until  time.Duration // when the lease ends, unless it is renewed
}

// Lend takes over a response's ticket, until the credit returns or the lease expires.
func (l *Ledger) Lend(id ID, ticket *flow.Ticket, until time.Duration) {
	if l.lent == nil {
		l.lent = map[ID]*lease{}
	}
	l.lent[id] = &lease{id, ticket, until}
	l.order = append(l.order, l.lent[id])
}

// Renew moves the end of a lease, unless the lease has ended.
func (l *Ledger) Renew(id ID, until time.Duration) {
	if e := l.lent[id]; e != nil {
		e.until = until
	}
}

// Return ends a lease. The caller must release the ticket, which is nil if the lease had already ended.
func (l *Ledger) Return(id ID) *flow.Ticket {
	if e := l.lent[id]; e != nil {
		return l.end(e)
	}
	return nil
}

// Expire ends the leases that were not renewed in time. The caller must release their tickets.
func (l *Ledger) Expire(now time.Duration) (tickets []*flow.Ticket) {
	l.order = slices.DeleteFunc(l.order, func(e *lease) bool {
		if e.ticket != nil && now >= e.until {
			tickets = append(tickets, l.end(e))
		}
		return e.ticket == nil
	})
	return tickets
}

func (l *Ledger) end(e *lease) *flow.Ticket {
	ticket := e.ticket
	e.ticket = nil
	delete(l.lent, e.id)
	return ticket
}

// Owe records that this node keeps the credit of a response, and must renew its lease until Settle.
func (l *Ledger) Owe(id ID) { l.owed = append(l.owed, id) }

// Settle records that this node returns the credit of a response.
func (l *Ledger) Settle(id ID) {
	l.owed = slices.DeleteFunc(l.owed, func(other ID) bool { return other == id })
}

// Owed returns the leases that this node must renew, oldest first. The caller must not modify the result.
func (l *Ledger) Owed() []ID { return l.owed }
