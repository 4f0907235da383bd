package users

import (
	"crypto/rand"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/go-json-experiment/json"

	"sqsd/cmd/sqsd/internal/server/auth/oidc"
	"sqsd/node/access/iam"
	"sqsd/node/access/roles"
	"sqsd/node/admission/quota"
	"sqsd/node/queue"
)

// Document is the user database, sorted by name.
type Document struct {
	Users          []*User       `json:"users"`
	Issuers        []oidc.Issuer `json:"issuers,omitempty"`
	Roles          []*Role       `json:"roles,omitempty"`
	quota.Document `json:",inline"`
}

// User is a replicated user.
type User struct {
	Name     string   `json:"name"`
	Disabled bool     `json:"disabled,omitzero"`
	Policies []Policy `json:"policies,omitempty"`
	Keys     []*Key   `json:"keys,omitempty"`
}

// Policy is an identity policy. If Text is empty, Name selects a built-in policy.
type Policy struct {
	Name string `json:"name"`
	Text string `json:"text,omitempty"`
}

// IsBuiltIn reports whether the name selects a built-in policy. Releases up to 0.8.0 stored some of those with their text.
func (p Policy) IsBuiltIn() bool { return p.Text == "" || p.Text == iam.BuiltInText(p.Name) }

// Key is an access key with its secret.
type Key struct {
	ID      string    `json:"id"`
	Secret  string    `json:"secret,omitempty"` // empty once it is revoked
	Token   string    `json:"token,omitempty"`  // session token of a temporary key
	Created time.Time `json:"created"`
	Ends    time.Time `json:"ends,omitzero"` // time of expiry or revocation

	// Listings report the day of the key's last use, or the day since which it is certainly unused. The replicated document has neither.
	LastUsed    string `json:"lastUsed,omitempty"`
	UnusedSince string `json:"unusedSince,omitempty"`
}

// prefix starts the access keys of replicated users.
const prefix = "SQSD"

// IsReplicatedKey reports whether an access key has the prefix of replicated users. It does not check that the key exists.
func IsReplicatedKey(accessKey string) bool { return strings.HasPrefix(accessKey, prefix) }

func isUserKey(accessKey string) bool {
	return IsReplicatedKey(accessKey) && !roles.IsKeyID(accessKey) && !roles.IsSessionKey(accessKey)
}

// newKey generates credentials of the same length as AWS's, which some clients check. A temporary key also gets a session token.
func newKey(now time.Time, life time.Duration) *Key {
	k := &Key{ID: prefix + rand.Text()[:16], Secret: (rand.Text() + rand.Text())[:40], Created: now}
	if life > 0 {
		k.Token, k.Ends = rand.Text(), now.Add(life)
	}
	return k
}

// Ended reports whether the key has expired or was revoked.
func (k *Key) Ended(now time.Time) bool { return !k.Ends.IsZero() && !now.Before(k.Ends) }

// parse reads a document from its text, which is empty if there is none yet.
func parse(text string) (d Document, err error) {
	if text != "" {
		err = json.Unmarshal([]byte(text), &d)
	}
	return d, err
}

// encode returns the document as the successor of a version, or that version if it has the same text.
func (d *Document) encode(before queue.Users) (queue.Users, error) {
	text, err := json.Marshal(d)
	if err == nil && string(text) == before.Document {
		return before, nil
	}
	if err == nil && len(text) > maxDocument {
		err = errors.New("the user database would exceed 1 MiB: remove unused users, access keys, roles or policies")
	}
	return queue.Users{Version: before.Version + 1, Document: string(text)}, err
}

// public returns the document without its secrets.
func (d *Document) public() *Document {
	all := &Document{Users: []*User{}, Issuers: d.Issuers, Document: d.Document}
	for _, r := range d.Roles {
		shown := *r
		shown.Key.Secret = ""
		all.Roles = append(all.Roles, &shown)
	}

	for _, u := range d.Users {
		shown := *u
		shown.Keys = nil
		for _, k := range u.Keys {
			shown.Keys = append(shown.Keys, &Key{ID: k.ID, Created: k.Created, Ends: k.Ends})
		}
		all.Users = append(all.Users, &shown)
	}
	return all
}

// rights compiles the policies of the user or role with an ARN.
func rights(account iam.Account, arn string, policies []Policy) (iam.User, error) {
	user := iam.User{ARN: arn}
	for _, p := range policies {
		if p.Text == "" && !slices.Contains(iam.BuiltInNames(), p.Name) {
			return iam.User{}, fmt.Errorf("policy %s is not built in and has no text", p.Name)
		}
		if err := account.Attach(&user, p.Name, p.Text); err != nil {
			return iam.User{}, err
		}
	}
	return user, nil
}
