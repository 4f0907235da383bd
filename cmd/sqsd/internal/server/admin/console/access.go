package console

import (
	"context"
	"net/http"

	"sqsd/node/access/iam"
	"sqsd/node/queue"
	"sqsd/wire"
)

// Rights is a level of access to the console. Policies may restrict a caller further.
type Rights int

// The levels, each including the previous ones.
const (
	None Rights = iota
	ReadOnly
	ReadWrite
	// Admin also allows managing the cluster and its users. It requires write access and a caller without policies, even if policies are not
	// enforced, because the caller's changes remain once they are.
	Admin
)

// caller is the identity and the rights behind a request.
type caller struct {
	wire.Caller        // has the session's access key; empty if access is open
	Name        string // the user who owns that key
	Rights      Rights
}

// Owns reports whether the caller may change the cluster and its users.
func (c caller) Owns() bool { return c.Rights >= Admin }

// IsReadOnly reports whether the console lets the caller change nothing, whatever its policies allow.
func (c caller) IsReadOnly() bool { return c.Rights == ReadOnly }

// caller identifies the sender of a request. When authentication is off, local clients have all rights, and remote clients have none unless
// access is open.
func (c *Console) caller(r *http.Request) caller {
	var by wire.Caller
	if c.cfg.Unsigned() {
		if !c.cfg.Trusts(r) {
			return caller{}
		}
	} else {
		key, ok := c.logins.find(r)
		if !ok {
			return caller{}
		}
		by = wire.Caller{Identity: key, Access: c.cfg.Access(r)}
	}

	name := c.cfg.Users.User(by.Identity).Name()
	if c.cfg.Rights == ReadWrite && c.cfg.Authorizer.IsAdmin(&by) {
		return caller{by, name, Admin}
	}
	return caller{by, name, c.cfg.Rights}
}

// may reports whether the caller's access level permits a request. Policies are evaluated when it is executed.
func (c caller) may(req wire.Request) bool {
	return c.Rights >= ReadWrite || (c.Rights >= ReadOnly && queue.IsRead(req))
}

// rights reports whether the caller may perform an action on the queue or topic with a name, so that pages offer only what is allowed.
type rights func(action, name string) bool

// rightsFor returns the caller's rights on resources of one kind. They are exact for the resource that has the policy; for others, only
// the caller's own policies count.
func (v *visit) rightsFor(owner wire.Resource, policy string) rights {
	return func(action, name string) bool {
		a, found := wire.LookUpAction(owner.Kind, action)
		if !found {
			a, _ = wire.LookUpExtension(action)
		}
		if !v.caller.may(a.NewRequest()) {
			return false
		}
		if !v.cfg.Authorizer.Restricts(&v.caller.Caller) {
			return true
		}

		text := ""
		if name == owner.Name {
			text = policy
		}
		for _, need := range iam.PermissionsFor(action, wire.Resource{Kind: owner.Kind, Name: name}) {
			if !v.cfg.Authorizer.Decide(&v.caller.Caller, need, text).Allowed() {
				return false
			}
		}
		return true
	}
}

// rightsOn reads the policy of a queue, if any policy counts for the caller.
func (v *visit) rightsOn(queueName string) (rights, *wire.Error) {
	if !v.cfg.Authorizer.Restricts(&v.caller.Caller) {
		return v.rightsFor(wire.Queue(queueName), ""), nil
	}
	ctx, cancel := context.WithTimeout(v.Context(), leaderTimeout)
	defer cancel()
	policy, err := v.cfg.Authorizer.PolicyOf(ctx, wire.Queue(queueName))
	return v.rightsFor(wire.Queue(queueName), policy), explainTimeout(ctx, err)
}

// maySeeTopic reports whether the caller may see a topic and its subscriptions.
func (v *visit) maySeeTopic(t *queue.TopicStatus) bool {
	may := v.rightsFor(wire.Topic(t.Name), t.Policy)
	return may("GetTopicAttributes", t.Name) && may("ListSubscriptionsByTopic", t.Name)
}

// isRestricted reports whether policies may hide queues and topics from the caller.
func (v *visit) isRestricted() bool {
	return v.cfg.Authorizer.Restricts(&v.caller.Caller) && !v.cfg.Authorizer.IsAdmin(&v.caller.Caller)
}
