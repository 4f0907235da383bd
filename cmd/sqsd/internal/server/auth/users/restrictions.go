package users

import (
	"fmt"

	"sqsd/node/access/iam"
	"sqsd/node/queue"
	"sqsd/wire"
)

// checkRestrictions rejects the new policies of a user or role if one has a Deny that cannot match. Imports are exempt.
func (c *Change) checkRestrictions(account iam.Account, before queue.Users) error {
	for _, p := range c.Policies {
		if account.CheckRestrictions(wire.Resource{}, p.Text) == nil {
			continue
		}

		d, err := parse(before.Document)
		if err != nil {
			return err
		}
		if err := account.CheckRestrictions(wire.Resource{}, p.Text, c.replacedTexts(d)...); err != nil {
			return fmt.Errorf("policy %s: %w", p.Name, err)
		}
	}
	return nil
}

// replacedTexts returns the stored policies of the change's user or role.
func (c *Change) replacedTexts(d Document) (texts []string) {
	var policies []Policy
	for _, u := range d.Users {
		if u.Name == c.User {
			policies = u.Policies
		}
	}
	for _, r := range d.Roles {
		if r.Name == c.Role {
			policies = r.Policies
		}
	}

	for _, p := range policies {
		texts = append(texts, p.Text)
	}
	return texts
}
