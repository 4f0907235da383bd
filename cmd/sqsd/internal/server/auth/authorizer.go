package auth

import (
	"context"
	"slices"
	"sync/atomic"

	"sqsd/cmd/sqsd/internal/server/auth/audit"
	"sqsd/cmd/sqsd/internal/server/auth/users"
	"sqsd/node/access/iam"
	"sqsd/node/codec"
	"sqsd/node/settings"
	"sqsd/wire"
	"sqsd/wire/httpapi"
)

// Mode selects what happens to a request that a policy denies.
type Mode string

// The modes.
const (
	Off     Mode = "off"     // policies are ignored
	Log     Mode = "log"     // denied requests are executed and written to the audit log
	Enforce Mode = "enforce" // denied requests are rejected
)

// Config holds the dependencies of an Authorizer. Audit is used only in mode [Log]; all other fields but Format are required.
type Config struct {
	Mode     Mode
	Policies *iam.Cache
	Users    *users.Registry
	Unsigned bool // authentication is off, so every caller is an administrator
	Backend  wire.Backend
	Audit    *audit.Log
	Format   func() codec.Format // a format that all other nodes support

	inDoubt bool // see settings.View.DoubtsAccess
}

// Authorizer is a wire.Backend that forwards the requests that policies allow.
type Authorizer struct{ current atomic.Pointer[Config] }

// New returns an Authorizer.
func New(cfg Config) *Authorizer {
	a := &Authorizer{}
	a.current.Store(&cfg)
	return a
}

func (a *Authorizer) cfg() *Config { return a.current.Load() }

// Reconfigure replaces Mode, Unsigned and Policies with the cluster's settings.
func (a *Authorizer) Reconfigure(v *settings.View) {
	next := *a.cfg()
	next.Mode = ModeOf(v.EntryAccess())
	next.Unsigned = v.EntryAccess() == settings.Unsigned
	next.Policies = v.Policies
	next.inDoubt = v.DoubtsAccess()
	a.current.Store(&next)
}

// ModeOf returns the value of --access for a level of access control.
func ModeOf(access settings.Access) Mode {
	if access < settings.Audited {
		return Off
	}
	return Mode(access.String())
}

// Unsigned reports whether authentication is off.
func (a *Authorizer) Unsigned() bool { return a.cfg().Unsigned }

// Account returns the account and region in effect.
func (a *Authorizer) Account() iam.Account { return a.cfg().Policies.Account }

// Mode returns the mode in effect.
func (a *Authorizer) Mode() Mode { return a.cfg().Mode }

// user returns the holder of an access key, or the anonymous user if the key is not valid.
func (a *Authorizer) user(accessKey string) iam.User {
	user, _ := a.lookup(accessKey)
	return user
}

// lookup returns the user who holds an access key, or an error if the key is not valid. The empty key is the anonymous user.
func (a *Authorizer) lookup(accessKey string) (iam.User, *wire.Error) {
	switch {
	case a.cfg().Unsigned:
		return iam.User{Admin: true}, nil
	case accessKey == "":
		return iam.User{}, nil
	}
	return a.cfg().Users.Resolve(accessKey)
}

// Do implements wire.Backend.
func (a *Authorizer) Do(ctx context.Context, req wire.Request) (wire.Response, *wire.Error) {
	inDoubt := a.cfg().inDoubt
	isProxied := lacksAddress(req.By())
	resp, err := a.do(ctx, req)
	switch {
	case err == nil || err.Code != wire.AccessDenied:
	case inDoubt: // a retry may succeed
		return nil, settings.Unavailable(settings.ErrModeInDoubt)
	case isProxied && a.Mode() == Enforce:
		return nil, explainProxy(err)
	}
	return resp, err
}

func (a *Authorizer) do(ctx context.Context, req wire.Request) (wire.Response, *wire.Error) {
	if err := a.nameSubscriber(ctx, req); err != nil {
		return nil, err
	}
	by := req.By()
	if subscribe, ok := req.(*wire.SubscribeRequest); ok && by.Identity != "" {
		subscribe.Principal = a.user(by.Identity).ARN
	}

	// An anonymous request can have passed the endpoint just before the mode changed to Off.
	if cfg := a.cfg(); by.Access == nil || (cfg.Mode == Off && (cfg.Unsigned || by.Identity != "")) {
		by.Access = nil
		return a.cfg().Backend.Do(ctx, req)
	}

	if err := a.checkPolicy(ctx, req); err != nil && a.cfg().inDoubt { // mode Off accepts any policy
		return nil, settings.Unavailable(settings.ErrModeInDoubt)
	} else if err != nil {
		return nil, err
	}

	switch user, invalid := a.lookup(by.Identity); {
	case invalid != nil: // the key was removed or has expired since the signature check
		return nil, invalid
	case a.cfg().inDoubt && by.Identity == "": // the mode may still be a lenient one, in which no policy admits an unsigned request
		return nil, settings.Unavailable(settings.ErrModeInDoubt)
	case a.cfg().Mode == Enforce && (!user.Admin || users.IsReplicatedKey(by.Identity)):
		if err := a.authorize(ctx, req, &user); err != nil {
			return nil, err
		}
	case user.Admin:
		by.Access = nil
	case user.ARN == "": // only an enforced policy can allow an unsigned request
		return nil, a.cfg().Policies.AccessDenied("", iam.PermissionOf(req), iam.Decision{})
	default:
		needs := append(iam.PrecheckedPermissions(req), iam.PermissionOf(req))
		if err := a.checkPermissions(ctx, req, needs); err != nil && err.Code == wire.AccessDenied {
			if lacksAddress(by) {
				err = explainProxy(err)
			}
			a.cfg().Audit.Unenforced(by.Access.Address, httpapi.ObserveRequest(req, err))
		}
		by.Access = nil
	}

	return a.cfg().Backend.Do(ctx, req)
}

// Operator is a wire.Backend for an operator's requests. No policy applies to them, but the policies that they set must be valid.
type Operator struct{ *Authorizer }

// Do implements wire.Backend.
func (o Operator) Do(ctx context.Context, req wire.Request) (wire.Response, *wire.Error) {
	if o.Mode() != Off {
		if err := o.checkPolicy(ctx, req); err != nil {
			return nil, err
		}
	}
	return o.Authorizer.Do(ctx, req)
}

// authorize evaluates the caller's identity policies and records the result for the shard's leader. For a replicated user the leader
// evaluates them itself.
func (a *Authorizer) authorize(ctx context.Context, req wire.Request, user *iam.User) *wire.Error {
	by := req.By()
	need := iam.PermissionOf(req)
	needs := iam.PrecheckedPermissions(req)
	by.Access.Principal = user.ARN
	hasNoLeaderCheck := users.IsReplicatedKey(by.Identity) && need.Name == ""
	if hasNoLeaderCheck || a.leaderMayMisjudge(ctx, by, need) {
		needs = append(needs, need)
	}
	if err := a.checkPermissions(ctx, req, needs); err != nil || users.IsReplicatedKey(by.Identity) {
		return err
	}

	d := a.decide(user, by, need, "")
	if d.Effect == iam.Deny || (d.Effect == iam.ImplicitDeny && need.Name == "") {
		return a.cfg().Policies.AccessDenied(by.Access.Principal, need, d)
	}
	by.Access.Allowed = d.Allowed()
	return nil
}

// checkPermissions checks the permissions that the receiving node is responsible for, and denies the first one that the caller lacks.
func (a *Authorizer) checkPermissions(ctx context.Context, req wire.Request, needs []iam.Permission) *wire.Error {
	forDeadLetters, err := a.deadLetterPermissions(ctx, req)
	needs = slices.Concat(needs, forDeadLetters)
	if err != nil || len(needs) == 0 {
		return err
	}

	by := req.By()
	if err := a.cfg().Users.Confirm(ctx, by.Identity); err != nil {
		return err
	}
	for _, need := range needs {
		if err := a.permit(ctx, by, need); err != nil {
			return err
		}
	}

	if start, ok := req.(*wire.StartMessageMoveTaskRequest); ok && start.Destination == "" { // last, because this queries every shard
		return a.permitReturns(ctx, start)
	}
	return nil
}

func (a *Authorizer) permit(ctx context.Context, by *wire.Caller, need iam.Permission) *wire.Error {
	policy, err := a.PolicyOf(ctx, need.Resource())
	if err != nil {
		return err
	}
	if d := a.Decide(by, need, policy); !d.Allowed() {
		return a.cfg().Policies.AccessDenied(a.user(by.Identity).ARN, need, d)
	}
	return nil
}

// Restricts reports whether a policy can deny the caller's requests.
func (a *Authorizer) Restricts(by *wire.Caller) bool {
	return a.cfg().Mode == Enforce && by.Access != nil && !a.IsAdmin(by)
}

// IsAdmin reports whether the caller is an administrator, to whom no policy applies in any mode.
func (a *Authorizer) IsAdmin(by *wire.Caller) bool { return a.user(by.Identity).Admin }

// PolicyOf reads the policy of a queue or topic. It is empty if the resource has none or does not exist.
func (a *Authorizer) PolicyOf(ctx context.Context, r wire.Resource) (string, *wire.Error) {
	return a.attributeOf(ctx, r, wire.AttrPolicy)
}

func (a *Authorizer) attributeOf(ctx context.Context, r wire.Resource, name string) (string, *wire.Error) {
	if r.Name == "" {
		return "", nil
	}

	attributes, err := wire.ReadAttributes(ctx, a.cfg().Backend, r)
	text, _ := attributes.Get(name)
	return text, err
}

// Decide evaluates one permission of a caller against the identity policies and the policy of its queue or topic.
func (a *Authorizer) Decide(by *wire.Caller, need iam.Permission, policy string) iam.Decision {
	user := a.user(by.Identity)
	return a.decide(&user, by, need, policy)
}

func (a *Authorizer) decide(user *iam.User, by *wire.Caller, need iam.Permission, policy string) iam.Decision {
	if by.Access == nil || user.Admin {
		return iam.Decision{Finding: iam.Finding{Effect: iam.Allow}}
	}
	caller := *by.Access
	caller.Principal = user.ARN
	call := iam.Request{Permission: need, By: &caller, Time: a.cfg().Users.Now()}
	return iam.Decide(user.Evaluate(&call), a.cfg().Policies.Evaluate(policy, &call))
}

// LeaderCheck is the authorization hook that a shard's leader runs (see replica.Config). It evaluates the queue policy and the identity
// policies of replicated users.
func LeaderCheck(policies *iam.Cache, known *users.Registry, req wire.Request, policy string) *wire.Error {
	by := req.By()
	user := iam.User{}
	if users.IsReplicatedKey(by.Identity) {
		var err *wire.Error
		if user, err = known.Resolve(by.Identity); err != nil {
			return err
		}
	}
	return policies.Authorize(&user, req, policy, known.Now)
}

// PolicyWarning explains why the policy of a queue or topic does not have its apparent effect, or returns "". In mode [Off] a policy may
// contain elements that only AWS supports.
func (a *Authorizer) PolicyWarning(r wire.Resource, policy string) string {
	var warning error
	if a.cfg().Mode != Off {
		warning = a.cfg().Policies.Warning(r, policy)
	} else if policy != "" {
		warning = wire.LintPolicy(r.Kind, policy)
	}
	if warning == nil {
		return ""
	}
	return warning.Error()
}

// checkPolicy rejects a new policy of a queue or topic that sqsd cannot evaluate, or whose restrictions cannot match.
func (a *Authorizer) checkPolicy(ctx context.Context, req wire.Request) *wire.Error {
	text, _ := wire.AttributesOf(req).Get(wire.AttrPolicy)
	if text == "" {
		return nil
	}

	_, err := a.cfg().Policies.QueuePolicy(text)
	if r := req.Resource(); err == nil && a.Account().CheckRestrictions(r, text) != nil {
		stored, unavailable := a.PolicyOf(ctx, r)
		if unavailable != nil {
			return unavailable
		}
		err = a.Account().CheckRestrictions(r, text, stored)
	}

	if err != nil && req.Resource().Kind == wire.TopicKind {
		return wire.Invalid(wire.AttrPolicy, "%v.", err)
	} else if err != nil {
		return wire.Errorf(wire.InvalidAttributeValue, "Invalid value for the parameter Policy. %v.", err)
	}
	return nil
}
