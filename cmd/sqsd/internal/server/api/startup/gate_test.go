package startup

import (
	"net/http"
	"net/http/httptest"
	"testing"
	"testing/synctest"
	"time"
)

func TestRequestWaitsForStartupOrTimesOut(t *testing.T) {
	for name, c := range map[string]struct {
		decide   func(*Gate)
		waits    time.Duration
		admitted bool
	}{
		"opens":   {(*Gate).Open, time.Second, true},
		"fails":   {(*Gate).Fail, time.Second, false},
		"is slow": {func(*Gate) {}, maxWait, false},
	} {
		synctest.Test(t, func(t *testing.T) {
			g, w, began := NewGate(), httptest.NewRecorder(), time.Now()
			time.AfterFunc(time.Second, func() { c.decide(g) })
			admitted := g.Admit(w, httptest.NewRequest(http.MethodPost, "/", nil))
			if took := time.Since(began); admitted != c.admitted || took != c.waits || admitted == (w.Code == http.StatusServiceUnavailable) {
				t.Errorf("the node %s: admitted is %t after %v, with status %d", name, admitted, took, w.Code)
			}
		})
	}
}
