package settings

import (
	"crypto/sha256"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/go-json-experiment/json"
	"github.com/go-json-experiment/json/jsontext"

	"sqsd/node/access/iam"
	"sqsd/wire"
)

// A node takes the secret of an access key from its own file, and the key's rights from the cluster. Its secret is the cluster's if the two
// together yield the cluster's fingerprint, so no secret leaves its node, and rights need no vote of their own.

// Profile is one user of a credentials file.
type Profile struct {
	AccessKey, Secret, SessionToken string
	Rights
}

// Rights are the part of a profile that is not secret. Nodes store and exchange them as JSON, so keys may be added but not changed.
type Rights struct {
	Name     string    `json:"name"`
	Expires  time.Time `json:"expires,omitzero"`
	Policies []Policy  `json:"policies"`
}

// Policy is a policy file, or a built-in policy if it has no text.
type Policy struct {
	Name string `json:"name"`
	Text string `json:"text,omitempty"`
}

// maxRightsBytes limits the rights that a node sends with its vote. Any further profile works only where it has the cluster's version.
const maxRightsBytes = 1 << 20

// fingerprint returns the access key and a hash of all that decides its access. Nodes compare it, so it must not change.
func (p Profile) fingerprint() string {
	policies := make([]string, len(p.Policies))
	for i, policy := range p.Policies {
		policies[i] = policy.Name
		if policy.Text != "" {
			document := jsontext.Value(policy.Text)
			_ = document.Compact() // on an error it stays as it is
			policies[i] = string(document)
		}
	}

	slices.Sort(policies)
	sum := sha256.Sum256(fmt.Appendf(nil, "%q %q %q %d %q", p.Name, p.Secret, p.SessionToken, p.Expires.Unix(), policies))
	return fmt.Sprintf("%s:%x", p.AccessKey, sum[:16])
}

func (r Rights) user(account iam.Account) iam.User {
	user := iam.User{ARN: account.UserARN(r.Name)}
	for _, p := range r.Policies {
		if err := account.Attach(&user, p.Name, p.Text); err != nil {
			return account.DeniedUser(r.Name, err)
		}
	}
	return user
}

// SetProfiles replaces the node's credentials file.
func (l *Local) SetProfiles(file []Profile) {
	l.file = file
	l.ProfileNames = map[string]string{}
	l.rights = map[string]string{}
	left := maxRightsBytes
	for _, p := range file {
		id := p.fingerprint()
		l.ProfileNames[id] = p.Name
		if text, err := json.Marshal(p.Rights); err == nil && len(text) <= left {
			l.rights[id] = string(text)
			left -= len(text)
		}
	}
	l.Profiles = slices.Sorted(maps.Keys(l.ProfileNames))
}

// Grant says how a node authenticates and authorizes an access key.
type Grant struct {
	Secret, SessionToken string
	Expires              time.Time
	User                 iam.User
}

// Grants returns the grants of the access keys that the node accepts from its credentials file.
func (v *View) Grants() map[string]Grant {
	all := map[string]Grant{}
	valid := byAccessKey(v.ValidProfiles())
	for _, own := range v.Own.file {
		if g, ok := v.grant(own, valid[own.AccessKey]); ok {
			all[own.AccessKey] = g
		}
	}
	return all
}

// grant returns what all the valid versions of a profile allow. They must have the same name, because queue policies refer to it.
func (v *View) grant(own Profile, versions []string) (g Grant, ok bool) {
	g = Grant{Secret: own.Secret, SessionToken: own.SessionToken}
	for i, id := range versions {
		rights, known := v.rightsOf(own, id)
		switch user := rights.user(v.Policies.Account); {
		case !known, i > 0 && user.ARN != g.User.ARN:
			return Grant{}, false
		case i == 0:
			g.User = user
		default:
			g.User = g.User.Intersect(user)
		}

		expiresEarlier := !rights.Expires.IsZero() && rights.Expires.Before(g.Expires)
		if g.Expires.IsZero() || expiresEarlier {
			g.Expires = rights.Expires
		}
	}
	return g, len(versions) > 0
}

// rightsOf returns the rights of one version of a profile, and whether they are known and belong to the node's own secret.
func (v *View) rightsOf(own Profile, id string) (Rights, bool) {
	if own.fingerprint() == id {
		return own.Rights, true
	}
	other := Profile{AccessKey: own.AccessKey, Secret: own.Secret, SessionToken: own.SessionToken}
	err := json.Unmarshal([]byte(v.agreed[rightsName+"/"+id]), &other.Rights)
	return other.Rights, err == nil && other.fingerprint() == id
}

// CheckNotElsewhere returns a retryable error for an access key without a grant, if the cluster has that key.
func (v *View) CheckNotElsewhere(accessKey string) *wire.Error {
	if !hasAccessKey(v.Profiles, accessKey) && !hasAccessKey(v.disputed, accessKey) {
		return nil
	}
	return Unavailable(fmt.Errorf("this node's --credentials file lacks the cluster's profile for the access key %s", accessKey))
}

func hasAccessKey(sorted []string, key string) bool {
	i, _ := slices.BinarySearch(sorted, key+":")
	return i < len(sorted) && strings.HasPrefix(sorted[i], key+":")
}
