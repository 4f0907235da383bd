package admin

import (
	"testing"
	"time"

	"sqsd/node/replica"
	"sqsd/wire"
)

func TestPauseEndsOnTimeAlthoughTheStatusLags(t *testing.T) {
	for end, want := range map[wire.Time]string{
		0: "", 60_000: "", 61_000: "paused until 1970-01-01 00:01:01 UTC", wire.Forever: "paused until resumed",
	} {
		var q replica.QueueStatus
		if q.PauseEnd = end; PauseOf(&q, time.Unix(60, 0)).String() != want {
			t.Errorf("end %d: got %q, want %q", end, PauseOf(&q, time.Unix(60, 0)), want)
		}
	}
}
