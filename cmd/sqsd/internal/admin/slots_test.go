package admin

import (
	"context"
	"net"
	"net/http"
	"net/http/httptest"
	"testing"
	"testing/synctest"
	"time"
)

func TestListingBeyondTheLimitWaitsForASlot(t *testing.T) {
	for name, c := range map[string]struct {
		busyFor time.Duration
		at      net.Addr
		want    int
	}{
		"a slot becomes free":    {slotWait / 2, &net.TCPAddr{}, http.StatusOK},
		"all slots stay busy":    {2 * slotWait, &net.TCPAddr{}, http.StatusServiceUnavailable},
		"the socket has its own": {2 * slotWait, &net.UnixAddr{Net: "unix"}, http.StatusOK},
	} {
		synctest.Test(t, func(t *testing.T) {
			busy, cancel := context.WithTimeout(t.Context(), c.busyFor)
			defer cancel()
			h := limitListing(http.HandlerFunc(func(http.ResponseWriter, *http.Request) { <-busy.Done() }))
			r, w := httptest.NewRequest(http.MethodGet, "/queues", nil), httptest.NewRecorder()
			for range maxListings {
				go h.ServeHTTP(httptest.NewRecorder(), r)
			}
			synctest.Wait()
			if h.ServeHTTP(w, r.WithContext(context.WithValue(t.Context(), http.LocalAddrContextKey, c.at))); w.Code != c.want {
				t.Errorf("%s: status %d, want %d", name, w.Code, c.want)
			}
		})
	}
}
