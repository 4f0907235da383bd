package users

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	"sqsd/node/codec"
	"sqsd/node/iam"
)

// formatWait covers the time that a node needs after its start to learn the cluster's format.
const formatWait = 3 * time.Second

// CheckSupported rejects a new policy that some node may be unable to parse. That node would deny every request and drop every copy.
func (r *Registry) CheckSupported(ctx context.Context, p *iam.Policy) error {
	format, element := p.RequiredFormat()
	if element == "" {
		return nil
	}
	return r.awaitFormat(ctx, format, element)
}

// awaitFormat returns an error unless all nodes support the format that a feature needs.
func (r *Registry) awaitFormat(ctx context.Context, format codec.Format, feature string) error {
	ctx, cancel := context.WithTimeout(ctx, formatWait)
	defer cancel()
	for r.ClusterFormat != nil && r.ClusterFormat() < format {
		select {
		case <-time.After(formatWait / 100):
		case <-ctx.Done():
			return fmt.Errorf("%s needs data format %d: upgrade all nodes, and remove any --max-format", feature, format)
		}
	}
	return nil
}

// addBuiltInTexts makes the built-in policies of a change work on the nodes of earlier releases.
func (c *Change) addBuiltInTexts() {
	add := func(policies []Policy) {
		for i, p := range policies {
			policies[i].Text = cmp.Or(p.Text, iam.BuiltInText(p.Name))
		}
	}

	add(c.Policies)
	for _, u := range c.Users {
		add(u.Policies)
	}
}

func (r *Registry) checkChangeSupported(ctx context.Context, c *Change) error {
	if c.addsQuotas() { // an older node would not enforce them, and would drop them with its next change
		return r.awaitFormat(ctx, codec.FormatQuotas, "a quota")
	}

	all := slices.Clone(c.Policies)
	for _, u := range c.Users {
		all = append(all, u.Policies...)
	}
	for _, policy := range all {
		if p, err := r.account.Load().UserPolicy(policy.Text); err == nil { // a built-in policy has no text
			if err := r.CheckSupported(ctx, p); err != nil {
				return fmt.Errorf("policy %s: %w", policy.Name, err)
			}
		}
	}
	return nil
}
