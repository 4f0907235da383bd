package clocks

import (
	"testing"

	"sqsd/node/queue"
	"sqsd/wire"
)

func TestAddedShardInheritsAFutureHoldOnlyFromAnOperator(t *testing.T) {
	for name, c := range map[string]struct{ parentTime, ownTime, want wire.Time }{
		"a doubt":               {100, 100, 100},
		"a clock that is ahead": {100, 50, 50},
		"an operator":           {50, 50, 100},
	} {
		var shared SharedTime
		shared.Record(queue.ExpiryDeferral{HeldAt: 100}, c.parentTime)
		if got := shared.Inherit(queue.ExpiryDeferral{}, c.ownTime).HeldAt; got != c.want {
			t.Errorf("%s: held at %d, want %d", name, got, c.want)
		}
	}
}
