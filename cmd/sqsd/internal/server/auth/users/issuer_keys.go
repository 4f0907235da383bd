package users

import (
	"context"
	"fmt"
	"strings"

	"sqsd/cmd/sqsd/internal/server/auth/oidc"
	"sqsd/node/queue"
	"sqsd/wire"
)

// An issuer's keys reach the user database in three ways: with the issuer itself, with a revocation, and from a node's keyring. All three
// store only what they have fetched since the issuer's [oidc.Record] last changed.

// issuerRecord returns the record of an issuer, which is empty if there is none. A revocation replaces a role's key, so the IDs of those
// keys serve as the epoch.
func (d *Document) issuerRecord(name string) oidc.Record {
	at, found := d.findIssuer(name)
	if !found {
		return oidc.Record{}
	}

	var epoch strings.Builder
	for _, r := range d.Roles {
		if r.Issuer == name {
			epoch.WriteString(r.Key.ID)
		}
	}
	return oidc.Record{Issuer: d.Issuers[at], Epoch: epoch.String()}
}

func (d *Document) issuerRecords() (all []oidc.Record) {
	for _, i := range d.Issuers {
		all = append(all, d.issuerRecord(i.Name))
	}
	return all
}

// keyFetch is the latest fetch of a change.
type keyFetch struct {
	since   oidc.Record
	keys    string // of a revocation's fetch that has succeeded
	warning string // of one that has failed
}

// FetchWarning returns the warning of a revocation that could not fetch the issuer's keys, or "".
func (c *Change) FetchWarning() string {
	if c.fetch == nil {
		return ""
	}
	return c.fetch.warning
}

// fetchKeys gets the issuer's keys that the change needs in order to follow a version, unless it has them already.
func (c *Change) fetchKeys(ctx context.Context, before queue.Users) error {
	if c.Do != "SetIssuer" && c.Do != "RevokeRole" {
		return nil
	}

	d, err := parse(before.Document)
	if err != nil {
		return err
	}

	if c.Do == "SetIssuer" {
		return c.completeIssuer(ctx, d.issuerRecord(c.Issuer.Name))
	}
	if at, found := d.findRole(c.Role); found {
		c.fetchForRevocation(ctx, d.issuerRecord(d.Roles[at].Issuer))
	}
	return nil
}

func (c *Change) completeIssuer(ctx context.Context, current oidc.Record) error {
	if c.fetch != nil && c.fetch.since == current {
		return nil
	}
	if err := checkIssuerName(c.Issuer.Name); err != nil {
		return err
	}

	skipped, err := c.Issuer.Complete(ctx)
	for _, key := range skipped {
		c.warn("%s", key)
	}
	c.fetch = &keyFetch{since: current}
	return err
}

// fetchForRevocation lets a revocation also drop the keys that the issuer has withdrawn. Sessions must end even if the issuer is down, so a
// failure only warns, and is not retried.
func (c *Change) fetchForRevocation(ctx context.Context, current oidc.Record) {
	if c.fetch != nil && (c.fetch.since == current || c.fetch.warning != "") {
		return
	}

	set, err := current.CurrentKeys(ctx)
	c.fetch = &keyFetch{since: current, keys: set.Text}
	if err != nil {
		c.fetch.warning = fmt.Sprintf("the keys of issuer %s cannot be fetched (%v), so its stored keys still start sessions: "+
			"if one has leaked, supply the others with sqsd issuer set --url --keys, and revoke again", current.Name, err)
		c.leaveOut("%s", c.fetch.warning)
	}
}

// storeIssuerKeys replicates the keys that this node's keyring has fetched. If that fails, its next fetch tries again.
func (r *Registry) storeIssuerKeys(since oidc.Record, keys string) {
	outdated := wire.Errorf(wire.InvalidParameterValue, "the issuer has changed")
	_, err := r.db.Change(context.Background(), func(before queue.Users) (queue.Users, *wire.Error) {
		d, err := parse(before.Document)
		if err != nil || d.issuerRecord(since.Name) != since {
			return before, outdated
		}

		d.setIssuerKeys(since.Name, keys)
		next, err := d.encode(before)
		if err != nil {
			return before, wire.Errorf(wire.InvalidParameterValue, "%v", err)
		}
		return next, nil
	})

	if err == nil {
		r.logger.Info("stored the new signing keys of an issuer", "issuer", since.Name)
	} else if err != outdated {
		r.logger.Warn("cannot store the new signing keys of an issuer", "issuer", since.Name, "error", err)
	}
}

func (d *Document) setIssuerKeys(name, keys string) {
	if at, found := d.findIssuer(name); found {
		d.Issuers[at].Keys = keys
	}
}
