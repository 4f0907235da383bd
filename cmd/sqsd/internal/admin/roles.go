package admin

import (
	"context"
	"errors"
	"fmt"
	"math"
	"strings"

	"sqsd/cmd/sqsd/internal/auth/users"
	"sqsd/node/iam"
	"sqsd/wire"
)

// A policy from AWS may name a role, which matches nobody until a role of that name exists.

// maxNamed limits the queues and topics that a message about a new role lists.
const maxNamed = 20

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
		return nil, wire.Errorf(wire.InvalidParameterValue, "%s. Those statements would start to apply: review them, and add --accept-policies",
			strings.Join(warnings, "; "))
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
		if named := naming(policies, n.Authorizer.Account(), name); named != "" {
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

func naming(policies []storedPolicy, account iam.Account, role string) string {
	var all []string
	for _, p := range policies {
		if account.NamesRole(p.text, role) {
			all = append(all, p.of.String())
		}
	}

	if len(all) > maxNamed {
		all = append(all[:maxNamed], fmt.Sprintf("and %d more", len(all)-maxNamed))
	}
	return strings.Join(all, ", ")
}
