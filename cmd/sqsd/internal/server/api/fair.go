package api

import (
	"cmp"
	"context"
	"strings"

	"sqsd/cmd/sqsd/internal/server/clients"
	"sqsd/wire"
)

// fair is a backend that protects the connections of decoded requests from eviction, and limits each client to a share of them. It also
// counts waiting polls.
type fair struct{ backend wire.Backend }

// Do implements wire.Backend.
func (f fair) Do(ctx context.Context, req wire.Request) (wire.Response, *wire.Error) {
	c := connectionOf(ctx)
	identity := req.By().Identity
	isTrusted, err := c.enter(ctx, req)
	if err != nil {
		return nil, err
	}
	if !isTrusted {
		defer c.leave() // before the response, which the client may never read
	}

	if _, polls := req.(*wire.ReceiveMessageRequest); polls && c.request != nil {
		if user := c.e.userOf(identity); user != "" {
			defer c.e.cfg.Clients.BeginPoll(clients.NewCall(c.request, user, req.Resource())).End()
		}
	}
	return f.backend.Do(ctx, req)
}

// enter notes the caller and the resource of a call, and holds the connection.
func (c *connection) enter(ctx context.Context, req wire.Request) (isTrusted bool, _ *wire.Error) {
	c.calls.Lock()
	defer c.calls.Unlock()

	c.header.End(true) // a long poll must not hold the memory of unauthenticated requests
	c.identity = req.By().Identity
	if r := req.Resource(); r != c.previous && r.Name != "" && len(r.Name) <= wire.MaxTopicNameLength {
		c.previous = wire.Resource{Kind: r.Kind, Name: strings.Clone(r.Name)} // the name may be a substring of a large body
	}
	return c.isTrusted(c.identity), c.hold(ctx)
}

func (c *connection) leave() {
	c.calls.Lock()
	defer c.calls.Unlock()
	c.release()
}

// forwardedKey is the context key of the address of a proxy's client.
type forwardedKey struct{}

// address returns the address of a request's client.
func (c *connection) address(ctx context.Context) string {
	forwarded, _ := ctx.Value(forwardedKey{}).(string)
	return cmp.Or(forwarded, c.Client())
}

// hold protects the connection from eviction until release, if its client's share allows that. A client is identified by its access key,
// or else by its address.
func (c *connection) hold(ctx context.Context) *wire.Error {
	client := cmp.Or(c.identity, c.address(ctx))
	if c.holder == client {
		return nil
	}

	c.release() // an upload uses the share of the previous signer until its own signature is verified
	if !c.e.requests.Take(client) {
		c.e.overShare.Add("client", client)
		return wire.ReasonClientShare.Err(client)
	}

	c.holder = client
	if !c.Hold() {
		c.release()
		return wire.ReasonConnectionLimit.Err()
	}
	return nil
}

func (c *connection) release() {
	if c.holder != "" {
		c.e.requests.Give(c.holder)
		c.holder = ""
		c.Release(c.identity != "")
	}
}
