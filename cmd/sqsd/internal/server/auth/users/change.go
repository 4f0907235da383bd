package users

import (
	"errors"
	"fmt"
	"reflect"
	"regexp"
	"slices"
	"strings"
	"time"

	"sqsd/cmd/sqsd/internal/config/value"
	"sqsd/cmd/sqsd/internal/server/auth/oidc"
	"sqsd/node/access/iam"
	"sqsd/node/access/roles"
	"sqsd/node/admission/quota"
	"sqsd/node/queue"
)

// Change is an operation on the user database.
type Change struct {
	Do       string   `json:"do"` // one of changes
	User     string   `json:"user,omitempty"`
	Key      string   `json:"key,omitempty"` // the key's ID, or the name of a user with only one valid key
	Policies []Policy `json:"policies,omitempty"`
	Users    []*User  `json:"users,omitempty"` // with their keys, from another cluster
	// For is the lifetime of a new key, such as 1h; empty means no expiry. For a rotation it is how long the old key stays valid, and
	// for a role the length of its sessions.
	For string `json:"for,omitempty"`
	// Prefix selects a quota. Its limits are as an administrator types them, such as 10GB or off; empty means unchanged.
	Prefix    string        `json:"prefix,omitempty"`
	MaxBytes  string        `json:"maxBytes,omitempty"`
	MaxQueues string        `json:"maxQueues,omitempty"`
	Quotas    []quota.Quota `json:"quotas,omitempty"` // from another cluster
	// Role selects a role. The empty fields of Trust stay unchanged, and so do its policies without SetsPolicies.
	Role            string        `json:"role,omitempty"`
	Trust           roles.Trust   `json:"trust,omitzero"`
	SetsPolicies    bool          `json:"setsPolicies,omitzero"`
	AcceptsPolicies bool          `json:"acceptsPolicies,omitzero"` // of queues and topics that name a new role or user
	Issuer          oidc.Issuer   `json:"issuer,omitzero"`
	Roles           []*Role       `json:"roles,omitempty"` // with Issuers, from another cluster
	Issuers         []oidc.Issuer `json:"issuers,omitempty"`

	// IfNotExists makes AddUser succeed without a change if the user exists.
	IfNotExists bool `json:"ifNotExists,omitzero"`
	// Inherits says which stored policies name the user of AddUser, which then does not add it.
	Inherits string `json:"-"`
	// Replaces, if set, has the user's policies from which Policies was derived. SetPolicies fails if they have changed since.
	Replaces *[]Policy `json:"-"`

	made         *Key // the key that the change adds
	hasAdded     bool // an earlier attempt has proposed the new user
	fetch        *keyFetch
	warnings     []string
	isIncomplete bool
}

// String is for the audit log.
func (c *Change) String() string {
	words := []string{c.Do, c.User, c.Key, c.Prefix, c.Role, c.Issuer.Name}
	for _, detail := range [][2]string{
		{"max-bytes", c.MaxBytes}, {"max-queues", c.MaxQueues}, {"url", c.Issuer.URL}, {"issuer", c.Trust.Issuer},
		{"audience", c.Trust.Audience}, {"subjects", strings.Join(c.Trust.Subjects, ",")},
	} {
		if detail[1] != "" {
			words = append(words, detail[0]+"="+detail[1])
		}
	}

	if c.SetsPolicies {
		var names []string
		for _, p := range c.Policies {
			names = append(names, p.Name)
		}
		words = append(words, "policies="+strings.Join(names, ","))
	}
	if c.Role != "" && c.For != "" {
		words = append(words, "session="+c.For)
	}
	if c.AcceptsPolicies {
		words = append(words, "accept-policies")
	}
	if c.made != nil {
		words = append(words, c.made.ID)
	}

	return strings.Join(slices.DeleteFunc(words, func(w string) bool { return w == "" }), " ")
}

// draft is a document that is being changed.
type draft struct {
	Document
	now time.Time
}

var changes = map[string]func(*draft, *Change) error{
	"AddUser":     (*draft).addUser,
	"ImportUsers": (*draft).importUsers,
	"RemoveUser":  (*draft).removeUser,
	"DisableUser": (*draft).disableUser,
	"EnableUser":  (*draft).disableUser,
	"SetPolicies": (*draft).setPolicies,
	"CreateKey":   (*draft).createKey,
	"RotateKey":   (*draft).rotateKey,
	"RevokeKey":   (*draft).revokeKey,

	"SetQuota":     (*draft).setQuota,
	"RemoveQuota":  (*draft).removeQuota,
	"ImportQuotas": (*draft).importQuotas,

	"SetRole":      (*draft).setRole,
	"RevokeRole":   (*draft).revokeRole,
	"RemoveRole":   (*draft).revokeRole,
	"SetIssuer":    (*draft).setIssuer,
	"RemoveIssuer": (*draft).removeIssuer,
	"ImportRoles":  (*draft).importRoles,
}

// maxDocument limits the size of the user database, because every shard stores it.
const maxDocument = 1 << 20

// forgotten is how long an expired or revoked key stays listed.
const forgotten = time.Hour

// CheckImport rejects a list of users with invalid names or keys. Only the server can check their policies.
func CheckImport(all []*User) error {
	lacks := func(k *Key) bool { return k.Secret == "" && !k.Ended(time.Now()) }
	listed := map[string]*User{}
	for _, u := range all {
		if u == nil || !userPattern.MatchString(u.Name) ||
			slices.ContainsFunc(u.Keys, func(k *Key) bool { return k == nil || !isUserKey(k.ID) }) {
			return errors.New("invalid user list: each user needs a name, and only access keys that sqsd generated can be imported")
		}
		if earlier := listed[u.Name]; earlier != nil && !reflect.DeepEqual(earlier, u) {
			return fmt.Errorf("user %s is listed twice, with differences: remove one entry", u.Name)
		}
		if slices.ContainsFunc(u.Keys, lacks) {
			return fmt.Errorf("user %s has an access key without its secret: import the output of sqsd user export, not of sqsd user list", u.Name)
		}
		listed[u.Name] = u
	}
	return nil
}

// check rejects a change whose result nodes could not read.
func (c *Change) check(account iam.Account) error {
	if err := CheckImport(c.Users); err != nil {
		return err
	}

	for _, u := range c.Users {
		if _, err := rights(account, "", u.Policies); err != nil {
			return fmt.Errorf("user %s: %w", u.Name, err)
		}
	}

	for _, r := range c.Roles {
		if r == nil {
			return errors.New("invalid role list: each role needs a name")
		}
		if _, err := rights(account, "", r.Policies); err != nil {
			return fmt.Errorf("role %s: %w", r.Name, err)
		}
	}

	_, err := rights(account, "", c.Policies)
	return err
}

// next returns the document that results from applying the change.
func (c *Change) next(before queue.Users, now time.Time) (after queue.Users, err error) {
	d := draft{now: now.UTC().Truncate(time.Second)}
	if d.Document, err = parse(before.Document); err != nil {
		return after, err
	}

	change := changes[c.Do]
	if change == nil {
		return after, fmt.Errorf("unknown user operation %q", c.Do)
	}
	if c.made == nil || !d.has(c.made.ID) { // otherwise the change was applied, but its response was lost
		if err := change(&d, c); err != nil {
			return after, err
		}
	}

	for _, u := range d.Users {
		u.Keys = slices.DeleteFunc(u.Keys, func(k *Key) bool { return k.Ended(d.now.Add(-forgotten)) })
	}
	return d.encode(before)
}

func (d *draft) user(name string) (*User, error) {
	for _, u := range d.Users {
		if u.Name == name {
			return u, nil
		}
	}
	return nil, fmt.Errorf("user %q does not exist", name)
}

// key finds the key that a change refers to, and stores its ID and user in the change.
func (d *draft) key(c *Change) (*User, *Key, error) {
	for _, u := range d.Users {
		var found []*Key
		for _, k := range u.Keys {
			if k.ID == c.Key || (u.Name == c.Key && !k.Ended(d.now)) {
				found = append(found, k)
			}
		}

		switch {
		case len(found) == 1:
			c.User, c.Key = u.Name, found[0].ID
			return u, found[0], nil
		case u.Name == c.Key:
			return nil, nil, fmt.Errorf("user %s has %d access keys: specify one by its ID", u.Name, len(found))
		}
	}
	return nil, nil, fmt.Errorf("access key %q does not exist", c.Key)
}

// userPattern matches the user names that AWS allows.
var userPattern = regexp.MustCompile(`^[A-Za-z0-9_+=,.@-]{1,64}$`)

func (d *draft) addUser(c *Change) error {
	if !userPattern.MatchString(c.User) {
		return errors.New("a user name must be 1 to 64 letters, digits and _+=,.@-")
	}

	if u, err := d.user(c.User); err == nil {
		isApplied := c.hasAdded && len(u.Keys)+len(u.Policies) == 0 // by an attempt whose response was lost
		if isApplied || c.IfNotExists {
			return nil
		}
		return fmt.Errorf("user %s already exists: choose another name, or add --if-not-exists to keep that user with its keys and policies",
			c.User)
	}
	if c.Inherits != "" {
		return fmt.Errorf("%s. %s", c.Inherits, AcceptAdvice)
	}

	d.insert(&User{Name: c.User})
	c.hasAdded = true
	return nil
}

// AcceptAdvice follows the list of the stored policies that name a new user or role.
const AcceptAdvice = "Those statements would start to apply: review them, and add --accept-policies"

func (d *draft) importUsers(c *Change) error {
	for _, u := range c.Users {
		d.insert(u)
	}
	return nil
}

// insert adds a user, unless there is one of that name.
func (d *draft) insert(u *User) {
	at, there := slices.BinarySearchFunc(d.Users, u.Name, func(u *User, name string) int { return strings.Compare(u.Name, name) })
	if !there {
		d.Users = slices.Insert(d.Users, at, u)
	}
}

func (d *draft) removeUser(c *Change) error {
	u, err := d.user(c.User)
	d.Users = slices.DeleteFunc(d.Users, func(o *User) bool { return o == u })
	return err
}

func (d *draft) disableUser(c *Change) error {
	u, err := d.user(c.User)
	if err == nil {
		u.Disabled = c.Do == "DisableUser"
	}
	return err
}

func (d *draft) setPolicies(c *Change) error {
	u, err := d.user(c.User)
	if err != nil {
		return err
	}

	isApplied := slices.Equal(u.Policies, c.Policies) // by an attempt whose response was lost
	if c.Replaces != nil && !isApplied && !slices.Equal(u.Policies, *c.Replaces) {
		return fmt.Errorf("the policies of user %s were changed meanwhile: check them, and save again", u.Name)
	}
	u.Policies = c.Policies
	return nil
}

func (d *draft) createKey(c *Change) error {
	u, err := d.user(c.User)
	if err != nil {
		return err
	}
	life, err := c.life()
	if err == nil {
		d.add(u, c, life)
	}
	return err
}

func (d *draft) rotateKey(c *Change) error {
	u, k, err := d.key(c)
	switch {
	case err != nil:
		return err
	case !k.Ends.IsZero():
		return errors.New("an access key with an expiry time cannot be rotated: create a new one")
	}

	keep, err := c.life()
	if err != nil {
		return err
	}

	d.add(u, c, 0)
	d.endKey(k.ID, keep)
	return nil
}

func (d *draft) revokeKey(c *Change) error {
	_, k, err := d.key(c)
	if err == nil {
		d.endKey(k.ID, 0)
	}
	return err
}

// endKey makes a key expire after keep, or revokes it if that is 0. An import can have given the key to several users.
func (d *draft) endKey(id string, keep time.Duration) {
	ends := d.now.Add(keep)
	for _, u := range d.Users {
		for _, k := range u.Keys {
			switch {
			case k.ID != id:
			case keep == 0:
				k.revoke(d.now)
			case !k.Ended(ends):
				k.Ends = ends
			}
		}
	}
}

// life returns the requested lifetime of a key, or 0 if there is none.
func (c *Change) life() (time.Duration, error) {
	if c.For == "" {
		return 0, nil
	}
	life, err := value.Duration(c.For)
	if err != nil || life < time.Second {
		return 0, fmt.Errorf("%q must be a duration of at least one second, such as 1h", c.For)
	}
	return life, nil
}

// add gives a user a new key. A retry of the change adds the same key.
func (d *draft) add(u *User, c *Change, life time.Duration) {
	if c.made == nil {
		c.made = newKey(d.now, life)
	}
	u.Keys = append(u.Keys, c.made)
}

// revoke invalidates the key immediately, regardless of the nodes' clocks.
func (k *Key) revoke(now time.Time) {
	k.Secret, k.Token = "", ""
	if !k.Ended(now) {
		k.Ends = now
	}
}
