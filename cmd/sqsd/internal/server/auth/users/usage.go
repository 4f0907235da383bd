package users

import (
	"context"
	"errors"
	"fmt"
	"hash/crc32"
	"io/fs"
	"maps"
	"os"
	"slices"
	"sync"
	"time"

	"github.com/go-json-experiment/json"

	"sqsd/cmd/sqsd/internal/server/datadir"
	"sqsd/node/task"
	"sqsd/node/task/goroutine"
)

// Usage records the UTC day on which each access key was last used. Each node tracks its own requests in a local file and merges the
// records of its peers. Usage therefore costs no log entry, and little is lost when a node leaves permanently.
type Usage struct {
	// Since is the day from which the record is complete.
	Since string            `json:"since"`
	Days  map[string]string `json:"days"` // by access key
}

// usesFormat is the file's version. Files that predate the version field have the same format.
const usesFormat = 1

// usesFile is the content of the usage file.
type usesFile struct {
	Format int `json:"format"`
	Usage
	// Checksum keeps a corrupt date from spreading to the peers. The files of releases up to 0.4.0 have none.
	Checksum uint32 `json:"checksum,omitzero"`
}

func (u Usage) checksum() uint32 {
	text, _ := json.Marshal(u, json.Deterministic(true)) // cannot fail
	return crc32.ChecksumIEEE(text)
}

// read loads the usage from the file.
func (u *uses) read() error {
	text, err := os.ReadFile(u.cfg.File)
	if err != nil {
		return err
	}

	var f usesFile
	if err := json.Unmarshal(text, &f); err != nil {
		return err
	}

	if f.Format > usesFormat {
		return fmt.Errorf("%s has format %d, but this sqsd supports formats up to %d", u.cfg.File, f.Format, usesFormat)
	}
	if f.Checksum != 0 && f.Checksum != f.checksum() {
		return fmt.Errorf("%s does not match its checksum", u.cfg.File)
	}

	u.known = f.Usage
	return nil
}

// UsageQuery is the peer query for another node's usage. Its text is part of the protocol between nodes.
const UsageQuery = "when were keys used?"

const (
	// always is before the first day of any cluster.
	always = "1970-01-01"
	// noteEvery is the interval at which usage is saved, and learnEvery the interval at which it is fetched from peers.
	noteEvery, learnEvery = 5 * time.Second, time.Minute
)

// UsageConfig configures usage tracking.
type UsageConfig struct {
	File     string // path of the usage file
	New      bool   // the node has never served a request
	Unsigned bool   // authentication is off, so usage is unknown
	// Others sends the usage query to all reachable nodes. It may be nil.
	Others func(context.Context) (answers [][]byte)
}

// uses is the key usage known to this node.
type uses struct {
	cfg UsageConfig

	mu    sync.Mutex
	known Usage
	saved bool // the file is up to date
}

func today() string { return time.Now().UTC().Format(time.DateOnly) }

// tomorrow returns the next UTC day. If usage is missing now, that is the first day whose record can be complete.
func tomorrow() string { return time.Now().UTC().AddDate(0, 0, 1).Format(time.DateOnly) }

// OpenUsage loads the usage file.
func (r *Registry) OpenUsage(cfg UsageConfig) {
	u := &r.uses
	u.mu.Lock()
	defer u.mu.Unlock()

	u.cfg = cfg
	err := u.read()
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		r.logger.Warn("cannot read the access key usage file; last-used dates are lost", "error", err)
	}
	u.saved = err == nil

	switch {
	case err == nil && u.known.Since != "":
	case cfg.New:
		u.known.Since = always
	default:
		u.known.Since = tomorrow()
	}
	if u.known.Days == nil {
		u.known.Days = map[string]string{}
	}
}

// WasAlwaysSigned reports whether a usage file shows that its server has never run without authentication.
func WasAlwaysSigned(file string) bool {
	u := uses{cfg: UsageConfig{File: file}}
	return u.read() == nil && u.known.Since == always
}

// TrackUsage records key usage until ctx ends.
func (r *Registry) TrackUsage(ctx context.Context) {
	for round, goesOn := 1, true; goesOn; round++ {
		goesOn = task.Pause(ctx, goroutine.Runtime{}, noteEvery)
		if goesOn && round%int(learnEvery/noteEvery) == 0 {
			r.learnUses(ctx)
		}
		r.noteUses(*r.replicated.Load())
		r.saveUses()
	}
}

// noteUses records the keys that have signed a request since its last call.
func (r *Registry) noteUses(holders map[string]holder) {
	if r.uses.cfg.Unsigned {
		r.uses.merge(Usage{Since: tomorrow()})
	}
	for key, h := range holders {
		if h.Used.Load() {
			h.Used.Store(false)
			r.uses.merge(Usage{always, map[string]string{key: today()}})
		}
	}
}

// learnUses fetches the usage of other nodes.
func (r *Registry) learnUses(ctx context.Context) {
	if r.uses.cfg.Others == nil {
		return
	}
	for _, answer := range r.uses.cfg.Others(ctx) {
		var u Usage
		if json.Unmarshal(answer, &u) == nil {
			r.uses.merge(u)
		}
	}
}

// merge keeps the later days.
func (u *uses) merge(more Usage) {
	u.mu.Lock()
	defer u.mu.Unlock()
	if more.Since > u.known.Since {
		u.known.Since = more.Since
		u.saved = false
	}
	for key, day := range more.Days {
		if day > u.known.Days[key] {
			u.known.Days[key] = day
			u.saved = false
		}
	}
}

// UsageResponse returns this node's response to the usage query.
func (r *Registry) UsageResponse() []byte {
	r.noteUses(*r.replicated.Load())
	r.uses.mu.Lock()
	defer r.uses.mu.Unlock()
	answer, _ := json.Marshal(r.uses.known) // cannot fail
	return answer
}

// saveUses writes the file if usage has changed, which happens once a day per key. It omits deleted keys.
func (r *Registry) saveUses() {
	u := &r.uses
	u.mu.Lock()
	if u.saved {
		u.mu.Unlock()
		return
	}

	if d, err := parse(r.db.Latest().Document); err == nil && len(d.Users)+len(d.Roles) > 0 {
		maps.DeleteFunc(u.known.Days, func(key, _ string) bool { return !d.has(key) })
	}
	text, err := json.Marshal(usesFile{usesFormat, u.known, u.known.checksum()}, json.Deterministic(true))
	u.saved = true // a failed write is retried at the next change
	u.mu.Unlock()  // others need not wait for the disk

	if err == nil {
		err = datadir.WriteFile(u.cfg.File, 0o600, datadir.Bytes(text))
	}
	if err != nil {
		r.logger.Warn("cannot write the access key usage file", "error", err)
	}
}

// has reports whether a key exists.
func (d *Document) has(accessKey string) bool {
	isOfRole := slices.ContainsFunc(d.Roles, func(r *Role) bool { return r.Key.ID == accessKey })
	return isOfRole || slices.ContainsFunc(d.Users, func(u *User) bool {
		return slices.ContainsFunc(u.Keys, func(k *Key) bool { return k.ID == accessKey })
	})
}

// tell annotates keys with their usage.
func (u *uses) tell(all *Document) {
	u.mu.Lock()
	defer u.mu.Unlock()
	for _, r := range all.Roles {
		r.LastUsed = u.known.Days[r.Key.ID]
	}

	for _, user := range all.Users {
		for _, k := range user.Keys {
			k.LastUsed = u.known.Days[k.ID]
			if k.LastUsed == "" && u.known.Since <= today() {
				k.UnusedSince = max(u.known.Since, k.Created.UTC().Format(time.DateOnly))
			}
		}
	}
}

// Use describes when the key was last used, for display.
func (k *Key) Use() string {
	switch {
	case k.LastUsed != "":
		return k.LastUsed
	case k.UnusedSince == "": // usage is unknown
		return "-"
	case k.UnusedSince <= k.Created.UTC().Format(time.DateOnly):
		return "never"
	}
	return "not since " + k.UnusedSince
}
