package queue

import "testing"

func TestRouteDecoding(t *testing.T) {
	for _, c := range []struct {
		route                   Route
		carriesCopies, isImport bool
	}{
		{7, false, false},
		{0x4000_0007, true, false},
		{0x8000_0007, false, true},
		{ImportRoute(0x4000_0007), false, true}, // a session ID may have the copy lane's bit set
	} {
		if r := c.route; r.CarriesCopies() != c.carriesCopies || r.IsImport() != c.isImport {
			t.Errorf("route %#x: CarriesCopies, IsImport = %t, %t; want %t, %t", r, r.CarriesCopies(), r.IsImport(), c.carriesCopies, c.isImport)
		}
		if got := c.route.Shard(); (got == 7) == c.isImport {
			t.Errorf("route %#x: Shard() = %d, want 7 unless the route is an import", c.route, got)
		}
	}
}
