package queue

import "testing"

func TestRouteDecoding(t *testing.T) {
	for _, c := range []struct {
		route                Route
		isDelivery, isImport bool
	}{
		{7, false, false},
		{0x4000_0007, true, false},
		{0x8000_0007, false, true},
		{ImportRoute(0x4000_0007), false, true}, // a session ID may have the delivery bit set
	} {
		if r := c.route; r.IsDelivery() != c.isDelivery || r.IsImport() != c.isImport {
			t.Errorf("route %#x: IsDelivery, IsImport = %t, %t; want %t, %t", r, r.IsDelivery(), r.IsImport(), c.isDelivery, c.isImport)
		}
		if got := c.route.Shard(); (got == 7) == c.isImport {
			t.Errorf("route %#x: Shard() = %d, want 7 unless the route is an import", c.route, got)
		}
	}
}
