package admin

import (
	"context"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"strings"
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

// unreadResponse is the response to a client that reads nothing until it resumes.
type unreadResponse struct {
	*httptest.ResponseRecorder
	resumed <-chan struct{}
	expired chan struct{}
}

func (w unreadResponse) SetWriteDeadline(time.Time) error {
	close(w.expired)
	return nil
}

func (w unreadResponse) Write(p []byte) (int, error) {
	select {
	case <-w.resumed:
		return w.ResponseRecorder.Write(p)
	case <-w.expired:
		return 0, os.ErrDeadlineExceeded
	}
}

func listingOf(body string) (http.Handler, *http.Request) {
	list := func(w http.ResponseWriter, _ *http.Request) { _, _ = io.WriteString(w, body) }
	return limitListing(http.HandlerFunc(list)), httptest.NewRequest(http.MethodGet, "/metrics/queues", nil)
}

func TestClientsThatDoNotReadLoseTheirSlots(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h, r := listingOf("metrics")
		for range 2 * maxListings {
			go h.ServeHTTP(unreadResponse{httptest.NewRecorder(), t.Context().Done(), make(chan struct{})}, r)
		}
		synctest.Wait()

		w := httptest.NewRecorder()
		if h.ServeHTTP(w, r); w.Body.String() != "metrics" {
			t.Errorf("a client that reads got status %d and %q", w.Code, w.Body)
		}
	})
}

func TestClientMayPauseWhileASlotIsFree(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		body := strings.Repeat("m", 3*stallBytes+1)
		h, r := listingOf(body)
		pause, cancel := context.WithTimeout(t.Context(), 30*stallTime)
		defer cancel()

		w := unreadResponse{httptest.NewRecorder(), pause.Done(), make(chan struct{})}
		if h.ServeHTTP(w, r); w.Body.String() != body {
			t.Errorf("the client got %d of %d bytes", w.Body.Len(), len(body))
		}
	})
}
