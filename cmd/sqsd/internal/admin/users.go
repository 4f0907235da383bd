package admin

import (
	"net/http"
	"net/netip"

	"github.com/go-json-experiment/json"

	"sqsd/cmd/sqsd/internal/auth"
	"sqsd/cmd/sqsd/internal/auth/users"
	"sqsd/node"
	"sqsd/wire"
)

// Users is the body of the answers at /users.
type Users struct {
	All  []*users.User `json:"users,omitempty"`
	Made *users.Key    `json:"made,omitempty"` // a new key. Its secret is told this once
	User string        `json:"user,omitempty"` // whose it is
	// Behind are the shards that could not be reached, and Open says that nobody has to sign at this node.
	Behind []node.ShardID `json:"behind,omitempty"`
	Open   bool           `json:"open,omitzero"`
}

// listUsers lists those whom all nodes know.
func (n *Node) listUsers(r *http.Request) (Users, error) {
	all, behind, err := n.Users.List(r.Context())
	if err != nil {
		return Users{}, wire.Errorf(wire.InternalFailure, "%v", err)
	}
	return Users{All: all.Users, Behind: behind, Open: n.Unsigned}, nil
}

// exportUsers lists all of them, keys included, as far as this node knows them.
func (n *Node) exportUsers(r *http.Request) (Users, error) {
	all, behind, err := n.Users.Export(r.Context())
	n.Audit.Operator(r, "ExportUsers", err)
	if err != nil {
		return Users{}, wire.Errorf(wire.InternalFailure, "%v", err)
	}
	return Users{All: all.Users, Behind: behind, Open: n.Unsigned}, nil
}

// maxChangeBytes bounds a change of users, which may bring all of them.
const maxChangeBytes = 2 << 20

// changeUsers makes a change of them.
func (n *Node) changeUsers(r *http.Request) (Users, error) {
	var c users.Change
	if err := json.UnmarshalRead(http.MaxBytesReader(nil, r.Body, maxChangeBytes), &c); err != nil {
		return Users{}, wire.Errorf(wire.InvalidParameterValue, "the body must be a user change in JSON, up to %d bytes", maxChangeBytes)
	}
	made, behind, refused := n.Users.Change(r.Context(), "", &c)
	if refused != nil {
		n.Audit.Operator(r, c.String(), refused)
		return Users{}, refused
	}
	n.Audit.Operator(r, c.String(), nil)
	return Users{Made: made, User: c.User, Behind: behind, Open: n.Unsigned}, nil
}

// explain finds out whether the holder of an access key may do something to a queue, and why.
func (n *Node) explain(r *http.Request) (found auth.Explanation, err error) {
	by := &wire.Caller{Identity: r.FormValue("key"), Access: &wire.Access{Secure: r.FormValue("tls") == "true"}}
	if from := r.FormValue("from"); from != "" {
		if by.Access.Address, err = netip.ParseAddr(from); err != nil {
			return found, wire.Errorf(wire.InvalidParameterValue, "invalid from %q: must be an IP address", from)
		}
	}
	action := r.FormValue("action")
	if _, known := wire.NewRequest(action); !known {
		return found, wire.Errorf(wire.InvalidParameterValue, "unknown action %q: must be an SQS action, such as SendMessage", action)
	}
	found, refused := n.Gate.Explain(r.Context(), by, action, r.FormValue("queue"))
	if refused != nil {
		return found, refused
	}
	return found, nil
}
