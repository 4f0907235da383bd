package oidc

import (
	"context"
	"errors"
	"log/slog"
	"maps"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/go-jose/go-jose/v4"
)

const (
	// minFetchInterval bounds the requests to an issuer that tokens with unknown keys can cause.
	minFetchInterval = 10 * time.Second
	// refreshInterval bounds how long a key that the issuer has withdrawn stays valid. After a failure, retryInterval applies.
	refreshInterval, retryInterval = 5 * time.Minute, 30 * time.Second
)

// Record is an issuer as one version of the user database has it. A fetch counts only while the record from before its start is current.
// A slow response, or one that a node could not store, would otherwise bring back a key that the issuer has since withdrawn.
type Record struct {
	Issuer
	// Epoch changes with each revocation of one of the issuer's roles, also if the stored keys stay the same.
	Epoch string
}

// errOutdated is the result of a fetch whose record has changed.
var errOutdated = errors.New("the issuer has changed during the fetch")

// Keyring has the keys of a node's issuers. It is safe for concurrent use.
type Keyring struct {
	// store replaces an issuer's keys in the user database, unless its record has changed. The keyring does not wait for it.
	store  func(since Record, keys string)
	logger *slog.Logger
	// verifying limits unauthenticated clients to one core.
	verifying sync.Mutex

	mu      sync.Mutex
	issuers map[string]*entry
}

// entry is an issuer. Keyring.mu guards its fields.
type entry struct {
	stored  Record
	keys    []jose.JSONWebKey // those of stored, or of a later fetch
	next    *fetch            // has not started yet
	started time.Time         // of the latest fetch
	err     error             // its result
	fetched KeySet            // by the latest fetch that has succeeded
}

// fetch is one request for an issuer's keys. Callers share it only until it starts, so it sees every key that preceded their tokens.
type fetch struct {
	done    chan struct{}
	err     error
	waiters atomic.Int32
}

// NewKeyring returns a keyring without issuers.
func NewKeyring(store func(since Record, keys string), logger *slog.Logger) *Keyring {
	return &Keyring{store: store, logger: logger}
}

// Update installs the issuers of a new version of the user database. It does not block.
func (k *Keyring) Update(all []Record) {
	k.mu.Lock()
	defer k.mu.Unlock()

	issuers := map[string]*entry{}
	for _, i := range all {
		e := k.issuers[i.Name]
		if e == nil || !e.stored.IsSameParty(i.Issuer) {
			e = &entry{}
		}
		if e.stored != i {
			e.stored = i
			e.keys = usableKeys(i.Keys)
		}
		issuers[i.Name] = e
	}
	k.issuers = issuers
}

// get returns an issuer and its keys. The entry is nil if there is no such issuer.
func (k *Keyring) get(name string) (*entry, Issuer, []jose.JSONWebKey) {
	k.mu.Lock()
	defer k.mu.Unlock()
	e := k.issuers[name]
	if e == nil {
		return nil, Issuer{}, nil
	}
	return e, e.stored.Issuer, e.keys
}

// refresh returns the next fetch of an issuer's keys.
func (k *Keyring) refresh(e *entry) *fetch {
	k.mu.Lock()
	defer k.mu.Unlock()
	if e.next == nil {
		e.next = &fetch{done: make(chan struct{})}
		time.AfterFunc(minFetchInterval-time.Since(e.started), func() { k.run(e) })
	}
	return e.next
}

func (k *Keyring) run(e *entry) {
	k.mu.Lock()
	f := e.next
	since := e.stored
	e.next = nil
	e.started = time.Now()
	k.mu.Unlock()

	set, err := since.CurrentKeys(context.Background())
	f.err = k.finish(e, since, set, err)
	close(f.done)

	if f.err == nil && set.Text != since.Keys {
		k.store(since, set.Text)
	}
}

// finish records the result of a fetch. It returns nil if the node now uses the fetched keys.
func (k *Keyring) finish(e *entry, since Record, set KeySet, err error) error {
	k.mu.Lock()
	defer k.mu.Unlock()
	if err != nil && e.err == nil {
		k.logger.Warn("cannot fetch the keys of an issuer; its stored keys stay valid", "issuer", since.Name, "error", err)
	}
	e.err = err
	if err != nil {
		return err
	}

	if len(set.Skipped) > 0 && !slices.Equal(set.Skipped, e.fetched.Skipped) {
		k.logger.Info("an issuer has keys that cannot verify tokens", "issuer", since.Name, "keys", strings.Join(set.Skipped, "; "))
	}
	e.fetched = set

	if e.stored != since && e.stored.Keys != set.Text {
		return errOutdated
	}
	e.keys = usableKeys(set.Text)
	return nil
}

// Run refreshes the keys until ctx ends.
func (k *Keyring) Run(ctx context.Context) {
	for tick := time.Tick(retryInterval); ; {
		select {
		case <-ctx.Done():
			return
		case <-tick:
		}

		for _, e := range k.due() {
			k.refresh(e)
		}
	}
}

func (k *Keyring) due() (all []*entry) {
	k.mu.Lock()
	defer k.mu.Unlock()
	for _, e := range k.issuers {
		isUnconfirmed := e.fetched.Text != e.stored.Keys // the fetch was not stored, or another one has overtaken it
		isStale := e.err != nil || isUnconfirmed || time.Since(e.started) >= refreshInterval
		if isStale && e.stored.Source != File {
			all = append(all, e)
		}
	}
	return all
}

// Failures lists the issuers whose latest fetch has failed, by name. The errors are in the log, because they have addresses.
func (k *Keyring) Failures() (all []string) {
	k.mu.Lock()
	defer k.mu.Unlock()
	for _, name := range slices.Sorted(maps.Keys(k.issuers)) {
		if k.issuers[name].err != nil {
			all = append(all, name)
		}
	}
	return all
}
