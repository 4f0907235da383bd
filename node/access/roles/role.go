// Package roles issues temporary credentials, and recognizes them, without storing any.
//
// Each [Role] has one hidden key in the user database. A session's access key is that key's ID followed by a nonce, its token describes
// the session, and its secret is an HMAC of both. Any node can therefore verify a session's signature. From then on the request carries
// the ID of the role's key, which the shard's leader checks like any other. Replacing that key ends all sessions at once, on all nodes.
package roles

import (
	"encoding/base32"
	"io"
	"slices"
	"strings"
	"time"

	"sqsd/node/access/iam"
	"sqsd/wire"
)

// Role is an identity that the holders of an issuer's tokens may assume.
type Role struct {
	Name  string `json:"name"`
	Trust `json:",inline"`
	// SessionSeconds is the length of a session; 0 means [DefaultSession].
	SessionSeconds int `json:"sessionSeconds,omitzero"`
	Key            Key `json:"key"`
}

// DefaultSession is as long as on AWS. Some SDKs renew a session before every request once less than 15 minutes remain.
const DefaultSession = time.Hour

// Session returns the length of the role's sessions.
func (r *Role) Session() time.Duration {
	if r.SessionSeconds == 0 {
		return DefaultSession
	}
	return time.Duration(r.SessionSeconds) * time.Second
}

// Trust says whose tokens a role accepts.
type Trust struct {
	Issuer   string   `json:"issuer"` // by name
	Audience string   `json:"audience"`
	Subjects []string `json:"subjects"` // patterns, as in policies
}

// Admits reports whether a subject matches a pattern.
func (t *Trust) Admits(subject string) bool {
	return slices.ContainsFunc(t.Subjects, func(pattern string) bool { return iam.Like(pattern, subject) })
}

// includes reports whether t certainly accepts every token that other accepts.
func (t *Trust) includes(other *Trust) bool {
	isDropped := func(pattern string) bool {
		isLiteral := !strings.ContainsAny(pattern, "*?")
		return !slices.Contains(t.Subjects, pattern) && !(isLiteral && t.Admits(pattern))
	}
	return t.Issuer == other.Issuer && t.Audience == other.Audience && !slices.ContainsFunc(other.Subjects, isDropped)
}

// SetTrust replaces the role's trust. If some session may no longer qualify, it ends them all by switching to a fresh key: a leader knows
// only the key of a request, and not its subject.
func (r *Role) SetTrust(t Trust, fresh Key) {
	if r.Key.ID == "" || !t.includes(&r.Trust) {
		r.Key = fresh
	}
	r.Trust = t
}

// Key is the secret from which a role's sessions are derived. No request can be signed with it.
type Key struct {
	ID     string `json:"id"`
	Secret string `json:"secret,omitempty"` // listings omit it
}

const (
	// keyPrefix extends that of users' keys by a digit that they never have.
	keyPrefix             = "SQSD0"
	keyLength, nonceBytes = 20, 10
)

// NewKey generates a key. random must not fail.
func NewKey(random io.Reader) Key {
	return Key{ID: (keyPrefix + randomText(random, 10))[:keyLength], Secret: randomText(random, 30)}
}

func randomText(random io.Reader, bytes int) string {
	b := make([]byte, bytes)
	_, _ = io.ReadFull(random, b)
	return base32.StdEncoding.EncodeToString(b)
}

// IsKeyID reports whether an access key has the form of the ID of a role's key.
func IsKeyID(accessKey string) bool {
	return len(accessKey) == keyLength && strings.HasPrefix(accessKey, keyPrefix)
}

// IsSessionKey reports whether an access key has the form of a session's.
func IsSessionKey(accessKey string) bool {
	return len(accessKey) > keyLength && IsKeyID(accessKey[:keyLength])
}

// Index has the roles of one version of the user database, by the IDs of their keys.
type Index map[string]*Role

// Add adds a role.
func (x Index) Add(r *Role) {
	if r.Key.Secret != "" {
		x[r.Key.ID] = r
	}
}

// Resolve returns the role that has a key. Its error makes SDKs request a new session, which an invalid token would not.
func (x Index) Resolve(keyID string) (*Role, *wire.Error) {
	if r := x[keyID]; r != nil {
		return r, nil
	}
	return nil, wire.TokenExpired()
}
