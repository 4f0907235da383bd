package sim

import (
	"testing"
	"time"

	"sqsd/sim/internal/engine"
)

func TestImportedDeadLetterIsDeliveredWhenItsPauseEnds(t *testing.T) {
	defer engine.SeedRaft(1)()
	for _, leads := range [][2]time.Duration{{0, 0}, {day, 0}, {0, day}, {day, day}} {
		if v := engine.Catch(func() { importPausedDeadLetter(engine.NewRandom(1, "test"), leads[0], leads[1]) }); v != nil {
			t.Error(v)
		}
	}
}
