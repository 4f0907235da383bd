package world

import (
	"testing"
	"time"

	"sqsd/sim/internal/engine"
)

func TestImportedDeadLetterIsDeliveredWhenItsPauseEnds(t *testing.T) {
	defer engine.SeedRaft(1)()
	for _, leads := range [][2]time.Duration{{0, 0}, {day, 0}, {0, day}, {day, day}} {
		if v := engine.Catch(func() { importPausedDeadLetter(nil, engine.NewRandom(1, "test"), leads[0], leads[1]) }); v != nil {
			t.Error(v)
		}
	}
}

func TestImportedDeduplicationIDEndsByTheClock(t *testing.T) {
	defer engine.SeedRaft(1)()
	for _, leads := range [][2]time.Duration{{0, 0}, {day, 0}, {0, day}, {day, day}} {
		for _, age := range []time.Duration{time.Minute, time.Hour, day + time.Minute} {
			if v := engine.Catch(func() { importDeduplicationID(nil, engine.NewRandom(1, "test"), leads[0], leads[1], age) }); v != nil {
				t.Error(v)
			}
		}
	}
}

func TestImportedDelaysEndByTheClock(t *testing.T) {
	defer engine.SeedRaft(1)()
	for _, leads := range [][2]time.Duration{{0, 0}, {day, 0}, {0, day}, {day, day}} {
		for _, age := range []time.Duration{5 * time.Minute, time.Hour} {
			if v := engine.Catch(func() { importDelays(nil, engine.NewRandom(1, "test"), leads[0], leads[1], age) }); v != nil {
				t.Error(v)
			}
		}
	}
}

func TestImportOfWrittenFiles(t *testing.T) {
	defer engine.SeedRaft(1)()
	if v := engine.Catch(func() { importWrittenFiles(nil, engine.NewRandom(1, "test")) }); v != nil {
		t.Error(v)
	}
}
