package audit

import (
	"log/slog"
	"net/http/httptest"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"sqsd/wire/httpapi"
)

func TestPeeksAreLoggedOnceAMinuteForEachCallerAndQueue(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var out strings.Builder
		l := New(slog.New(slog.NewTextHandler(&out, nil)))
		for minute := 1; minute <= 2; minute++ {
			for _, p := range []peek{{caller: "a", queue: "q"}, {caller: "a", queue: "q"}, {caller: "b", queue: "q"}, {caller: "a", queue: "r"}} {
				l.Request(httptest.NewRequest("POST", "/", nil), &httpapi.Observed{Caller: p.caller, Queue: p.queue, Action: "Peek"})
			}
			if got := strings.Count(out.String(), "action=Peek"); got != 3*minute {
				t.Errorf("minute %d: %d lines, want %d", minute, got, 3*minute)
			}
			<-time.After(peekInterval + time.Second)
		}
	})
}
