package audit

import (
	"io"
	"log/slog"
	"strconv"
	"strings"
	"testing"
	"testing/synctest"
	"time"
)

func because() string { return "no" }

func TestDeniedCopiesDoNotFloodTheLog(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var log strings.Builder
		l := New(slog.New(slog.NewTextHandler(&log, nil)))
		for range 11 {
			for queue := range maxRoutes + 900 {
				l.DeniedCopy("news", strconv.Itoa(queue), false, because)
			}
			time.Sleep(2 * rejectionInterval)
		}
		time.Sleep(3 * routeInterval)
		synctest.Wait()
		for end, want := range map[string]int{"": 2 * (maxRoutes + 1), "=1": maxRoutes, "=10": maxRoutes, "=900": 1, "=9000": 1} {
			if got := strings.Count(log.String(), end+"\n"); got != want {
				t.Errorf("%d lines end with %q, want %d", got, end, want)
			}
		}
		if len(l.denied) > 0 {
			t.Errorf("%d idle routes remain", len(l.denied))
		}
	})
}

func TestStalledLogDoesNotBlockCopies(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		unread, w := io.Pipe()
		defer unread.Close()
		l := New(slog.New(slog.NewTextHandler(w, nil)))
		l.reject(rejection{}, nil)
		time.Sleep(2 * rejectionInterval)
		if !l.mu.TryLock() {
			t.Error("the writer holds the lock that Delivery needs")
		}
	})
}
