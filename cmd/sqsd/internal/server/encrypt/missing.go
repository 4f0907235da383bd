package encrypt

import (
	"cmp"
	"context"
	"slices"
	"time"

	"sqsd/node/queue"
)

// A node reports a key that its file lacks although its replicas store messages that need it, before a consumer runs into them. It does not
// reject such a file, because destroying a key is also how an operator erases messages.

// MissingKey is such a key. Nodes exchange it as JSON.
type MissingKey struct {
	Key    string `json:"key"`
	Queue  string `json:"queue"`  // one of the queues that need it
	Queues int    `json:"queues"` // their number
}

// RestoreAdvice says what to do about a missing key.
const RestoreAdvice = "put the key back in its place in the --encryption-keys file; if the key is lost, delete the messages, " +
	"or start with --forget-encryption-keys to let them become dead letters"

// Store is the replicas of a node.
type Store interface {
	KeysInUse(ctx context.Context, sample bool) ([]queue.KeyUse, error)
}

// Checks are frequent at first, while the replicas catch up, and again while a key is missing, so that the report ends with its cause.
const firstCheck, checkWhileMissing, checkAtLeast = 500 * time.Millisecond, 10 * time.Second, 10 * time.Minute

// WatchUse compares the keys with the stored messages until ctx ends. It reads only a sample, unless a key has left the file while the node
// ran: a restart must not cost more with a larger backlog.
func (k *Keys) WatchUse(ctx context.Context, store Store) {
	checked := k.ring.Load()
	isKeyRemoved := false
	for interval, rest := firstCheck, time.Duration(0); ; {
		due := time.After(max(interval, rest))
		if interval == checkAtLeast && len(checked.keys) == 0 { // a node that does not encrypt stops searching once it has caught up
			due = nil
		}

		select {
		case <-ctx.Done():
			return
		case <-k.reloaded:
			interval = firstCheck
		case <-due:
		}

		r := k.ring.Load()
		began := time.Now()
		isKeyRemoved = isKeyRemoved || slices.ContainsFunc(checked.keys, func(old *key) bool { return !r.hasID(old.String()) })
		checked = r

		missing, err := r.findMissing(ctx, store, true)
		if err == nil && len(missing) == 0 && isKeyRemoved {
			missing, err = r.findMissing(ctx, store, false)
			isKeyRemoved = err != nil || len(missing) > 0
		}
		if err == nil {
			k.report(missing)
		}

		// Back off, and spend at most about a twentieth of the time on checks.
		interval = min(3*interval, checkAtLeast)
		rest = min(20*time.Since(began), checkAtLeast)
		if err != nil || len(missing) > 0 {
			interval = min(interval, checkWhileMissing)
		}
	}
}

func (r *ring) hasID(id string) bool {
	return slices.ContainsFunc(r.keys, func(k *key) bool { return k.String() == id })
}

// findMissing ignores the keys that the node has only in memory, which its next restart loses.
func (r *ring) findMissing(ctx context.Context, store Store, sample bool) (missing []MissingKey, err error) {
	uses, err := store.KeysInUse(ctx, sample)
	slices.SortFunc(uses, func(a, b queue.KeyUse) int { return cmp.Or(cmp.Compare(a.Key, b.Key), cmp.Compare(a.Queue, b.Queue)) })
	for _, use := range slices.Compact(uses) {
		switch last := len(missing) - 1; {
		case r.hasID(use.Key):
		case last >= 0 && missing[last].Key == use.Key:
			missing[last].Queues++
		default:
			missing = append(missing, MissingKey{use.Key, use.Queue, 1})
		}
	}
	return missing, err
}

// report publishes the result of a check, and logs what is new in it.
func (k *Keys) report(missing []MissingKey) {
	before := *k.missing.Swap(&missing)
	for _, m := range missing {
		if !slices.ContainsFunc(before, func(old MissingKey) bool { return old.Key == m.Key }) {
			k.logger.Error("stored messages need an encryption key that is missing: "+RestoreAdvice, "key", m.Key, "queue", m.Queue,
				"queues", m.Queues)
		}
	}
	if len(before) > 0 && len(missing) == 0 {
		k.logger.Info("no stored message needs a missing encryption key any more")
	}
}

// Missing returns the result of the latest check, sorted by key.
func (k *Keys) Missing() []MissingKey { return *k.missing.Load() }
