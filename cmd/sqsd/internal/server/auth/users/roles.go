package users

import (
	"cmp"
	"crypto/rand"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"sqsd/cmd/sqsd/internal/config/value"
	"sqsd/cmd/sqsd/internal/server/auth/oidc"
	"sqsd/node/access/roles"
)

// Role is a role with its policies.
type Role struct {
	roles.Role `json:",inline"`
	Policies   []Policy `json:"policies,omitempty"`
	// LastUsed is the day of the last request of a session. Only listings have it.
	LastUsed string `json:"lastUsed,omitempty"`
}

// DefaultAudience differs from that of AWS, so that neither accepts the other's tokens.
const DefaultAudience = "sqsd"

// maxSession is the limit of AWS.
const maxSession = 12 * time.Hour

// CreatesRoles reports whether the change may add roles.
func (c *Change) CreatesRoles() bool { return c.Do == "SetRole" || c.Do == "ImportRoles" }

// Warnings returns the side effects of the applied change.
func (c *Change) Warnings() []string { return c.warnings }

// IsIncomplete reports whether the applied change has left out a part of its job. A warning says which.
func (c *Change) IsIncomplete() bool { return c.isIncomplete }

// leaveOut is like warn, for a part of the change that is not made.
func (c *Change) leaveOut(format string, args ...any) {
	c.isIncomplete = true
	c.warn(format, args...)
}

// warn adds a warning once, although the change may be applied several times.
func (c *Change) warn(format string, args ...any) {
	if text := fmt.Sprintf(format, args...); !slices.Contains(c.warnings, text) {
		c.warnings = append(c.warnings, text)
	}
}

func (c *Change) warnOfEndedSessions(role string) {
	c.warn("the sessions of role %s have ended: restart its trusted Java and older Go clients, or they fail until they renew", role)
}

// endSessions draws a key each time. If a retry used its first key again, it could undo a revocation that came in between.
func (c *Change) endSessions(r *Role) {
	r.Key = roles.NewKey(rand.Reader)
	c.warnOfEndedSessions(r.Name)
}

func (d *Document) findRole(name string) (at int, found bool) {
	return slices.BinarySearchFunc(d.Roles, name, func(r *Role, name string) int { return strings.Compare(r.Name, name) })
}

func (d *Document) findIssuer(name string) (at int, found bool) {
	return slices.BinarySearchFunc(d.Issuers, name, func(i oidc.Issuer, name string) int { return strings.Compare(i.Name, name) })
}

// ownerPrefixes precede the owner or namespace in the subjects of Kubernetes, GitHub, GitLab and SPIFFE.
var ownerPrefixes = []string{"system:serviceaccount:", "repo:", "project_path:", "spiffe://"}

var (
	// wildcardOwner matches a subject of any issuer whose first name consists of wildcards, such as org:*.
	wildcardOwner = regexp.MustCompile(`^([a-z_]+:(//)?)?[*?]+($|[:/])`)
	// partialOwner matches a subject such as repo:acme*, at a service where anybody can register acme-2.
	partialOwner = regexp.MustCompile(`^(repo|project_path):[^/@]*[*?]`)
)

// admitsAnyOwner reports whether a subject's wildcards begin so early that it does not say whose tokens it means.
func admitsAnyOwner(subject string) bool {
	wildcard := strings.IndexAny(subject, "*?")
	endsBeforeOwner := func(prefix string) bool { return wildcard > 0 && strings.HasPrefix(prefix, subject[:wildcard]) }
	return slices.ContainsFunc(ownerPrefixes, endsBeforeOwner) || wildcardOwner.MatchString(subject) || partialOwner.MatchString(subject)
}

// minBareSeconds is the shortest session on AWS. A smaller number without a unit may mean minutes or hours.
const minBareSeconds = 900

// parseSession reads the length of a session.
func parseSession(text string) (time.Duration, error) {
	session, err := value.Duration(text)
	if err != nil {
		return 0, fmt.Errorf("the length of a session is %q: %w", text, err)
	}

	if seconds, err := strconv.ParseFloat(value.Unquote(text), 64); err == nil && seconds < minBareSeconds {
		return 0, fmt.Errorf("the length of a session is %q, but must have a unit, as in 2h, or be at least %d seconds", text, minBareSeconds)
	}
	if session < time.Second || session > maxSession {
		return 0, fmt.Errorf("the length of a session is %q, but must be from 1s up to 12h", text)
	}
	return session, nil
}

// setRole creates a role, or changes what the change names.
func (d *draft) setRole(c *Change) error {
	at, found := d.findRole(c.Role)
	if !found && c.Trust.Issuer == "" {
		return fmt.Errorf("role %q does not exist, and a new role needs an issuer and a subject", c.Role)
	}

	if !found {
		d.Roles = slices.Insert(d.Roles, at, &Role{Role: roles.Role{Name: c.Role}})
	}

	r := d.Roles[at]
	trust := c.Trust
	trust.Issuer = cmp.Or(trust.Issuer, r.Issuer)
	trust.Audience = cmp.Or(trust.Audience, r.Audience, DefaultAudience)
	if len(trust.Subjects) == 0 {
		trust.Subjects = r.Subjects
	}
	if err := d.checkSubjects(c, r, trust); err != nil {
		return err
	}

	before := r.Key
	r.SetTrust(trust, roles.NewKey(rand.Reader))
	if found && r.Key != before {
		c.warnOfEndedSessions(r.Name)
	}

	if c.SetsPolicies {
		r.Policies = c.Policies
	}
	if c.For != "" {
		session, err := parseSession(c.For)
		if err != nil {
			return err
		}
		r.SessionSeconds = int(session.Seconds())
	}

	return d.checkRole(r)
}

// publicIssuers sign tokens for anybody who registers an account.
var publicIssuers = []string{"https://token.actions.githubusercontent.com", "https://gitlab.com"}

// checkSubjects rejects a new subject with which the role would admit strangers. At any other issuer, all owners may be trusted. A stored
// subject stays valid, so that the role's other settings can be changed.
func (d *draft) checkSubjects(c *Change, r *Role, trust roles.Trust) error {
	at, found := d.findIssuer(trust.Issuer)
	isPublic := found && slices.Contains(publicIssuers, d.Issuers[at].URL)
	for _, subject := range trust.Subjects {
		isStored := trust.Issuer == r.Issuer && slices.Contains(r.Subjects, subject)
		hasOpenStart := isPublic && strings.IndexAny(subject, "*?") == 0 // elsewhere it may be an address, such as *@example.org
		switch {
		case !admitsAnyOwner(subject) && !hasOpenStart:
		case isPublic && !isStored:
			return fmt.Errorf("subject %q would admit strangers, because anybody can get tokens from %s: "+
				"end the owner's name before the first wildcard, as in repo:acme/*", subject, d.Issuers[at].URL)
		default:
			c.warn("subject %q names no owner or namespace in full, so anybody who uses the issuer may be able to assume role %s", subject, r.Name)
		}
	}
	return nil
}

func (d *Document) checkRole(r *Role) error {
	matchesAll := func(pattern string) bool { return strings.Trim(pattern, "*? ") == "" }
	_, hasIssuer := d.findIssuer(r.Issuer)
	switch {
	case !userPattern.MatchString(r.Name):
		return errors.New("a role name must be 1 to 64 letters, digits and _+=,.@-")
	case r.Issuer == "" || len(r.Subjects) == 0 || r.Audience == "":
		return fmt.Errorf("role %s needs an issuer, an audience and a subject", r.Name)
	case !hasIssuer:
		return fmt.Errorf("issuer %q does not exist: add it with sqsd issuer set", r.Issuer)
	case slices.ContainsFunc(r.Subjects, matchesAll):
		return errors.New("a subject must not consist of wildcards, because a public issuer signs tokens for anybody")
	case r.SessionSeconds < 0 || r.Session() > maxSession:
		return fmt.Errorf("the sessions of role %s must last up to 12h", r.Name)
	case !roles.IsKeyID(r.Key.ID) || len(r.Key.Secret) < len(r.Key.ID):
		return fmt.Errorf("role %s has no key: import the output of sqsd user export, not of sqsd role list", r.Name)
	}
	return nil
}

func (d *draft) revokeRole(c *Change) error {
	at, found := d.findRole(c.Role)
	if !found {
		return fmt.Errorf("role %q does not exist", c.Role)
	}
	if c.Do == "RemoveRole" {
		d.Roles = slices.Delete(d.Roles, at, at+1)
		return nil
	}

	c.endSessions(d.Roles[at])
	if c.fetch != nil && c.fetch.keys != "" {
		d.setIssuerKeys(c.fetch.since.Name, c.fetch.keys)
	}
	return nil
}

// setIssuer stores a complete issuer. With another URL it is another party, whose roles must not keep their sessions.
func (d *draft) setIssuer(c *Change) error {
	at, found := d.findIssuer(c.Issuer.Name)
	if !found {
		d.Issuers = slices.Insert(d.Issuers, at, c.Issuer)
	}

	before := d.Issuers[at]
	isAnother := before.URL != c.Issuer.URL
	if !isAnother && !before.IsSameParty(c.Issuer) && before.Keys != c.Issuer.Keys { // a routine rotation must not end sessions
		c.warn("the sessions from issuer %s's previous keys continue: if those were leaked, run sqsd role revoke", before.Name)
	}

	d.Issuers[at] = c.Issuer
	for _, r := range d.Roles {
		if !isAnother || r.Issuer != c.Issuer.Name {
			continue
		}
		if err := d.checkSubjects(c, &Role{Role: roles.Role{Name: r.Name}}, r.Trust); err != nil { // they are new to this party
			return fmt.Errorf("role %s: %w", r.Name, err)
		}
		c.endSessions(r)
	}
	return nil
}

func checkIssuerName(name string) error {
	if !userPattern.MatchString(name) {
		return errors.New("an issuer name must be 1 to 64 letters, digits and _+=,.@-")
	}
	return nil
}

func (d *draft) removeIssuer(c *Change) error {
	at, found := d.findIssuer(c.Issuer.Name)
	if !found {
		return fmt.Errorf("issuer %q does not exist", c.Issuer.Name)
	}
	if i := slices.IndexFunc(d.Roles, func(r *Role) bool { return r.Issuer == c.Issuer.Name }); i >= 0 {
		return fmt.Errorf("role %s trusts issuer %s: remove the role first", d.Roles[i].Name, c.Issuer.Name)
	}

	d.Issuers = slices.Delete(d.Issuers, at, at+1)
	return nil
}

// importRoles adds the issuers and roles whose names are free. A role keeps its key, so that sessions survive a move to a second site.
func (d *draft) importRoles(c *Change) error {
	for _, i := range c.Issuers {
		if err := cmp.Or(checkIssuerName(i.Name), i.Check()); err != nil {
			return fmt.Errorf("issuer %q: %w", i.Name, err)
		}
		if at, found := d.findIssuer(i.Name); !found {
			d.Issuers = slices.Insert(d.Issuers, at, i)
		}
	}

	for _, r := range c.Roles {
		if err := d.importRole(c, r); err != nil {
			return err
		}
	}
	return nil
}

func (d *draft) importRole(c *Change, r *Role) error {
	at, exists := d.findRole(r.Name)
	if exists {
		return nil
	}

	if err := d.checkRole(r); err != nil {
		return err
	}
	if slices.ContainsFunc(d.Roles, func(other *Role) bool { return other.Key.ID == r.Key.ID }) {
		return fmt.Errorf("role %s has the key of another role", r.Name)
	}

	issuer, _ := d.findIssuer(r.Issuer)
	if slices.ContainsFunc(c.Issuers, func(i oidc.Issuer) bool { return i.Name == r.Issuer && !i.IsSameParty(d.Issuers[issuer]) }) {
		c.leaveOut("role %s is not imported, because issuer %s is another one here: to trust it, run sqsd role set", r.Name, r.Issuer)
		return nil
	}
	d.Roles = slices.Insert(d.Roles, at, r)
	return d.checkSubjects(c, r, r.Trust) // it only warns of stored subjects
}
