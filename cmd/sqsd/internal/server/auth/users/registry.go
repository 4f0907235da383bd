package users

import (
	"cmp"
	"context"
	"log/slog"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"sqsd/cmd/sqsd/internal/server/auth/oidc"
	"sqsd/node/access/iam"
	"sqsd/node/access/roles"
	userdb "sqsd/node/access/users"
	"sqsd/node/admission/quota"
	"sqsd/node/queue"
	"sqsd/node/settings"
	"sqsd/node/task/goroutine"
	"sqsd/wire"
	"sqsd/wire/sigv4"
)

// Registry is a node's view of all users. It is safe for concurrent use.
type Registry struct {
	// Now returns the time by which keys expire and policies are evaluated. It defaults to the wall clock.
	Now func() time.Time

	agreement *settings.Agreement // nil if there is no node
	account   atomic.Pointer[iam.Account]
	logger    *slog.Logger
	db        *userdb.Database

	// mu serializes the indexing of latest, which is repeated when the account changes.
	mu     sync.Mutex
	latest queue.Users
	// compiled has the users and roles of latest. Compiling them all at each change would hold up an event loop.
	compiled map[principal]compiledUser

	// The holders of the usable access keys, by key: from the credentials file, and from the latest version of db.
	file, replicated atomic.Pointer[map[string]holder]
	uses             uses
	roles            atomic.Pointer[roleIndex]
	issuers          *oidc.Keyring
	quotas           atomic.Pointer[[]quota.Quota] // those of the latest version
}

// holder is an access key with its user.
type holder struct {
	sigv4.Credential
	iam.User
}

// principal identifies a user or role, and the account in which its policies are read.
type principal struct {
	account iam.Account
	arn     string
}

type compiledUser struct {
	iam.User
	policies []Policy
}

// New returns an empty registry.
func New(account iam.Account, logger *slog.Logger) *Registry {
	r := &Registry{logger: logger, uses: uses{known: Usage{Days: map[string]string{}}, saved: true}}
	r.account.Store(&account)
	r.Now = time.Now

	r.db = userdb.New(goroutine.Runtime{}, r.install)
	r.quotas.Store(new([]quota.Quota))
	r.roles.Store(&roleIndex{})
	r.issuers = oidc.NewKeyring(r.storeIssuerKeys, logger)
	r.file.Store(&map[string]holder{})
	r.replicated.Store(&map[string]holder{})
	return r
}

// install switches to a new version of the user database.
func (r *Registry) install(u queue.Users) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.latest = u
	r.indexReplicated()
}

func (r *Registry) indexReplicated() {
	d, err := parse(r.latest.Document)
	if err != nil {
		r.logger.Error("cannot parse the user database; all its users are denied", "version", r.latest.Version)
		d = Document{}
	}

	before := *r.replicated.Load()
	index := &roleIndex{roles.Index{}, map[string]*roles.Role{}}
	for _, role := range d.Roles {
		index.byKey.Add(&role.Role)
		index.byName[role.Name] = &role.Role
	}

	holders := r.holdersOf(&d, before)
	r.issuers.Update(d.issuerRecords()) // first, or a withdrawn signing key could start a session with a role's new key
	r.replicated.Store(&holders)
	r.roles.Store(index)
	r.quotas.Store(&d.Quotas)
	r.noteUses(before)
}

// holdersOf indexes the usable access keys. The key of a role has no secret here, so it signs nothing.
func (r *Registry) holdersOf(d *Document, before map[string]holder) map[string]holder {
	holders := make(map[string]holder, len(before))
	account := *r.account.Load()
	add := func(id string, c sigv4.Credential, user iam.User) {
		c.Used = cmp.Or(before[id].Used, new(atomic.Bool))
		holders[id] = holder{c, user}
	}

	previous := r.compiled
	r.compiled = make(map[principal]compiledUser, len(previous))
	compile := func(arn string, policies []Policy) iam.User {
		c, found := previous[principal{account, arn}]
		if !found || !slices.Equal(c.policies, policies) {
			c = compiledUser{r.compile(account, arn, policies), policies}
		}
		r.compiled[principal{account, arn}] = c
		return c.User
	}

	for _, u := range d.Users {
		user := compile(account.UserARN(u.Name), u.Policies)
		for _, k := range u.Keys {
			if k.Secret != "" && !u.Disabled {
				add(k.ID, sigv4.Credential{Secret: k.Secret, SessionToken: k.Token, Expires: k.Ends}, user)
			}
		}
	}
	for _, role := range d.Roles {
		add(role.Key.ID, sigv4.Credential{}, compile(account.RoleARN(role.Name), role.Policies))
	}
	return holders
}

// compile returns a user or role. One with a policy that cannot be parsed is denied everything.
func (r *Registry) compile(account iam.Account, arn string, policies []Policy) iam.User {
	user, err := rights(account, arn, policies)
	if err != nil {
		user = account.DeniedUser("", err)
		user.ARN = arn
		r.logger.Error("cannot parse a user's policy; the user is denied", "user", user.Name(), "error", err)
	}
	return user
}

// PolicyWarnings lists, sorted by user, the policy elements that can never match.
func (r *Registry) PolicyWarnings() (all []string) {
	for _, holders := range []map[string]holder{*r.replicated.Load(), *r.file.Load()} {
		for _, h := range holders {
			if h.Warning != nil {
				all = append(all, h.Name()+": "+h.Warning.Error())
			}
		}
	}
	slices.Sort(all)
	return slices.Compact(all)
}

// IsEmpty reports whether this node knows no usable access key.
func (r *Registry) IsEmpty() bool { return len(*r.replicated.Load())+len(*r.file.Load()) == 0 }

// holder looks up an access key in this node's view.
func (r *Registry) holder(accessKey string) (h holder, known bool) {
	if IsReplicatedKey(accessKey) {
		h, known = (*r.replicated.Load())[accessKey]
	} else {
		h, known = (*r.file.Load())[accessKey]
	}
	return h, known
}

// User returns the holder of a valid access key as known to this node, or the anonymous user.
func (r *Registry) User(accessKey string) iam.User {
	user, _ := r.Resolve(accessKey)
	return user
}

// Resolve returns the holder of an access key as known to this node, or an error if the key is unknown or expired.
func (r *Registry) Resolve(accessKey string) (iam.User, *wire.Error) {
	if roles.IsKeyID(accessKey) {
		if _, err := r.roles.Load().byKey.Resolve(accessKey); err != nil {
			return iam.User{}, err
		}
	}

	switch h, known := r.holder(accessKey); {
	case !known:
		return iam.User{}, wire.InvalidToken()
	case h.Expired(r.Now()):
		return iam.User{}, wire.TokenExpired()
	default:
		return h.User, nil
	}
}

// Lookup returns the credential of an access key, or the zero Credential if there is none. An unknown replicated key may be new, so Lookup
// then asks the leader.
func (r *Registry) Lookup(ctx context.Context, accessKey string) (sigv4.Credential, *wire.Error) {
	h, known := r.holder(accessKey)
	if !known && IsReplicatedKey(accessKey) {
		if err := r.db.Refresh(ctx); err != nil {
			return sigv4.Credential{}, err
		}
		h, _ = r.holder(accessKey)
	} else if !known && r.agreement != nil {
		return sigv4.Credential{}, r.agreement.View().CheckNotElsewhere(accessKey)
	}
	return h.Credential, nil
}

// Principal returns the ARN of the user who holds an access key, according to the latest user database.
func (r *Registry) Principal(ctx context.Context, accessKey string) (string, *wire.Error) {
	if err := r.Confirm(ctx, accessKey); err != nil {
		return "", err
	}
	user, err := r.Resolve(accessKey)
	return user.ARN, err
}

// Confirm checks a replicated access key against the latest user database. Call it before a decision based on [Registry.User] that no
// leader will check again.
func (r *Registry) Confirm(ctx context.Context, accessKey string) *wire.Error {
	if !IsReplicatedKey(accessKey) {
		return nil
	}
	if err := r.db.Refresh(ctx); err != nil {
		return err
	}
	_, err := r.Resolve(accessKey)
	return err
}
