package admin

import (
	"context"
	"errors"
	"fmt"
	"math"
	"strings"

	"sqsd/cmd/sqsd/internal/server/auth/users"
	"sqsd/wire"
)

// A stored policy may name a user or role that does not exist, because the policy came from AWS, or has outlived it. The name's next owner
// inherits the access.

// maxNamed limits the queues and topics that a message about a new user or role lists.
const maxNamed = 20

// CheckNewUser records in a change that adds a user which stored policies name that user. The change itself decides, because only it knows
// whether the user is new.
func (n *Node) CheckNewUser(ctx context.Context, c *users.Change) {
	if c.Do != "AddUser" || c.AcceptsPolicies {
		return
	}

	policies, err := n.storedPolicies(ctx)
	if named := naming(policies, n.Authorizer.Account().NamesUser, c.User); named != "" {
		c.Inherits = fmt.Sprintf("user %s is named by the policies of %s", c.User, named)
	} else if err != nil {
		c.Inherits = fmt.Sprintf("some policies may name user %s, but cannot be read: %v", c.User, err)
	}
}

// announceRoles returns a warning for each new role of a change that stored policies name. Unless the change accepts those policies or is
// an import, it rejects the change instead.
func (n *Node) announceRoles(ctx context.Context, c *users.Change) (warnings []string, _ *wire.Error) {
	names := []string{c.Role}
	for _, r := range c.Roles {
		if r != nil { // the change is validated later
			names = append(names, r.Name)
		}
	}

	warnings = n.roleWarnings(ctx, names)
	if len(warnings) > 0 && c.Do == "SetRole" && !c.AcceptsPolicies {
		return nil, wire.Errorf(wire.InvalidParameterValue, "%s. %s", strings.Join(warnings, "; "), users.AcceptAdvice)
	}
	return warnings, nil
}

// roleWarnings says which stored policies name those of the roles that do not exist yet.
func (n *Node) roleWarnings(ctx context.Context, names []string) (warnings []string) {
	var policies []storedPolicy
	for _, name := range names {
		if name == "" || n.Users.RoleKey(name) != "" {
			continue
		}
		if policies == nil {
			var err error
			if policies, err = n.storedPolicies(ctx); err != nil {
				warnings = append(warnings, fmt.Sprintf("some policies may name a new role, but cannot be read: %v", err))
			}
		}
		if named := naming(policies, n.Authorizer.Account().NamesRole, name); named != "" {
			warnings = append(warnings, fmt.Sprintf("role %s is named by the policies of %s", name, named))
		}
	}
	return warnings
}

type storedPolicy struct {
	of   wire.Resource
	text string
}

// storedPolicies returns the policies of all queues and topics. The result is never nil.
func (n *Node) storedPolicies(ctx context.Context) ([]storedPolicy, error) {
	all := []storedPolicy{}
	queues, queuesErr := n.Gather.Queues(ctx, math.MaxInt, false)
	for i := range queues {
		if q := &queues[i]; q.Policy != "" {
			all = append(all, storedPolicy{wire.Queue(q.Name), q.Policy})
		}
	}

	topics, topicsErr := n.Gather.Topics(ctx)
	for _, t := range topics {
		all = append(all, storedPolicy{wire.Topic(t.Name), t.Policy})
	}
	return all, errors.Join(queuesErr, topicsErr)
}

func naming(policies []storedPolicy, names func(policy, name string) bool, name string) string {
	var all []string
	for _, p := range policies {
		if names(p.text, name) {
			all = append(all, p.of.String())
		}
	}

	if len(all) > maxNamed {
		all = append(all[:maxNamed], fmt.Sprintf("and %d more", len(all)-maxNamed))
	}
	return strings.Join(all, ", ")
}
