package replica

import (
	"net/netip"
	"slices"

	"sqsd/node/codec"
	"sqsd/node/queue"
	"sqsd/node/settings"
	"sqsd/wire"
)

// The user database and the queue policies are part of the shard's state. The leader authorizes a read when it is confirmed, and a command
// when it is proposed. No entry is pipelined behind a change of permissions, so the change affects everything that executes after it is
// acknowledged, including long polls that started earlier.

// authorize returns an error if the applied state denies the request to its caller.
func (s *service) authorize(q *request) *wire.Error {
	by := q.req.By()
	isInternal := by.Identity == "" && by.Access == nil
	switch {
	case s.r.cfg.Authorize == nil || isInternal:
		return nil
	case by.Access == nil:
		return s.r.cfg.Authorize(q.req, "")
	}
	return s.r.cfg.Authorize(q.req, s.r.machine.Policy(q.req.Resource()))
}

// authorizedPrefix returns how many leading commands can share an entry. They are authorized by the applied state, so none may follow a
// command that can change its policy: a caller could otherwise undo its own revocation.
func (s *service) authorizedPrefix(commands []pending) int {
	changed := map[wire.Resource]bool{}
	for i, c := range commands {
		req := c.q.base().req
		if req.By().Access != nil && changed[req.Resource()] {
			return i
		}
		if s.mayChangePolicy(req) {
			changed[req.Resource()] = true
		}
	}
	return len(commands)
}

// mayChangePolicy reports whether a command can change the applied policy of its queue or topic. Hundreds of workers may declare the same
// queue as they start, and must not need an entry each.
func (s *service) mayChangePolicy(req wire.Request) bool {
	switch req := req.(type) {
	case *wire.CreateQueueRequest, *wire.CreateTopicRequest:
		_, exists := s.r.machine.SizeOf(req.Resource())
		return !exists
	case *wire.SetQueueAttributesRequest:
		policy, isSet := req.Attributes.Get(wire.AttrPolicy)
		return isSet && policy != s.r.machine.Policy(req.Resource())
	case *wire.TagQueueRequest, *wire.TagTopicRequest, *wire.SubscribeRequest, *wire.SetSubscriptionAttributesRequest:
		return false
	}
	return !queue.Pipelines(req)
}

// authorizeCopy reports whether the applied state lets a queue accept a topic's copy.
func (s *service) authorizeCopy(topic, queueName string) bool {
	if s.r.cfg.AuthorizeCopy == nil {
		return true
	}

	policy := s.r.machine.Policy(wire.Queue(queueName))
	if s.r.cfg.AuthorizeCopy(topic, queueName, policy) {
		return true
	}

	if _, exists := s.r.machine.Lookup(queueName); exists && s.r.cfg.OnDeniedCopy != nil {
		s.r.cfg.OnDeniedCopy(topic, queueName, policy)
	}
	return s.r.cfg.AcceptDenied
}

// postponeDoubtfulCopies rejects the waiting commands with a copy whose fate depends on an access mode that may be outdated, and
// reports whether there were any. Accepting the copy and dropping it are both irreversible, so it stays in its outbox.
func (s *service) postponeDoubtfulCopies() bool {
	if s.r.settings == nil || !s.r.settings.MayMissEnforcement() {
		return false
	}
	reject := func(q operation) { s.finish(q.base(), Result{Err: settings.Unavailable(settings.ErrModeInDoubt)}) }
	return s.dropWaiting(s.hasDeniedCopy, reject)
}

// hasDeniedCopy reports whether a command has a copy that its queue's policy denies, whatever the access mode.
func (s *service) hasDeniedCopy(c pending) bool {
	accept := c.copies()
	return accept != nil && slices.ContainsFunc(accept.Transfers, func(t queue.Transfer) bool {
		_, exists := s.r.machine.Lookup(t.Target)
		return exists && t.Reason == queue.TopicCopy &&
			!s.r.cfg.Settings.AllowsCopy(t.Source, t.Target, s.r.machine.Policy(wire.Queue(t.Target)))
	})
}

// codeAccess encodes or decodes the caller of a forwarded call. The log omits the caller, because a command is authorized before it is
// proposed.
func codeAccess(c *codec.Coder, by **wire.Access) {
	known := *by != nil
	c.Bool(&known)
	if !known {
		return
	}

	if c.Reading() {
		*by = &wire.Access{}
	}
	a := *by
	address := string(a.Address.AsSlice())
	c.String(&a.Principal)
	c.String(&address)
	c.Bool(&a.Secure)
	c.Bool(&a.Allowed)

	if !c.Reading() {
		return
	}

	var valid bool
	a.Address, valid = netip.AddrFromSlice([]byte(address))
	if !valid && address != "" {
		c.Fail(codec.ErrNumber)
	}
}
