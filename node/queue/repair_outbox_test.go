package queue

import (
	"slices"
	"testing"

	"sqsd/wire"
)

// The replay starts the transfers of a corrupt and an intact queue. Originally, the intact queue's transfer was the last.
func TestReplayPreservesTransferNumbersOfIntactQueue(t *testing.T) {
	const reroute = "reroute"
	for name, c := range map[string]struct {
		original, replayed []string // the sources
		outcomes           []Outcome
		pending            []string
		returned           int
	}{
		"surplus transfer": {
			original: []string{"intact"}, replayed: []string{"corrupt", "intact"}, outcomes: []Outcome{Accepted}, pending: []string{"corrupt"},
		},
		"missing transfer": {
			original: []string{"corrupt", "intact"}, replayed: []string{"intact"}, outcomes: []Outcome{Accepted, Rejected}, returned: 1,
		},
		"not settled yet":        {original: []string{"intact"}, replayed: []string{"corrupt", "intact"}, pending: []string{"intact", "corrupt"}},
		"surplus on a detour":    {original: []string{"intact"}, replayed: []string{"corrupt", reroute, "intact"}, outcomes: []Outcome{Accepted}},
		"target's log truncated": {replayed: []string{"intact"}, outcomes: []Outcome{Rejected}, returned: 1},
	} {
		t.Run(name, func(t *testing.T) {
			cluster, to := newChainCluster(t), uint32(1)
			started := map[string]Transfer{"corrupt": {Source: "corrupt", Reason: DeadLetter}}
			for _, source := range c.replayed {
				if source == reroute {
					cluster.apply(0, &RerouteCommand{Settled: 4})
					to = 3
				} else {
					cluster.apply(0, &wire.CreateQueueRequest{QueueName: source})
					cluster.deadLetterFrom(source)
					started[source] = cluster.newestTransfer(to)
				}
			}
			m, settle := cluster.shards[0], &SettleCommand{To: to, Outcomes: c.outcomes}
			r := Replay{EachAccept: func(shard uint32, visit func(*AcceptCommand)) {
				for i := 0; shard == to && i < len(c.original); i++ {
					visit(&AcceptCommand{First: uint64(i), Transfers: []Transfer{started[c.original[i]]}})
					visit(&AcceptCommand{From: 2, First: uint64(i), Transfers: []Transfer{{Source: "other", Reason: DeadLetter}}})
				}
			}}
			r.Note(m, Stamp{}, settle)
			m.AlignTransfers(settle)
			cluster.apply(0, settle)
			r.EachAccept(to, func(accept *AcceptCommand) { cluster.apply(to, accept) })
			r.AlignPending(m, cluster.shards[:])

			var pending []string
			if next := m.NextTransfers(to, 1<<20); next != nil {
				for _, v := range next.Transfers {
					pending = append(pending, v.Source)
				}
			}
			q, _ := m.names.Get("intact")
			if err := m.Check(); err != nil || !slices.Equal(pending, c.pending) || m.held(to) > 0 || q.stored() != c.returned {
				t.Errorf("pending %q, held %d, returned %d, error %v; want %q, 0, %d", pending, m.held(to), q.stored(), err, c.pending, c.returned)
			}
		})
	}
}

func (c *chainCluster) newestTransfer(to uint32) Transfer {
	m := c.shards[0]
	if m.held(to) > 0 {
		to |= holdingFlag
	}
	o, _ := m.outboxEntry(to, m.outboxTo(to).next-1)
	return o.Transfer
}

// replayOf returns a replay in which the logs of other shards have one command.
func replayOf(accept *AcceptCommand) *Replay {
	return &Replay{EachAccept: func(shard uint32, visit func(*AcceptCommand)) {
		if shard == TargetShard(accept.To) {
			visit(accept)
		}
	}}
}

func (c *chainCluster) replaySettle(r *Replay, to uint32, outcomes ...Outcome) {
	settle := &SettleCommand{To: to, Outcomes: outcomes}
	r.Note(c.shards[0], Stamp{}, settle)
	c.shards[0].AlignTransfers(settle)
	c.apply(0, settle)
}

// Only the original run or only the replay has a copy from a corrupt topic. One of the intact topic's four copies has arrived.
func TestReplayPreservesCopyNumbersOfIntactTopic(t *testing.T) {
	const to = 1 | copyLane
	run := func(hasCopy bool) *chainCluster {
		c, subscribe, publish := newChainCluster(t), subscriptionOf("other"), publishOf("0")
		if subscribe.Name, publish.Name = "corrupt", "corrupt"; hasCopy {
			c.apply(0, &wire.CreateTopicRequest{Name: "corrupt"})
			c.apply(0, subscribe)
			c.apply(0, publish)
		}
		c.publish()
		c.publish()
		return c
	}
	copies := func(all []Transfer) (intact []string) {
		for _, v := range all {
			if v.Source == fanOutTopic.Name {
				intact = append(intact, v.Target+v.Body())
			}
		}
		return intact
	}
	for isSurplus, arrived := range map[bool]int{true: 1, false: 2} {
		for _, settled := range []int{0, arrived} {
			accept, c := run(!isSurplus).shards[0].NextTransfers(to, 1<<20), run(isSurplus)
			m, r, want := c.shards[0], replayOf(accept), copies(accept.Transfers[arrived:])
			accept.Transfers = accept.Transfers[:arrived]
			c.apply(TargetShard(to), accept)
			c.replaySettle(r, to, slices.Repeat([]Outcome{Accepted}, settled)...)
			r.AlignPending(m, c.shards[:])
			if got, err := copies(m.NextTransfers(to, 1<<20).Transfers[arrived-settled:]), m.Check(); err != nil || !slices.Equal(got, want) {
				t.Errorf("surplus %t, %d settled: %q will arrive, want %q; error %v", isSurplus, settled, got, want, err)
			}
		}
	}
}

func TestReplaySettlesAWithdrawnTransfer(t *testing.T) {
	c := newChainCluster(t)
	c.deadLetter()
	accept := c.shards[0].NextTransfers(1, 1<<20)
	accept.Transfers[0].Target = ""
	if c.replaySettle(replayOf(accept), 1, Rejected); c.shards[0].Transfers() > 0 {
		t.Error("the transfer has not returned")
	}
}

func TestReplayOfMissingTransferDoesNotReleaseHeldTransfer(t *testing.T) {
	c := newChainCluster(t)
	c.deadLetter()
	c.apply(0, &RerouteCommand{Settled: 4})
	c.deadLetter()
	c.replaySettle(replayOf(&AcceptCommand{To: 3, Transfers: []Transfer{{Source: "corrupt"}}}), 3, Accepted)
	if c.shards[0].held(3) != 1 {
		t.Error("the second dead letter overtakes the first")
	}
}

func TestReplayDoesNotForwardPlaceholderTransfer(t *testing.T) {
	c := newChainCluster(t)
	c.replaySettle(replayOf(&AcceptCommand{To: 1, Transfers: []Transfer{{Source: "corrupt"}}}), 1, Forwarded)
	if m := c.shards[0]; m.Transfers() > 0 {
		t.Errorf("the outboxes are %+v", m.outboxes.boxes)
	}
}
