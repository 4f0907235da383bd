package queue

import (
	"cmp"
	"slices"

	"sqsd/wire"
)

// demand sums the receives of one queue in an entry.
type demand struct{ receives, messages int }

// receives adds what the receives among some commands need to change the state. That excludes the messages which they return.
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
func (d demand) perGroup(q *queue, line *set[turn, *turn]) int {
	groups := max(1, int(line.count))
	if q.isFIFO {
		return max(1, min(d.messages/d.receives, int(q.ready)/groups))
	}
	return (d.messages + groups - 1) / groups
}

// inFirstTurn returns how many of a group's n messages precede those of the next group.
func (q *queue) inFirstTurn(n int) int {
	if q.isFIFO {
		return n
	}
	return min(n, 1)
}

// nextGroups adds the groups that the receives may reach in a line. Waits even out what tenants hold, so one below the average gets more.
func (p *Prefetch) nextGroups(q *queue, line *set[turn, *turn], d demand) {
	left := d.messages
	each := d.perGroup(q, line)
	var reached []turn
	held := 0
	line.ascend(p.m, q.keyspace, func(t *turn) bool {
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

// dueDeadLetters adds the messages whose last visibility timeout or backoff ends in the entry.
func (p *Prefetch) dueDeadLetters(q *queue, d demand) {
	isDue := func(s *state) bool { return s.until <= p.now || q.inFlight.isRetriedNow(s) }
	for _, hidden := range [...]*heap[*state]{&q.inFlight.held, &q.inFlight.inBackoff} {
		for _, s := range hidden.prefix(d.receives*maxMovesPerReceive, isDue) {
			if q.isExhausted(s) {
				p.message(q, s.ordinal)
			}
		}
	}
}

// waitingDeadLetters adds the visible messages that the receives will move before they have found enough others.
func (p *Prefetch) waitingDeadLetters(q *queue, d demand) {
	line := &q.retries
	moves := demand{d.receives, d.receives * maxMovesPerReceive}
	if q.isFIFO {
		line = &q.turns
	}

	takesEach := d.perGroup(q, line)
	movesEach := moves.perGroup(q, line)
	left := moves.messages
	var longer []turn // the groups that may have more
	hasWaits := false
	line.ascend(p.m, q.keyspace, func(t *turn) bool {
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

// nextWait returns how long a group will wait after a turn that delivers nothing.
func (q *queue) nextWait(t turn) uint64 { return waitFor(q.heldAgainst(t.group)) }

// turnsByWait gives all moves to the groups with the shortest wait, and what they leave to the next, because a move lengthens no wait.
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

// laterTurns divides the moves that short groups leave among the others, of which some messages were already added. It returns the rest.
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

// exhausted skips some of a group's first messages, and adds up to limit more, as long as they are exhausted. It returns their number.
func (p *Prefetch) exhausted(q *queue, t *turn, skip, limit int) (n int) {
	if p.m.singletons.has(q.keyspace, t.ordinal) {
		return 0
	}

	g := p.m.group(q, t.group)
	g.visible.fill(p.m, q.keyspace, 1)
	g.visible.ascend(p.m, q.keyspace, func(s *state) bool {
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
