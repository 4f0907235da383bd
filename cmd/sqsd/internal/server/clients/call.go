package clients

import (
	"net/http"
	"strings"

	"sqsd/wire"
	"sqsd/wire/httpapi"
)

// These stand for callers that are not users. A user's name has no parentheses.
const (
	Anonymous = "(anonymous)"
	Operator  = "(operator)"
)

// maxAgentBytes limits each recorded part of a User-Agent header.
const maxAgentBytes = 64

// Call identifies the sender and the resource of a request. Its strings may alias the request.
type Call struct {
	user string
	key
}

// key identifies an entry among those of its user.
type key struct {
	resource          wire.Resource
	address, sdk, app string
}

// NewCall describes a request of an authenticated user, of [Anonymous] or of [Operator].
func NewCall(r *http.Request, user string, resource wire.Resource) Call {
	// The rest of an AWS SDK's header lists the features that each call uses, and would split one client into many.
	agent := httpapi.Field(r.Header, "User-Agent")
	_, app, _ := strings.Cut(agent, " app/")
	resource.Name = resource.Name[:min(len(resource.Name), wire.MaxTopicNameLength)]
	return Call{user, key{resource, hostOf(r.RemoteAddr), firstWord(agent), firstWord(app)}}
}

func firstWord(text string) string {
	word, _, _ := strings.Cut(text[:min(len(text), maxAgentBytes)], " ")
	return word
}

// hostOf removes the port from an address. A proxy's client has none, and neither has a user of the admin socket ("uid:0").
func hostOf(remote string) string {
	if inner, bracketed := strings.CutPrefix(remote, "["); bracketed {
		host, _, _ := strings.Cut(inner, "]")
		return host
	}
	if host, _, _ := strings.Cut(remote, ":"); strings.Contains(host, ".") {
		return host
	}
	return remote
}

// clone detaches a key from the buffers of its request.
func (k key) clone() key {
	k.resource.Name = strings.Clone(k.resource.Name)
	return key{k.resource, strings.Clone(k.address), strings.Clone(k.sdk), strings.Clone(k.app)}
}
