package users

import (
	"cmp"
	"context"
	"crypto/rand"
	"time"

	"sqsd/cmd/sqsd/internal/server/auth/oidc"
	"sqsd/node/access/roles"
	"sqsd/wire"
	"sqsd/wire/httpapi"
	"sqsd/wire/sigv4"
)

// roleIndex has the roles of one version of the user database.
type roleIndex struct {
	byKey  roles.Index
	byName map[string]*roles.Role
}

// exchangeRefresh is how long an exchange waits for the latest roles. With an outdated key it would issue a session that has already
// ended, and some SDKs would keep it for an hour. That is rare, so the exchange does not depend on shard 0.
const exchangeRefresh = time.Second

// Exchange starts a session for the holder of a token. It stores nothing.
func (r *Registry) Exchange(ctx context.Context, req *httpapi.ExchangeRequest) (*httpapi.Exchanged, *wire.Error) {
	refreshing, cancel := context.WithTimeout(ctx, exchangeRefresh)
	refreshErr := r.db.Refresh(refreshing)
	cancel()

	role := r.roles.Load().byName[req.Role]
	if role == nil {
		return nil, cmp.Or(refreshErr, wire.Errorf(wire.AccessDenied, "The role %s does not exist. Create it with sqsd role set.", req.Role))
	}

	claims, err := r.issuers.Verify(ctx, role.Issuer, role.Audience, req.Token, r.Now)
	if err != nil {
		return nil, err
	}
	if !role.Admits(claims.Subject) {
		return nil, wire.Errorf(wire.AccessDenied, "The claim sub is %q, which matches no subject of the role %s.", claims.Subject, role.Name)
	}

	requested := min(role.Session(), cmp.Or(req.Duration, role.Session()))
	name, length, err := claims.Limits.Apply(r.account.Load().RoleARN(role.Name), req.SessionName, requested)
	if err != nil {
		return nil, err
	}

	c := role.Open(wire.Session{Name: name, Subject: claims.Subject, Ends: r.Now().Add(length)}, rand.Reader)
	return &httpapi.Exchanged{
		Session: c.Session, RoleID: c.KeyID, AccessKey: c.AccessKey, Secret: c.Secret, SessionToken: c.Token,
		Issuer: claims.Issuer, Audience: role.Audience,
	}, nil
}

// Resume implements sigv4.Config. An unknown role's key may be new, so it then asks the leader.
func (r *Registry) Resume(ctx context.Context, accessKey, token string) (sigv4.Credential, *wire.Error) {
	if !roles.IsSessionKey(accessKey) {
		return sigv4.Credential{}, nil
	}
	if !r.roles.Load().byKey.Knows(accessKey) {
		if err := r.db.Refresh(ctx); err != nil {
			return sigv4.Credential{}, err
		}
	}

	c, err := r.roles.Load().byKey.Resume(accessKey, token, r.Now())
	if err != nil {
		return sigv4.Credential{}, err
	}
	h, _ := r.holder(c.KeyID)
	return sigv4.Credential{Secret: c.Secret, SessionToken: token, Used: h.Used, Identity: c.KeyID, Session: &c.Session}, nil
}

// RoleKey returns the ID of a role's key, or "" if there is no such role.
func (r *Registry) RoleKey(name string) string {
	if role := r.roles.Load().byName[name]; role != nil {
		return role.Key.ID
	}
	return ""
}

// Issuers returns the node's keyring.
func (r *Registry) Issuers() *oidc.Keyring { return r.issuers }
