package credit

import (
	"slices"
	"testing"
	"time"

	"sqsd/node/admission/flow"
)

func TestEachTicketComesBackOnce(t *testing.T) {
	var l Ledger
	returned, renewed, silent := ID{Call: 1}, ID{Call: 2}, ID{Call: 3}
	tickets := map[ID]*flow.Ticket{returned: {}, renewed: {}, silent: {}}
	for id, ticket := range tickets {
		l.Lend(id, ticket, time.Second)
	}

	if first, second := l.Return(returned), l.Return(returned); first != tickets[returned] || second != nil {
		t.Errorf("a credit that returns twice yields %p and %p, want %p and nil", first, second, tickets[returned])
	}
	l.Renew(returned, time.Hour) // a delayed frame
	l.Renew(renewed, 2*time.Second)
	for i, id := range []ID{silent, renewed} {
		if got := l.Expire(time.Duration(i+1) * time.Second); !slices.Equal(got, []*flow.Ticket{tickets[id]}) {
			t.Errorf("after %d s, the tickets %v expire, want that of call %d", i+1, got, id.Call)
		}
	}
	if len(l.lent)+len(l.order) > 0 {
		t.Errorf("leases remain: %+v", l)
	}
}
