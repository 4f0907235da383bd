package encrypt

import (
	"context"
	"encoding/base64"
	"log/slog"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"sqsd/node/queue"
)

// hidingStore has messages that only a full scan finds.
type hidingStore struct {
	hidden             atomic.Value // []queue.KeyUse
	samples, fullScans atomic.Int64
}

func (s *hidingStore) KeysInUse(_ context.Context, sample bool) ([]queue.KeyUse, error) {
	if sample {
		s.samples.Add(1)
		return nil, nil
	}
	s.fullScans.Add(1)
	hidden, _ := s.hidden.Load().([]queue.KeyUse)
	return slices.Clone(hidden), nil
}

// watchedKeys returns two keys that are being watched, and a function that lets time pass.
func watchedKeys(t *testing.T, store Store) (k *Keys, pass func(time.Duration)) {
	k, err := Open(t.Context(), "", nil, slog.New(slog.DiscardHandler))
	if err != nil {
		t.Fatal(err)
	}
	line := func(letter string) string {
		return base64.StdEncoding.EncodeToString([]byte(strings.Repeat(letter, secretLength))) + "\n"
	}
	r, err := parse(line("a") + line("b"))
	if err != nil {
		t.Fatal(err)
	}
	k.ring.Store(r)
	go k.WatchUse(t.Context(), store)
	return k, func(d time.Duration) {
		<-time.After(d)
		synctest.Wait()
	}
}

func TestUnchangedKeysDoNotTriggerFullScan(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		store := &hidingStore{}
		_, pass := watchedKeys(t, store)
		if pass(time.Hour); store.fullScans.Load() != 0 {
			t.Errorf("%d full scans", store.fullScans.Load())
		}
	})
}

func TestRemovedKeyIsReportedUntilItsLastMessageIsGone(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		store := &hidingStore{}
		k, pass := watchedKeys(t, store)
		pass(time.Hour)
		keys := k.ring.Load().keys
		old, kept := keys[0].String(), keys[1].String()
		store.hidden.Store([]queue.KeyUse{{Key: old, Queue: "mail"}, {Key: kept, Queue: "mail"}, {Key: old, Queue: "jobs"}})
		k.ring.Store(&ring{keys: keys[1:]})
		k.reloaded <- struct{}{}
		for _, d := range []time.Duration{0, time.Hour} {
			if pass(d); !slices.Equal(k.Missing(), []MissingKey{{old, "jobs", 2}}) {
				t.Errorf("after %v: %v", d, k.Missing())
			}
		}
		store.hidden.Store([]queue.KeyUse{})
		pass(checkWhileMissing)
		scans := store.fullScans.Load()
		if pass(time.Hour); len(k.Missing()) > 0 || store.fullScans.Load() != scans {
			t.Errorf("without the messages: %v, and %d more full scans", k.Missing(), store.fullScans.Load()-scans)
		}
	})
}

func TestNodeWithoutKeysStopsSampling(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		store := &hidingStore{}
		k, pass := watchedKeys(t, store)
		k.ring.Store(&ring{off: true})
		pass(time.Hour)
		samples := store.samples.Load()
		if pass(time.Hour); samples == 0 || store.samples.Load() != samples {
			t.Errorf("%d samples in the first hour, and %d in the second", samples, store.samples.Load()-samples)
		}
	})
}
