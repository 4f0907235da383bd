package console

import (
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"time"

	"sqsd/cmd/sqsd/internal/server/auth"
	"sqsd/cmd/sqsd/internal/server/auth/oidc"
	"sqsd/cmd/sqsd/internal/server/auth/users"
	"sqsd/node/access/iam"
	"sqsd/node/topology"
	"sqsd/wire"
	"sqsd/wire/httpapi"
)

// usersPage shows the cluster's users and their permissions, and explains access decisions.
type usersPage struct {
	Users    []userRow
	Roles    []*users.Role
	Issuers  []oidc.Issuer
	Behind   []topology.ShardID // unreachable shards
	Unsigned bool               // authentication is off
	Form     url.Values         // the input of a change that was not saved

	Actions, TopicActions     []string
	Key, Action, Queue, Topic string            // the input of an access test
	Decision                  *auth.Explanation // its result
}

// userRow is one user.
type userRow struct {
	*users.User
	Policies []policyRow
	Lifetime string // the input for a new key
	IsEdited bool   // the checkboxes of Policies show the user's input
}

// policyRow is a policy that a user has or could have.
type policyRow struct {
	Name, Rules    string
	Has, IsChecked bool
}

func showUsers(v *visit) page {
	u := &usersPage{
		Unsigned: v.cfg.Unsigned(), Actions: wire.Actions(), TopicActions: wire.TopicPermissionNames(),
		Key: v.FormValue("key"), Action: v.FormValue("action"), Queue: v.FormValue("queue"), Topic: v.FormValue("topic"),
	}
	p := page{template: "users", title: "Users", data: u}

	if v.Method == http.MethodPost {
		r, err := v.changeUsers()
		if err == nil {
			return v.redirectWith("users?done=saved", r)
		}
		if err == errUnchanged {
			return page{next: "users?done=unchanged"}
		}
		u.Form = v.PostForm
		p = p.withError(err)
	}

	all, behind, err := v.cfg.Users.List(v.Context())
	if err != nil {
		return failed(http.StatusInternalServerError, err.Error())
	}
	u.Behind = behind
	u.Roles = all.Roles
	u.Issuers = all.Issuers
	for _, user := range all.Users {
		u.Users = append(u.Users, u.rowOf(user))
	}

	if u.Action != "" && v.Method != http.MethodPost {
		by := &wire.Caller{Identity: u.Key, Access: httpapi.NewAccess(v.Request)}
		decision, err := v.cfg.Authorizer.Explain(v.Context(), by, u.Action, u.Queue, u.Topic)
		u.Decision = &decision
		if err != nil {
			u.Decision = nil
			p = p.withError(err)
		}
	}
	return p
}

// rowOf returns the row of a user, with the input of a change that was not saved.
func (u *usersPage) rowOf(user *users.User) userRow {
	row := userRow{User: user, Policies: policiesOf(user)}
	if u.Form.Get("user") != user.Name {
		return row
	}

	row.Lifetime = u.Form.Get("for")
	row.IsEdited = u.Form.Get("do") == "SetPolicies"
	if row.IsEdited {
		wanted := chosen(user.Policies, u.Form["policy"], u.Form["had-policy"])
		for i, p := range row.Policies {
			row.Policies[i].IsChecked = slices.ContainsFunc(wanted, func(w users.Policy) bool { return w.Name == p.Name })
		}
	}
	return row
}

var errUnchanged = wire.Errorf(wire.InvalidParameterValue, "The form has no changes.")

// changeUsers applies the change that a form requests.
func (v *visit) changeUsers() (report, *wire.Error) {
	c := &users.Change{Do: v.PostFormValue("do"), User: v.PostFormValue("user"), Key: v.PostFormValue("key"), For: v.PostFormValue("for")}
	c.Role = v.PostFormValue("role")
	c.AcceptsPolicies = v.PostFormValue("accept-policies") != ""
	if c.CreatesRoles() {
		return report{}, wire.Errorf(wire.InvalidParameterValue, "Create roles with sqsd role set.")
	}

	all, _, bad := v.cfg.Users.List(v.Context())
	if bad != nil {
		return report{}, wire.Errorf(wire.InternalFailure, "%v", bad)
	}
	var current []users.Policy
	if i := slices.IndexFunc(all.Users, func(u *users.User) bool { return u.Name == c.User }); i >= 0 && c.Do == "SetPolicies" {
		current = all.Users[i].Policies
		c.Policies = chosen(current, v.PostForm["policy"], v.PostForm["had-policy"])
		c.Replaces = &current
		if slices.Equal(c.Policies, current) {
			return report{}, errUnchanged
		}
	}

	if err := v.confirmChange(c, current, v.lockout(c, all.Users)); err != nil {
		return report{}, err
	}

	v.cfg.CheckNewUser(v.Context(), c)
	made, _, err := v.cfg.Users.Change(v.Context(), v.caller.Identity, c) // the next page lists the shards that are behind
	v.cfg.Audit.Request(v.Request, &httpapi.Observed{Caller: v.caller.Identity, Action: c.String(), Err: err})
	r := report{Key: made, User: c.User}
	if err == nil && c.FetchWarning() != "" {
		r.Warning = "The sessions have ended, but " + c.FetchWarning() + "."
	}
	return r, err
}

// lockout returns a warning if a change takes the caller's own access to the Users page away, or else "".
func (v *visit) lockout(c *users.Change, all []*users.User) string {
	ends := func(u *users.User, k *users.Key) bool {
		if c.Do == "RevokeKey" || c.Do == "RotateKey" {
			return k.ID == c.Key
		}
		dropsAdmin := c.Do == "SetPolicies" && !slices.ContainsFunc(c.Policies, isAdminPolicy)
		return u.Name == c.User && (c.Do == "RemoveUser" || c.Do == "DisableUser" || dropsAdmin)
	}

	var endsOwn, adminRemains bool
	for _, u := range all {
		for _, k := range u.Keys {
			if ends(u, k) {
				endsOwn = endsOwn || k.ID == v.caller.Identity
			} else if !u.Disabled && isKeyValid(k) && slices.ContainsFunc(u.Policies, isAdminPolicy) {
				adminRemains = true
			}
		}
	}

	switch {
	case !endsOwn:
		return ""
	case adminRemains:
		return " This locks you out: your login can no longer manage users."
	}
	return " This locks you out, and leaves no admin with a valid key on the Users page. To regain access, you need an admin in a " +
		"credentials file, or sqsd user and sqsd key on a node's machine."
}

func isAdminPolicy(p users.Policy) bool { return p.Name == "admin" && p.IsBuiltIn() }

// confirmChange is like confirm for the changes that take access away. current has the policies that SetPolicies replaces.
func (v *visit) confirmChange(c *users.Change, current []users.Policy, lockout string) *wire.Error {
	ofUser := func(action, loss string) *wire.Error {
		return v.confirm(confirmation{Action: action, Loss: "User " + c.User + " " + loss + lockout, What: "user name", Name: c.User})
	}

	var removed []string
	for _, p := range current {
		if !slices.Contains(c.Policies, p) {
			removed = append(removed, p.Name)
		}
	}

	switch {
	case v.isCanceled():
		return errCanceled
	case c.Do == "RemoveUser":
		return ofUser("Remove user", "will be deleted permanently, with its access keys and policies.")
	case c.Do == "DisableUser":
		return ofUser("Disable user", "will be denied all requests, and the console, until an admin enables it again.")
	case len(removed) > 0:
		return ofUser("Save policies", "will lose "+strings.Join(removed, ", ")+". The console cannot add a policy file again.")
	case c.Do == "RevokeRole":
		loss := "All sessions of role " + c.Role + " will end. Its Java and older Go clients fail until they renew or restart."
		return v.confirm(confirmation{Action: "End sessions", Loss: loss, What: "role name", Name: c.Role})
	case c.Do == "RemoveRole":
		loss := "Role " + c.Role + " will be deleted permanently, and its sessions will end."
		return v.confirm(confirmation{Action: "Remove role", Loss: loss, What: "role name", Name: c.Role})
	case c.Do == "RevokeKey", c.Do == "RotateKey":
		loss := "Access key " + c.Key + " will stop working permanently." + lockout
		return v.confirm(confirmation{Action: "Revoke access key", Loss: loss, What: "access key ID", Name: c.Key})
	}
	return nil
}

// chosen applies the edits of a form to a user's current policies. names are checked now, and before were when the page was loaded. A name
// stands for all of the user's policies with that name, or else for a built-in policy.
func chosen(current []users.Policy, names, before []string) []users.Policy {
	policies := slices.DeleteFunc(slices.Clone(current), func(p users.Policy) bool {
		return slices.Contains(before, p.Name) && !slices.Contains(names, p.Name)
	})
	for _, name := range names {
		if !slices.Contains(before, name) && !slices.ContainsFunc(policies, func(p users.Policy) bool { return p.Name == name }) {
			policies = append(policies, users.Policy{Name: name})
		}
	}
	return policies
}

// policiesOf returns a user's policies and the built-in ones.
func policiesOf(u *users.User) (all []policyRow) {
	for _, p := range u.Policies {
		all = append(all, policyRow{p.Name, rulesOf(p), true, true})
	}
	for _, name := range iam.BuiltInNames() {
		if !slices.ContainsFunc(all, func(p policyRow) bool { return p.Name == name }) {
			all = append(all, policyRow{name, rulesOf(users.Policy{Name: name}), false, false})
		}
	}
	return all
}

func rulesOf(p users.Policy) string {
	switch actions, _ := iam.BuiltIn(p.Name); {
	case !p.IsBuiltIn():
		return p.Text
	case len(actions) > 0:
		return fmt.Sprintf("On all %vs: %s", iam.Permission{Action: actions[0]}.Resource().Kind, strings.Join(actions, ", "))
	}
	return "All actions, including cluster and user management. Queue policies do not restrict an admin."
}

// isKeyValid reports whether a key can still sign requests.
func isKeyValid(k *users.Key) bool { return !k.Ended(time.Now()) }

// Stale describes the shards that are behind.
func (u *usersPage) Stale() string { return users.DescribeStale(u.Behind) }
