package flow

import (
	"log/slog"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"sqsd/wire"
)

func loggingController() (*Controller, *strings.Builder) {
	log, rt := &strings.Builder{}, testRuntime{start: time.Now()}
	return New(Config{CallTimeout: time.Second, Runtime: rt, Logger: slog.New(slog.NewTextHandler(log, nil))}), log
}

func TestOverloadWarningNamesOnlyHeavyQueuesAndTopics(t *testing.T) {
	c, log := loggingController()
	for _, d := range []Demand{
		{"jobs", 2 << 20}, {wire.Topic("news").Key(), 3 << 20}, {"light", 100},
		{"\x1b[2J<b>", 9 << 20}, {"~a,b", 9 << 20}, {strings.Repeat("q", 81), 9 << 20}, {"client 1", 9 << 20}, {"", 9 << 20},
	} {
		c.requests.Charge(d.Key, d.Bytes)
	}
	c.CountRejectionOf("light")
	if want := `heaviest="topic news, queue jobs"`; !strings.Contains(log.String(), want) {
		t.Errorf("the log lacks %s: %s", want, log)
	}
}

func TestOverloadWarningNamesARejectedQueueThatHoldsNothing(t *testing.T) {
	for key, want := range map[string]string{"jobs": `affected="queue jobs"`, "client 1": "affected=unknown"} {
		c, log := loggingController()
		c.CountRejectionOf(key)
		if !strings.Contains(log.String(), "heaviest=unknown "+want) {
			t.Errorf("the log lacks %s: %s", want, log)
		}
	}
}

type stalledConn chan struct{}

func (stalledConn) Watch()   {}
func (c stalledConn) Abort() { close(c) }

func TestEachWarningIsLoggedOnceAMinute(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, log := loggingController()
		for c.rt.Elapsed() < 150*time.Second {
			c.CountRejectionOf("jobs")
			conn := make(stalledConn)
			client := c.NewClient(conn)
			client.Respond(1 << 20)
			<-conn
			client.End(false)
		}
		for _, warning := range []string{"is overloaded", "too slow"} {
			if got := strings.Count(log.String(), warning); got != 3 {
				t.Errorf("%q was logged %d times, want 3", warning, got)
			}
		}
	})
}
