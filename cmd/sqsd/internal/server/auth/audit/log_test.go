package audit

import (
	"log/slog"
	"net/http/httptest"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"sqsd/wire"
	"sqsd/wire/httpapi"
)

func TestRejectedCallersDoNotFloodAuditLog(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var log strings.Builder
		l := New(slog.New(slog.NewTextHandler(&log, nil)))
		refuse := func(code wire.Code, times int) {
			for range times {
				l.Request(httptest.NewRequest("POST", "/", nil), &httpapi.Observed{Caller: "AKIA", Err: wire.Errorf(code, "no")})
			}
		}
		for range 2 {
			refuse(wire.InvalidSignature, 1000)
			refuse(wire.ExpiredToken, 1)
			time.Sleep(rejectionInterval)
			synctest.Wait()
		}
		for part, want := range map[string]int{"\n": 4, "callers=1000": 2, "callers=1\n": 2, "outcome=SignatureDoesNotMatch caller=AKIA": 2} {
			if got := strings.Count(log.String(), part); got != want {
				t.Errorf("%q stands in the log %d times, want %d:\n%s", part, got, want, &log)
			}
		}
	})
}
