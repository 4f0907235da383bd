package admin

import (
	"log/slog"
	"net/http"
	"net/http/httptest"
	"testing"

	"sqsd/node/daemon"
	"sqsd/node/task/goroutine"
)

func TestJoiningNodeReportsWhyItWaitsAndStaysLive(t *testing.T) {
	o := New(daemon.New(daemon.Config{Runtime: goroutine.Runtime{}}), nil, slog.New(slog.DiscardHandler))
	o.all.HandleFunc("/status", func(http.ResponseWriter, *http.Request) {})
	for _, c := range []struct {
		why, path string
		rejected  bool
	}{{"no quorum", "/status", true}, {"no quorum", "/health/live", false}, {"", "/status", false}} {
		o.SetJoinWait(c.why)
		w := httptest.NewRecorder()
		o.http.Handler.ServeHTTP(w, httptest.NewRequest(http.MethodGet, c.path, nil))
		if got, ok := ParseJoinWait(w.Body.String()); ok != c.rejected || ok == (w.Code == http.StatusOK) || (ok && got.Why != c.why) {
			t.Errorf("%+v: got %d %s", c, w.Code, w.Body)
		}
	}
}
