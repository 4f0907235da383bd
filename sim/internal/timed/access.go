package timed

import (
	"fmt"
	"net/netip"
	"slices"
	"strings"
	"time"

	"sqsd/model"
	"sqsd/node/access/iam"
	"sqsd/node/replica"
	"sqsd/sim/internal/engine"
	"sqsd/sim/internal/inspect"
	"sqsd/wire"
)

// The access scenario sets queue policies, and sends the requests of various callers through every node. Its oracle parses nothing: each
// element of a policy is listed with its meaning according to docs/reference/access.md.
//
// Blind spots: topics have no policies, only sends race with a change of the policy, and a user's own policies are only their verdict.

// The coverage probes of the access scenario.
const (
	ProbeAllowed replica.Probe = "access: only the queue policy allows a request"
	ProbeDenied  replica.Probe = "access: the queue policy overrules a user's policies"
)

const (
	accountARN    = "arn:aws:iam::" + wire.DefaultAccount
	shop, billing = accountARN + ":user/shop", accountARN + ":user/billing"
	anonymous     = ""

	office, warehouse, branch, internet = "10.1.2.3", "10.2.0.1", "2001:db8::7", "203.0.113.9"
	behindProxy                         = ""
)

// clause is an element of a statement, and the requests that it covers.
type clause struct {
	text   string
	covers func(wire.Request) bool
}

type policy struct{ allow, deny clause }

var (
	principalClauses = []clause{
		{`"Principal":"*"`, sentBy(shop, billing, anonymous)},
		{`"Principal":{"AWS":"` + shop + `"}`, sentBy(shop)},
		{`"Principal":{"AWS":["` + shop + `","` + billing + `"]}`, sentBy(shop, billing)},
		{`"NotPrincipal":{"AWS":"` + shop + `"}`, sentBy(billing, anonymous)},
	}
	actionClauses = []clause{
		{`"Action":"sqs:*"`, func(wire.Request) bool { return true }},
		{`"Action":"sqs:SendMessage"`, wire.IsSend},
		{`"NotAction":"sqs:SendMessage"`, func(r wire.Request) bool { return !wire.IsSend(r) }},
	}
	conditionClauses = []clause{
		{`"IpAddress":{"aws:SourceIp":"10.0.0.0/8"}`, sentFrom(office, warehouse)},
		{`"IpAddress":{"aws:SourceIp":["10.1.2.3","2001:db8::/32"]}`, sentFrom(office, branch)},
		{`"NotIpAddress":{"aws:SourceIp":"10.1.0.0/16"}`, sentFrom(warehouse, branch, internet)},
		{`"Bool":{"aws:SecureTransport":"false"}`, func(r wire.Request) bool { return !r.By().Access.Secure }},
		{`"StringEquals":{"aws:username":"billing"}`, sentBy(billing)},
		{`"ArnNotLike":{"aws:PrincipalArn":"arn:aws:iam::*:user/b*"}`, sentBy(shop, anonymous)},
	}
)

func sentBy(principals ...string) func(wire.Request) bool {
	return func(r wire.Request) bool { return slices.Contains(principals, r.By().Access.Principal) }
}

func sentFrom(addresses ...string) func(wire.Request) bool {
	return func(r wire.Request) bool { return slices.Contains(addresses, r.By().Access.Address.String()) }
}

// CheckAccess runs the access scenario with some policies. It requires [engine.SeedRaft], and ends the run at a violation.
func (t Scenario) CheckAccess(policies int) {
	const (
		nodes             = 3
		requestsPerPolicy = 8
		restartPercent    = 10 // after a change of the policy
	)

	engine.SwitchRaft(engine.NewByteStream(t.Seed, "access elections"))
	r := engine.NewRandom(t.Seed, "access trial")
	c := &client{cluster: newCluster(t, r, nodes), random: r, queue: "guarded"}

	cache := iam.NewCache(iam.Account{ID: wire.DefaultAccount, Region: region})
	for _, n := range c.replicas {
		n.config.Authorize = func(req wire.Request, policy string) *wire.Error {
			return cache.Authorize(&iam.User{}, req, policy, func() time.Time { return time.UnixMilli(int64(c.now)) })
		}
		n.open()
	}
	c.awaitLeaders()
	c.create()

	none := clause{"no statement", sentBy()}
	after := policy{none, none}
	for range policies {
		before := after
		after = policy{c.statement("Allow"), c.statement("Deny")}
		text := `{"Version":"2012-10-17","Statement":[` + after.allow.text + "," + after.deny.text + `]}`
		set := &wire.SetQueueAttributesRequest{QueueRef: c.ref(), Attributes: wire.Pairs{}.With(wire.AttrPolicy, text)}
		mustValidate(set)
		change := c.begin(set, nil)
		if r.Chance(restartPercent) {
			c.restart()
		}
		for range requestsPerPolicy {
			c.checkDecision(c.requestOfAnyCaller(), change, before, after)
		}
	}
}

func (c *client) statement(effect string) clause {
	who := engine.OneOf(c.random, principalClauses...)
	what := engine.OneOf(c.random, actionClauses...)
	when := engine.OneOf(c.random, conditionClauses...)
	holds := func(r wire.Request) bool {
		if strings.Contains(when.text, "aws:SourceIp") && !r.By().Access.Address.IsValid() { // the caller could be anywhere
			return effect == "Deny"
		}
		return when.covers(r)
	}
	return clause{
		fmt.Sprintf(`{"Effect":%q,%s,%s,"Condition":{%s}}`, effect, who.text, what.text, when.text),
		func(r wire.Request) bool { return who.covers(r) && what.covers(r) && holds(r) },
	}
}

func (c *client) requestOfAnyCaller() wire.Request {
	r := c.random
	req := engine.OneOf[wire.Request](r,
		&wire.SendMessageRequest{QueueRef: c.ref(), NewMessage: wire.NewMessage{MessageBody: c.unique("m-")}},
		&wire.ReceiveMessageRequest{QueueRef: c.ref()}, &wire.GetQueueAttributesRequest{QueueRef: c.ref()})

	principal := engine.OneOf(r, shop, billing, anonymous)
	_, req.By().Identity, _ = strings.Cut(principal, "/")
	address, _ := netip.ParseAddr(engine.OneOf(r, office, warehouse, branch, internet, behindProxy))
	req.By().Access = &wire.Access{
		Principal: principal, Address: address, Secure: r.Chance(50), Allowed: principal != anonymous && r.Chance(50),
	}
	return req
}

// checkDecision checks that a request is served if it has an Allow and no Deny, and that it otherwise stays out of the log. A send does
// not wait for the change of the policy, so their order in the log decides which policy applies.
func (c *client) checkDecision(req wire.Request, change *call, before, after policy) {
	if !wire.IsSend(req) { // a read may be authorized before the position that it reports
		c.awaitPolls()
	}

	caller := *req.By().Access
	logged := len(c.history.Commits)
	isRacing := change.Unknown
	o := c.do(req)
	c.awaitPolls()

	p := after
	if isRacing && inspect.ComparePositions(*o.At, *change.At) < 0 {
		p = before
	}
	hasAllow := caller.Allowed || p.allow.covers(req)
	mustServe := hasAllow && !p.deny.covers(req)

	isDenied := o.Err != nil && o.Err.Code == wire.AccessDenied
	isLogged := slices.ContainsFunc(c.history.Commits[logged:], func(e model.Commit) bool { return e.Request.Action() == req.Action() })

	fail := func(what string) {
		o.violate(model.Linearizable, "%s "+what+": the caller is %s, under %s and %s",
			req.Action(), inspect.JSON(caller), p.allow.text, p.deny.text)
	}
	switch {
	case isDenied && mustServe:
		fail("was denied, although the policies allow it")
	case !isDenied && !mustServe:
		fail("was served, although the policies deny it")
	case isDenied && isLogged:
		fail("was denied, but executed")
	case isDenied && caller.Allowed:
		c.Probe(ProbeDenied)
	case !isDenied && !caller.Allowed:
		c.Probe(ProbeAllowed)
	}
}
