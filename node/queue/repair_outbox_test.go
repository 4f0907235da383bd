package queue

import (
	"slices"
	"testing"

	"sqsd/wire"
)

// The replay starts the transfers of a corrupt and an intact queue. Originally, the intact queue's transfer was the last.
func TestReplayKeepsTheNumbersOfAnIntactQueuesTransfers(t *testing.T) {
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
			for _, source := range c.replayed {
				if source == reroute {
					cluster.apply(0, &RerouteCommand{Settled: 4})
					to = 3
				} else {
					cluster.apply(0, &wire.CreateQueueRequest{QueueName: source})
					cluster.deadLetterFrom(source)
				}
			}
			m, settle := cluster.shards[0], &SettleCommand{To: to, Outcomes: c.outcomes}
			r := Replay{EachAccept: func(shard uint32, visit func(*AcceptCommand)) {
				for i := 0; shard == to && i < len(c.original); i++ {
					visit(&AcceptCommand{First: uint64(i), Transfers: []Transfer{{Source: c.original[i]}}})
					visit(&AcceptCommand{From: 2, First: uint64(i), Transfers: []Transfer{{Source: "other"}}})
				}
			}}
			r.Note(m, Stamp{}, settle)
			m.AlignTransfers(settle)
			cluster.apply(0, settle)
			r.AlignPending(m)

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
