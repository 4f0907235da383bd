package admin

import (
	"net/http"
	"net/netip"

	"github.com/go-json-experiment/json"

	"sqsd/cmd/sqsd/internal/server/auth"
	"sqsd/cmd/sqsd/internal/server/auth/oidc"
	"sqsd/cmd/sqsd/internal/server/auth/users"
	"sqsd/node/admission/quota"
	"sqsd/node/queue"
	"sqsd/node/topology"
	"sqsd/wire"
)

// Users is the response body of the /users routes.
type Users struct {
	All     []*users.User `json:"users,omitempty"`
	Quotas  []quota.Quota `json:"quotas,omitempty"`
	Issuers []oidc.Issuer `json:"issuers,omitempty"`
	Roles   []*users.Role `json:"roles,omitempty"`
	// Namespace is the account and region that the policies refer to.
	Namespace queue.Namespace `json:"namespace,omitzero"`
	// RoleARNPrefix and a role's name are its ARN.
	RoleARNPrefix string `json:"roleArnPrefix,omitempty"`
	// Warnings are the side effects of a change.
	Warnings []string `json:"warnings,omitempty"`
	// Incomplete is set if the change has done only a part of its job. The warnings say which.
	Incomplete bool       `json:"incomplete,omitzero"`
	NewKey     *users.Key `json:"made,omitempty"` // a key that was just created; no other response has its secret
	User       string     `json:"user,omitempty"` // the owner of NewKey
	// StaleShards lists unreachable shards, which may still have the previous users. Open is true if authentication is off on this node.
	StaleShards []topology.ShardID `json:"behind,omitempty"`
	Open        bool               `json:"open,omitzero"`
}

func (n *Node) usersOf(d *users.Document, behind []topology.ShardID) Users {
	u := Users{All: d.Users, Quotas: d.Quotas, Issuers: d.Issuers, Roles: d.Roles, StaleShards: behind, Open: n.Unsigned()}
	account := n.Authorizer.Account()
	u.Namespace = queue.Namespace{Account: account.ID, Region: account.Region}
	if len(d.Roles) > 0 {
		u.RoleARNPrefix = account.RoleARN("")
	}
	return u
}

// listUsers lists the cluster's users, without secrets. It warns as the creation of each role in the parameter new-role would.
func (n *Node) listUsers(r *http.Request) (Users, error) {
	all, behind, err := n.Users.List(r.Context())
	if err != nil {
		return Users{}, wire.Errorf(wire.InternalFailure, "%v", err)
	}
	u := n.usersOf(all, behind)
	u.Warnings = n.roleWarnings(r.Context(), r.URL.Query()["new-role"])
	return u, nil
}

// exportUsers lists the users that this node knows, including their secret keys.
func (n *Node) exportUsers(r *http.Request) (Users, error) {
	all, behind, err := n.Users.Export(r.Context())
	n.Audit.Operator(r, "ExportUsers", err)
	if err != nil {
		return Users{}, wire.Errorf(wire.InternalFailure, "%v", err)
	}
	return n.usersOf(&all, behind), nil
}

// maxChangeBytes limits the body of POST /users, which may import all users at once.
const maxChangeBytes = 2 << 20

// changeUsers applies one change to the users.
func (n *Node) changeUsers(r *http.Request) (Users, error) {
	var c users.Change
	if err := json.UnmarshalRead(http.MaxBytesReader(nil, r.Body, maxChangeBytes), &c); err != nil {
		return Users{}, wire.Errorf(wire.InvalidParameterValue, "the body must be a user change in JSON, up to %d bytes", maxChangeBytes)
	}

	n.CheckNewUser(r.Context(), &c)
	var warnings []string
	if c.CreatesRoles() {
		var rejected *wire.Error
		warnings, rejected = n.announceRoles(r.Context(), &c)
		if rejected != nil {
			return Users{}, rejected
		}
	}

	made, behind, rejected := n.Users.Change(r.Context(), "", &c)
	if rejected != nil {
		n.Audit.Operator(r, c.String(), rejected)
		return Users{}, rejected
	}
	n.Audit.Operator(r, c.String(), nil)
	warnings = append(warnings, c.Warnings()...)
	return Users{Warnings: warnings, Incomplete: c.IsIncomplete(), NewKey: made, User: c.User, StaleShards: behind, Open: n.Unsigned()}, nil
}

// explain evaluates whether an access key may perform an action on a queue or topic, and why.
func (n *Node) explain(r *http.Request) (found auth.Explanation, err error) {
	by := &wire.Caller{Identity: r.FormValue("key"), Access: &wire.Access{Secure: r.FormValue("tls") == "true"}}
	if from := r.FormValue("from"); from != "" {
		if by.Access.Address, err = netip.ParseAddr(from); err != nil {
			return found, wire.Errorf(wire.InvalidParameterValue, "invalid from %q: must be an IP address", from)
		}
	}

	found, rejected := n.Authorizer.Explain(r.Context(), by, r.FormValue("action"), r.FormValue("queue"), r.FormValue("topic"))
	if rejected != nil {
		return found, rejected
	}
	return found, nil
}
