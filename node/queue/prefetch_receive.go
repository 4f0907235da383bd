package queue

import (
	"cmp"
	"slices"

	"sqsd/node/queue/internal/heap"
	"sqsd/node/queue/internal/set"
	"sqsd/wire"
)

// demand is the number of receives from one queue in an entry, and the total number of messages that they ask for.
type demand struct{ receives, messages int }

// receives prefetches the records that the entry's receives must read to change the state: groups, and messages that become dead letters.
// The messages that they return are read after the entry; see [Unread].
func (p *Prefetch) receives(commands []wire.Request) {
	var queues []*queue
	demands := map[*queue]demand{}
	for _, cmd := range commands {
		req, ok := cmd.(*wire.ReceiveMessageRequest)
		if !ok {
			continue
		}
		if q, ok := p.m.names.Get(req.Name); ok {
			d, known := demands[q]
			if !known {
				queues = append(queues, q)
			}
			demands[q] = demand{d.receives + 1, d.messages + int(req.MaxNumberOfMessages.Or(1))}
		}
	}

	for _, q := range queues {
		p.longDelays(q, demands[q].messages, demands[q].receives*maxStep)
		p.receive(q, demands[q])
	}
}

// receive plans the receives from one queue. Visible dead letters come in a later read round, because finding them reads their groups.
func (p *Prefetch) receive(q *queue, d demand) {
	hasBacklog := q.readyGroups() > 0 && !q.isCurrent(p.now)
	if hasBacklog && p.now >= q.indexCachedUntil {
		p.nextGroups(q, &q.turns, d)
		p.nextGroups(q, &q.retries, d)
	}

	if q.redrive.target == "" {
		return
	}
	p.dueDeadLetters(q, d)
	if hasBacklog {
		p.then = append(p.then, func() { p.waitingDeadLetters(q, d) })
	}
}

// perGroup estimates how many messages the receives take from each group that they reach in a line.
func (d demand) perGroup(q *queue, line *set.Set[turn, *turn]) int {
	groups := max(1, int(line.Len()))
	if q.isFIFO {
		return max(1, min(d.messages/d.receives, int(q.ready)/groups))
	}
	return (d.messages + groups - 1) / groups
}

// inFirstTurn returns how many of a group's next n messages one turn yields: all in a FIFO queue, and at most one in a standard queue.
func (q *queue) inFirstTurn(n int) int {
	if q.isFIFO {
		return n
	}
	return min(n, 1)
}

// nextGroups prefetches the groups at the front of a line that the receives may reach. Tenant waits (order_tenant.go) favor the tenants
// that hold fewer messages than the average, so their groups are read further by that difference.
func (p *Prefetch) nextGroups(q *queue, line *set.Set[turn, *turn], d demand) {
	left := d.messages
	each := d.perGroup(q, line)
	var reached []turn
	held := 0
	line.Ascend(p.m.sets(), q.keyspace, func(t *turn) bool {
		reached = append(reached, *t)
		held += q.heldAgainst(t.group)
		left -= q.inFirstTurn(each)
		return left > 0
	})

	for _, t := range reached {
		if !p.m.singletons.has(q.keyspace, t.ordinal) {
			belowAverage := max(0, held/len(reached)-q.heldAgainst(t.group))
			p.group(q, t.group, t.ordinal, min(each+belowAverage, d.messages))
		}
	}
}

// dueDeadLetters prefetches the in-flight messages that have reached the maximum receive count and become visible in this entry.
func (p *Prefetch) dueDeadLetters(q *queue, d demand) {
	isDue := func(s *state) bool { return s.until <= p.now || q.inFlight.isRetriedNow(s) }
	for _, hidden := range [...]*heap.Heap[*state]{&q.inFlight.held, &q.inFlight.inBackoff} {
		for _, s := range hidden.Prefix(d.receives*maxMovesPerReceive, isDue) {
			if q.isExhausted(s) {
				p.message(q, s.ordinal)
			}
		}
	}
}

// waitingDeadLetters prefetches the visible messages that the receives will move to the dead-letter queue. Each receive has a budget of
// maxMovesPerReceive such moves, and also stops once it has enough messages to return.
//
// The first pass follows the line, and gives each group an equal share of the budget. The groups that fill their share may have more
// exhausted messages, so a second pass distributes the unused budget among them.
func (p *Prefetch) waitingDeadLetters(q *queue, d demand) {
	line := &q.retries
	moves := demand{d.receives, d.receives * maxMovesPerReceive}
	if q.isFIFO {
		line = &q.turns
	}

	takesEach := d.perGroup(q, line)
	movesEach := moves.perGroup(q, line)
	left := moves.messages
	var longer []turn // the groups that filled their share
	hasWaits := false
	line.Ascend(p.m.sets(), q.keyspace, func(t *turn) bool {
		hasWaits = hasWaits || q.remainingWait(t.number) > 0
		moved := p.exhausted(q, t, 0, movesEach)
		left -= moved
		moves.messages -= q.inFirstTurn(moved)
		switch moved {
		case 0: // a group with dead letters may have nothing else
			d.messages -= q.inFirstTurn(takesEach)
		case movesEach:
			longer = append(longer, *t)
		}
		return d.messages > 0 && moves.messages > 0
	})

	if hasWaits {
		p.turnsByWait(q, longer, movesEach, d.receives*maxMovesPerReceive)
	} else if d.messages > 0 {
		p.laterTurns(q, longer, movesEach, left)
	}
}

// nextWait returns the tenant wait, in turns, with which a group rejoins its line after a turn that only moved a dead letter.
func (q *queue) nextWait(t turn) uint64 { return waitFor(q.heldAgainst(t.group)) }

// turnsByWait is the second pass of waitingDeadLetters if tenants have waits. left is the whole budget of moves, and added is how many
// messages the first pass has prefetched from each group.
//
// A wait grows only with the messages that a tenant holds, and no consumer holds a message that is moved. The groups with the shortest
// wait therefore take every turn until they run out of exhausted messages. So the budget is spent in priority order: groups with equal
// waits share it evenly, and the remainder goes to those with the next longer wait.
//
// For example, with left = 10 and added = 2:
//
//	group  wait  exhausted messages  prefetched in both passes
//	A      0     3                   3
//	B      0     4                   4
//	C      100   20                  3, the remainder
func (p *Prefetch) turnsByWait(q *queue, groups []turn, added, left int) {
	slices.SortStableFunc(groups, func(a, b turn) int { return cmp.Compare(q.nextWait(a), q.nextWait(b)) })
	for left > 0 && len(groups) > 0 {
		n := 1
		for n < len(groups) && q.nextWait(groups[n]) == q.nextWait(groups[0]) {
			n++
		}
		left = p.laterTurns(q, groups[:n], added, left-n*added)
		groups = groups[n:]
	}
}

// laterTurns prefetches about left more exhausted messages, shared evenly among groups whose first added messages are already prefetched.
// If a group runs out, the others share its remainder. The result is the unused budget, which rounding can make negative.
//
// For example, with left = 6, group A has 1 more exhausted message and group B has 20. A share of 3 each takes 1 from A and 3 from B. B
// then gets the remaining 2.
func (p *Prefetch) laterTurns(q *queue, groups []turn, added, left int) int {
	for left > 0 && len(groups) > 0 {
		each := (left + len(groups) - 1) / len(groups)
		groups = slices.DeleteFunc(groups, func(t turn) bool {
			moved := p.exhausted(q, &t, added, each)
			left -= moved
			return moved < each
		})
		added += each
	}
	return left
}

// exhausted prefetches up to limit of a group's visible messages after the first skip, and returns their number. It stops at the first
// message that the redrive policy would not move.
func (p *Prefetch) exhausted(q *queue, t *turn, skip, limit int) (n int) {
	if p.m.singletons.has(q.keyspace, t.ordinal) {
		return 0
	}

	g := p.m.group(q, t.group)
	g.visible.Fill(p.m.sets(), q.keyspace, 1)
	g.visible.Ascend(p.m.sets(), q.keyspace, func(s *state) bool {
		switch {
		case !q.isExhausted(s):
			return false
		case skip > 0:
			skip--
		default:
			p.message(q, s.ordinal)
			n++
		}
		return n < limit
	})
	return n
}
