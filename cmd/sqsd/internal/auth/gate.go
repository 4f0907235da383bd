package auth

import (
	"cmp"
	"context"
	"fmt"
	"time"

	"sqsd/cmd/sqsd/internal/auth/audit"
	"sqsd/cmd/sqsd/internal/auth/iam"
	"sqsd/cmd/sqsd/internal/auth/users"
	"sqsd/wire"
)

// Mode says what becomes of calls that policies deny.
type Mode string

// The modes.
const (
	Off     Mode = "off"     // nobody asks policies
	Log     Mode = "log"     // they are carried out all the same, and noted
	Enforce Mode = "enforce" // they are refused
)

// Config is what a gate is told.
type Config struct {
	Mode     Mode
	Policies *iam.Cache
	Users    *users.Register
	Unsigned bool // nobody has to sign: then everybody owns the account
	Backend  wire.Backend
	Audit    *audit.Log
}

// Gate is a wire.Backend that carries out what policies allow.
type Gate struct{ cfg Config }

// New makes a gate.
func New(cfg Config) *Gate { return &Gate{cfg} }

// Mode says what becomes of calls that policies deny.
func (g *Gate) Mode() Mode { return g.cfg.Mode }

// user is whoever has an access key; the zero User if nobody has it.
func (g *Gate) user(accessKey string) iam.User {
	user, _ := g.lookup(accessKey)
	return user
}

// lookup returns the user who holds an access key, or an error if the key is not valid. The empty key is the anonymous user.
func (g *Gate) lookup(accessKey string) (iam.User, *wire.Error) {
	switch {
	case g.cfg.Unsigned:
		return iam.User{Owner: true}, nil
	case accessKey == "":
		return iam.User{}, nil
	}
	return g.cfg.Users.Judge(accessKey)
}

// Do implements wire.Backend.
func (g *Gate) Do(ctx context.Context, req wire.Request) (wire.Response, *wire.Error) {
	by := req.By()
	if by.Access == nil || g.cfg.Mode == Off {
		by.Access = nil
		return g.cfg.Backend.Do(ctx, req)
	}
	if err := g.checkPolicy(ctx, req); err != nil {
		return nil, err
	}
	switch user, invalid := g.lookup(by.Identity); {
	case invalid != nil: // the key was removed or has expired since the signature check
		return nil, invalid
	case g.cfg.Mode == Enforce && (!user.Owner || users.IsKey(by.Identity)):
		if err := g.admit(ctx, req, &user); err != nil {
			return nil, err
		}
	case user.Owner:
		by.Access = nil
	case user.ARN == "": // it is not signed, and only an enforced policy can allow that
		return nil, g.cfg.Policies.Refusal("", iam.NeedOf(req), iam.Decision{})
	default:
		if err := g.ask(ctx, req, append(iam.Needs(req), iam.NeedOf(req))); err != nil && err.Code == wire.AccessDenied {
			g.cfg.Audit.Unenforced(by.Access.Address, wire.ObserveRequest(req, err))
		}
		by.Access = nil
	}
	return g.cfg.Backend.Do(ctx, req)
}

// admit asks the caller's policies, and notes for the leader of the queue's shard what they say. If all nodes know the caller, that leader
// asks them itself.
func (g *Gate) admit(ctx context.Context, req wire.Request, user *iam.User) *wire.Error {
	by, need, needs := req.By(), iam.NeedOf(req), iam.Needs(req)
	by.Access.Principal = user.ARN
	if users.IsKey(by.Identity) && need.Queue == "" {
		needs = append(needs, need)
	}
	if err := g.ask(ctx, req, needs); err != nil || users.IsKey(by.Identity) {
		return err
	}
	d := g.decide(user, by, need, "")
	if d.Effect == iam.Deny || d.Effect == iam.Silent && need.Queue == "" {
		return g.cfg.Policies.Refusal(by.Access.Principal, need, d)
	}
	by.Access.Allowed = d.Allowed()
	return nil
}

// ask decides on the permissions that this node has to ask for by itself, one by one, and refuses the first one that the caller does not
// have.
func (g *Gate) ask(ctx context.Context, req wire.Request, needs []iam.Need) *wire.Error {
	if len(needs) == 0 {
		return nil
	}
	by := req.By()
	if err := g.cfg.Users.Confirm(ctx, by.Identity); err != nil {
		return err
	}
	permit := func(needs []iam.Need) *wire.Error {
		for _, need := range needs {
			policy, err := g.PolicyOf(ctx, need.Queue)
			if err != nil {
				return err
			}
			if d := g.Decide(by, need, policy); !d.Allowed() {
				return g.cfg.Policies.Refusal(g.user(by.Identity).ARN, need, d)
			}
		}
		return nil
	}
	if err := permit(needs); err != nil {
		return err
	}
	returns, err := g.returns(ctx, req) // last, because this queries every shard
	if err != nil {
		return err
	}
	return permit(returns)
}

// returns lists the permissions that a move task without a destination needs: SendMessage on every source queue of its dead-letter queue.
func (g *Gate) returns(ctx context.Context, req wire.Request) (needs []iam.Need, err *wire.Error) {
	start, ok := req.(*wire.StartMessageMoveTaskRequest)
	if !ok || start.Destination != "" {
		return nil, nil
	}
	for after := ""; ; {
		resp, err := g.cfg.Backend.Do(ctx, &wire.ListDeadLetterSourceQueuesRequest{
			QueueRef: wire.QueueRef{Name: start.Source}, MaxResults: wire.Int(wire.MaxListResults), After: after,
		})
		if err != nil {
			return nil, wire.MissingARN(err, "SourceArn", start.SourceARN)
		}
		page := resp.(*wire.ListDeadLetterSourceQueuesResponse)
		for _, name := range page.QueueURLs {
			needs = append(needs, iam.Need{Action: "SendMessage", Queue: name})
		}
		if after = page.NextToken; after == "" {
			return needs, nil
		}
	}
}

// Binds says whether calls of somebody can be refused because of a policy.
func (g *Gate) Binds(by *wire.Caller) bool {
	return g.cfg.Mode == Enforce && by.Access != nil && !g.Owns(by)
}

// Owns says whether somebody has no policies that could bind them, also while none is enforced.
func (g *Gate) Owns(by *wire.Caller) bool { return g.user(by.Identity).Owner }

// PolicyOf reads the policy of a queue. It is empty if the queue has none, or does not exist.
func (g *Gate) PolicyOf(ctx context.Context, queue string) (string, *wire.Error) {
	if queue == "" {
		return "", nil
	}
	resp, err := g.cfg.Backend.Do(ctx, &wire.GetQueueAttributesRequest{QueueRef: wire.QueueRef{Name: queue}})
	switch {
	case err != nil && err.Code == wire.QueueDoesNotExist:
		return "", nil
	case err != nil:
		return "", err
	}
	text, _ := resp.(*wire.GetQueueAttributesResponse).Attributes.Get(wire.AttrPolicy)
	return text, nil
}

// Decide decides whether a caller has a permission for a queue with a policy.
func (g *Gate) Decide(by *wire.Caller, need iam.Need, policy string) iam.Decision {
	user := g.user(by.Identity)
	return g.decide(&user, by, need, policy)
}

func (g *Gate) decide(user *iam.User, by *wire.Caller, need iam.Need, policy string) iam.Decision {
	if by.Access == nil || user.Owner {
		return iam.Decision{Finding: iam.Finding{Effect: iam.Allow}}
	}
	caller := *by.Access
	caller.Principal = user.ARN
	call := iam.Call{Need: need, By: &caller, Time: time.Now()}
	return iam.Decide(user.Find(&call), g.cfg.Policies.Policy(policy).Find(&call))
}

// Judge is for the leader of a queue's shard: see node.Config. It asks the policy of the queue, and what all nodes know of the caller.
func Judge(policies *iam.Cache, known *users.Register) func(req wire.Request, policy string) *wire.Error {
	return func(req wire.Request, policy string) *wire.Error {
		by, user := req.By(), iam.User{}
		if users.IsKey(by.Identity) {
			var err *wire.Error
			if user, err = known.Judge(by.Identity); err != nil {
				return err
			}
		}
		if by.Access == nil || user.Owner {
			return nil
		}
		caller := *by.Access
		caller.Principal = cmp.Or(user.ARN, caller.Principal) // the identity policies and the principal must be the same user's
		call := iam.Call{Need: iam.NeedOf(req), By: &caller, Time: time.Now()}
		own := user.Find(&call)
		if by.Access.Allowed {
			own.Effect = iam.Allow
		}
		if d := iam.Decide(own, policies.Policy(policy).Find(&call)); !d.Allowed() {
			return policies.Refusal(caller.Principal, call.Need, d)
		}
		return nil
	}
}

// PolicyFault says why the policy of a queue does not do what it seems to; empty if it does. While nobody asks policies, one may have parts
// that only AWS understands.
func (g *Gate) PolicyFault(queue, policy string) string {
	p := g.cfg.Policies.Policy(policy)
	fault := p.Fault
	if written, err := wire.ReadPolicy(policy); err == nil && g.cfg.Mode == Off {
		fault = written.Fault()
	} else if fault == nil && policy != "" {
		fault = g.checkResource(queue, p)
	}
	if fault == nil {
		return ""
	}
	return fault.Error()
}

// checkResource refuses a policy that says nothing of the queue that has it.
func (g *Gate) checkResource(queue string, p *iam.Policy) error {
	if p.Concerns(queue) {
		return nil
	}
	return fmt.Errorf("no statement has the Resource %s, so that the policy never applies", wire.QueueARN(g.cfg.Policies.Region, g.cfg.Policies.ID, queue))
}

// checkPolicy refuses to set a policy that is not understood, or has no effect. One that the queue has already may be set again.
func (g *Gate) checkPolicy(ctx context.Context, req wire.Request) *wire.Error {
	var attributes wire.Pairs
	switch req := req.(type) {
	case *wire.CreateQueueRequest:
		attributes = req.Attributes
	case *wire.SetQueueAttributesRequest:
		attributes = req.Attributes
	}
	text, _ := attributes.Get(wire.AttrPolicy)
	if text == "" {
		return nil
	}
	p, err := g.cfg.Policies.QueuePolicy(text)
	if err == nil {
		if err = g.checkResource(req.Queue(), p); err != nil {
			if current, failed := g.PolicyOf(ctx, req.Queue()); failed != nil || current == text {
				return failed
			}
		}
	}
	if err != nil {
		return wire.Errorf(wire.InvalidAttributeValue, "Invalid value for the parameter Policy. %v.", err)
	}
	return nil
}
