package spec

import (
	"testing"

	"sqsd/model"
	. "sqsd/model/internal/modeltest"
	"sqsd/wire"
)

// keptPeek is a peek of deleted messages that lists the given ones, which were deleted at time 0.
func keptPeek(ids ...string) Exchange {
	return Exchange{Req: &wire.PeekRequest{QueueRef: Ref("q"), Deleted: true}}.To(func(b *Ledger, _ wire.Time) (wire.Response, *wire.Error) {
		resp := &wire.PeekResponse{}
		for _, id := range ids {
			m := b.Shown(id)
			m.Attributes = m.Attributes.With(wire.AttrDeletedAt, "0")
			resp.Messages = append(resp.Messages, wire.PeekedMessage{Position: uint64(id[1] - '0'), State: wire.Deleted, Message: m})
		}
		return resp, nil
	})
}

func TestKeptMessages(t *testing.T) {
	keepFor := func(period string) Exchange { return Tagged(wire.KeepDeletedTag, period).OK() }
	two := at(0, Created("q"), keepFor("64s"), Send("q", "a").Sent("m1"), Send("q", "b").Sent("m2"), Receive("q").Got("m1#1", "m2#1"),
		DeleteMessage("q", "m1#1").OK(), DeleteMessage("q", "m2#1").OK())
	evict := Exchange{Req: &model.Evict{QueueName: "q", Through: 2}}.OK()
	const wrong = model.Linearizable

	runCases(t, []testCase{
		{"kept for the period", story(two, at(63_999, keptPeek("m1", "m2"))), ""},
		{"gone before its end", story(two, at(63_999, keptPeek("m2"))), wrong},
		{"gone at its end", story(two, at(64_000, keptPeek())), ""},
		{"kept a sixteenth longer", story(two, at(68_000, keptPeek("m1", "m2"))), wrong},
		{"back after its expiry", story(two, at(64_000, keptPeek(), keptPeek("m2"))), wrong},
		{"not extended", story(two, at(1, keepFor("1h")), at(100_000, keptPeek())), wrong},
		{"erased with the tag", story(two, at(1, keepFor("off"), keptPeek())), wrong},
		{"kept after a purge", story(two, at(1, Purge("q").OK(), keptPeek("m1", "m2"))), wrong},
		{"oldest is evicted", story(two, at(1, evict, keptPeek("m2"))), ""},
		{"newest is evicted", story(two, at(1, evict, keptPeek("m1"))), wrong},
		{"undeleted", story(two, at(1, Undeleted("m1"), keptPeek("m2"))), ""},
		{"undeleted twice", story(two, at(1, Undeleted("m1"), Undeleted("m1"))), wrong},
	})
}
