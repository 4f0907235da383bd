package encrypt

import (
	"bytes"
	"cmp"
	"context"
	"crypto/hmac"
	"crypto/sha256"
	"encoding/base64"
	"encoding/hex"
	"errors"
	"fmt"
	"hash"
	"log/slog"
	"slices"
	"strings"
	"sync"
	"sync/atomic"

	"sqsd/cmd/internal/text"
	"sqsd/cmd/sqsd/internal/config/reload"
	"sqsd/cmd/sqsd/internal/config/value"
	"sqsd/cmd/sqsd/internal/server/api/limit"
	"sqsd/node/settings"
	"sqsd/wire"
)

// Keys holds the encryption keys from the last valid version of the key file.
type Keys struct {
	ring   atomic.Pointer[ring]
	failed *limit.LoggedCounter
	latest atomic.Pointer[Failure]

	logger   *slog.Logger
	reloaded chan struct{} // wakes WatchUse
	missing  atomic.Pointer[[]MissingKey]
}

// Open loads a key file, and reloads it on changes until ctx ends. With an empty name, nothing is encrypted, and encrypted messages cannot
// be decrypted. Without an agreement, the file alone decides which keys are used.
func Open(ctx context.Context, name string, agreement *settings.Agreement, logger *slog.Logger) (*Keys, error) {
	k := &Keys{failed: limit.NewLoggedCounter(logger, "cannot decrypt a message"), logger: logger, reloaded: make(chan struct{}, 1)}
	k.missing.Store(new([]MissingKey))
	c := newCluster(agreement)
	k.ring.Store(&ring{off: true, cluster: c})
	if name == "" {
		return k, nil
	}

	return k, reload.Watch(ctx, logger, reload.All(func(contents []string) error {
		r, err := parse(contents[0])
		if err != nil {
			return fmt.Errorf("%s: %w", name, err)
		}

		r.cluster = c
		k.ring.Store(r)
		c.vote(r)
		logger.Info("loaded encryption keys", "file", name, "active", k.String())
		select {
		case k.reloaded <- struct{}{}:
		default:
		}
		return nil
	}, reload.File{Name: name, Secret: true}))
}

// String returns the IDs of the active key and of all keys, or "" if there are none. Nodes compare this text, so it must not change.
func (k *Keys) String() string {
	r := k.ring.Load()
	if len(r.keys) == 0 {
		return ""
	}
	return fmt.Sprintf("%s of %v", r.activeKey(), r.keys)
}

// ring is a parsed key file.
type ring struct {
	keys    []*key
	off     bool // decrypt only
	cluster *cluster
}

const secretLength = 32

func parse(content string) (*ring, error) {
	r := &ring{}
	first := 0 // the line number of the first key
	off := 0   // the line number of the word off
	for number, line := range text.Lines(content) {
		line = value.Unquote(line)
		secret, err := base64.StdEncoding.DecodeString(line)
		switch {
		case line == "" || line[0] == '#':
		case strings.EqualFold(line, "off"):
			r.off = true
			off = number
		case err != nil || len(secret) != secretLength:
			return nil, fmt.Errorf("line %d is not a base64-encoded %d-byte key: restore the line if messages are encrypted with it, "+
				"or generate a new key with openssl rand -base64 %d", number, secretLength, secretLength)
		case first > 0 && off > first:
			return nil, fmt.Errorf("line %d has a key after \"off\" on line %d: remove \"off\" to resume encryption, or move it to the end",
				number, off)
		case !r.has(secret):
			r.keys = append(r.keys, newKey(secret))
			first = cmp.Or(first, number)
		}
	}

	if len(r.keys) == 0 {
		return nil, errors.New("the file contains no key")
	}
	return r, nil
}

func (r *ring) has(secret []byte) bool {
	return slices.ContainsFunc(r.keys, func(k *key) bool { return bytes.Equal(k.secret, secret) })
}

// activeKey returns the key that the file selects, or nil if it turns encryption off.
func (r *ring) activeKey() *key {
	if r.off {
		return nil
	}
	return r.keys[max(0, len(r.keys)-2)]
}

// key is a line of the file.
type key struct {
	id     string // identifies the key in messages
	secret []byte
	macs   sync.Pool // of *mac
}

// mac is an HMAC that has already hashed its key, which halves the cost of a derivation.
type mac struct {
	hash.Hash
	buf []byte
}

const idLength = wire.KeyIDLength

func newKey(secret []byte) *key {
	k := &key{secret: secret}
	k.macs.New = func() any { return &mac{Hash: hmac.New(sha256.New, secret)} }
	id := k.derive("id", "")
	k.id = string(id[:idLength])
	return k
}

// String returns the ID in printable form.
func (k *key) String() string {
	if k == nil {
		return settings.NoKey
	}
	return fmt.Sprintf("%x", k.id)
}

// ParseIDs parses a comma-separated list of key IDs in printable form.
func ParseIDs(list string) (ids []string, err error) {
	for id := range strings.SplitSeq(list, ",") {
		raw, err := hex.DecodeString(strings.TrimSpace(id))
		if err != nil || len(raw) != idLength {
			return nil, fmt.Errorf("must be key IDs of %d hexadecimal digits, as the log prints them, with commas between them", 2*idLength)
		}
		ids = append(ids, hex.EncodeToString(raw))
	}
	return ids, nil
}

// derive derives a 32-byte subkey for a purpose. It reveals neither the key nor other subkeys.
func (k *key) derive(purpose, of string) [sha256.Size]byte {
	m := k.macs.Get().(*mac)
	defer k.macs.Put(m)
	m.Reset()
	m.buf = append(append(append(m.buf[:0], purpose...), ':'), of...)
	m.Write(m.buf)
	m.buf = m.Sum(m.buf[:0])
	return [sha256.Size]byte(m.buf)
}
