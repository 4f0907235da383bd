package api

import (
	"net/http"

	"sqsd/cmd/sqsd/internal/server/clients"
	"sqsd/wire"
	"sqsd/wire/httpapi"
)

// userOf returns the name of a verified access key's holder. It is empty if the key was revoked during the request.
func (e *Endpoint) userOf(accessKey string) string {
	if accessKey == "" || e.cfg.CallerName == nil {
		return clients.Anonymous
	}
	return e.cfg.CallerName(accessKey)
}

// recordClient adds a request to the client table. A request that failed authentication has no action, and its access key proves nothing.
func (e *Endpoint) recordClient(r *http.Request, c *httpapi.Observed, user string) {
	hasNoResource := c.Action == httpapi.ClientsAction || c.Action == httpapi.BundleAction || c.Action == wire.AssumeRoleWithWebIdentity
	if user == "" || c.Action == "" || hasNoResource {
		return
	}
	e.cfg.Clients.Record(clients.NewCall(r, user, resourceOf(c)), c.Action, c.Err)
}

func resourceOf(c *httpapi.Observed) wire.Resource {
	if c.Topic != "" {
		return wire.Topic(c.Topic)
	}
	return wire.Queue(c.Queue)
}
