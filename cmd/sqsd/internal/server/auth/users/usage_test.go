package users

import (
	"context"
	"log/slog"
	"os"
	"path/filepath"
	"testing"
	"testing/synctest"
	"time"

	"sqsd/node/access/iam"
)

// A key may be reported as unused only if no node can have served a request with it.
func TestKeyIsNotReportedUnusedForUntrackedDays(t *testing.T) {
	const first, second = "2026-12-01", "2026-12-10"
	created, _ := time.Parse(time.DateOnly, "2026-12-05")
	for _, c := range []struct {
		name, says string
		known      Usage
	}{
		{"all nodes have noted all of its time", "never", Usage{Since: first}},
		{"one has begun later", "not since " + second, Usage{Since: second}},
		{"it was used", first, Usage{Since: second, Days: map[string]string{"k": first}}},
		{"uses are missing now", "-", Usage{Since: tomorrow()}},
		{"the server says nothing", "-", Usage{}},
	} {
		k := &Key{ID: "k", Created: created}
		if c.known.Since != "" {
			u := &uses{known: Usage{Days: map[string]string{}}}
			u.merge(Usage{Since: always})
			u.merge(c.known)
			u.tell(&Document{Users: []*User{{Keys: []*Key{k}}}})
		}
		if k.Use() != c.says {
			t.Errorf("%s: it says %q, want %q", c.name, k.Use(), c.says)
		}
	}
}

func TestUsageFileIsVersioned(t *testing.T) {
	for _, c := range []struct{ file, since string }{
		{`{"since":"2026-12-01"}`, "2026-12-01"},
		{`{"format":1,"since":"2026-12-01"}`, "2026-12-01"},
		{`{"format":1,"since":"2026-12-01","checksum":3701123216}`, "2026-12-01"},
		{`{"format":1,"since":"3026-12-01","checksum":3701123216}`, tomorrow()},
		{`{"format":2,"since":"2026-12-01"}`, tomorrow()},
	} {
		r, file := New(iam.Account{}, slog.New(slog.DiscardHandler)), filepath.Join(t.TempDir(), "uses")
		if err := os.WriteFile(file, []byte(c.file), 0o600); err != nil {
			t.Fatal(err)
		}
		if r.OpenUsage(UsageConfig{File: file}); r.uses.known.Since != c.since {
			t.Errorf("%s: uses are known since %s, want %s", c.file, r.uses.known.Since, c.since)
		}
	}
}

func TestUsageSurvivesRestartAndMergesFromPeers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		file := filepath.Join(t.TempDir(), "uses")
		start := func(isNew bool, answers ...string) (known Usage) {
			r := New(iam.Account{}, slog.New(slog.DiscardHandler))
			ctx, end := context.WithCancel(t.Context())
			r.OpenUsage(UsageConfig{File: file, New: isNew, Others: func(context.Context) (all [][]byte) {
				for _, a := range answers {
					all = append(all, []byte(a))
				}
				return all
			}})
			go r.TrackUsage(ctx)
			time.Sleep(learnEvery + noteEvery)
			end()
			synctest.Wait()
			return r.uses.known
		}
		if known := start(true, `{"since":"1970-01-01","days":{"k":"1999-12-31"}}`); known.Since != always || known.Days["k"] != "1999-12-31" {
			t.Errorf("a new node knows %v", known)
		}
		if known := start(false); known.Since != always || known.Days["k"] != "1999-12-31" {
			t.Errorf("after a restart it knows %v", known)
		}
	})
}
