package server

import (
	"bytes"
	_ "embed"
	"maps"
	"net/netip"
	"testing"
	"time"

	"sqsd/cmd/sqsd/internal/server/transport"
)

var someRoutes = transport.Routes{2: netip.MustParseAddrPort("192.0.2.2:7001"), 3: netip.MustParseAddrPort("[2001:db8::3]:7001")}

// goldenRoutes holds someRoutes, saved at goldenTime.
//
//go:embed testdata/peer-routes-1.json
var goldenRoutes []byte

var goldenTime = time.Date(2026, 3, 1, 9, 0, 0, 0, time.UTC)

func TestSavedRoutesAreLoadedOnlyOnce(t *testing.T) {
	dir := t.TempDir()
	if err := saveRoutes(dir, someRoutes); err != nil {
		t.Fatal(err)
	}
	if first, second := takeRoutes(dir), takeRoutes(dir); !maps.Equal(first, someRoutes) || second != nil {
		t.Errorf("the first start gets %v, and the second %v", first, second)
	}
}

func TestRoutesMatchTheGoldenFile(t *testing.T) {
	if got, err := encodeRoutes(someRoutes, goldenTime); err != nil || !bytes.Equal(got, bytes.TrimSpace(goldenRoutes)) {
		t.Errorf("encoded %s, %v; want %s", got, err, goldenRoutes)
	}
	if got := decodeRoutes(goldenRoutes, goldenTime.Add(maxRoutesAge)); !maps.Equal(got, someRoutes) {
		t.Errorf("decoded %v, want %v", got, someRoutes)
	}
}

func TestExpiredOrFutureDatedRoutesAreIgnored(t *testing.T) {
	for _, age := range []time.Duration{2 * maxRoutesAge, -2 * maxRoutesAge} {
		if got := decodeRoutes(goldenRoutes, goldenTime.Add(age)); got != nil {
			t.Errorf("at the age of %v: got %v", age, got)
		}
	}
}

func TestRoutesOfAnotherVersionAreIgnored(t *testing.T) {
	if got := decodeRoutes(bytes.Replace(goldenRoutes, []byte(`"version":1`), []byte(`"version":2`), 1), goldenTime); got != nil {
		t.Errorf("got %v", got)
	}
}

func FuzzRoutes(f *testing.F) {
	f.Add(goldenRoutes)
	f.Fuzz(func(t *testing.T, content []byte) {
		routes := decodeRoutes(content, goldenTime)
		again, err := encodeRoutes(routes, goldenTime)
		if err != nil || !maps.Equal(decodeRoutes(again, goldenTime), routes) {
			t.Errorf("%v does not survive its encoding %s: %v", routes, again, err)
		}
	})
}
