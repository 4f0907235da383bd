package console

import (
	"fmt"
	"net/http"
	"slices"
	"strings"
	"time"

	"sqsd/cmd/sqsd/internal/auth"
	"sqsd/cmd/sqsd/internal/auth/oidc"
	"sqsd/cmd/sqsd/internal/auth/users"
	"sqsd/node"
	"sqsd/node/iam"
	"sqsd/wire"
	"sqsd/wire/httpapi"
)

// usersPage shows the cluster's users and their permissions, and explains access decisions.
type usersPage struct {
	Users    []userRow
	Roles    []*users.Role
	Issuers  []oidc.Issuer
	Behind   []node.ShardID // unreachable shards
	Unsigned bool           // authentication is off
	Warning  string         // of a change that was saved

	Made *users.Key // a key that was just created; its secret is shown only once
	For  string     // the owner of Made

	Actions, TopicActions     []string
	Key, Action, Queue, Topic string            // the input of an access test
	Decision                  *auth.Explanation // its result
}

// userRow is one user.
type userRow struct {
	*users.User
	Policies []policyRow
}

// policyRow is a policy that a user has or could have.
type policyRow struct {
	Name, Rules string
	Has         bool
}

func showUsers(v *visit) page {
	u := &usersPage{
		Unsigned: v.cfg.Unsigned(), Actions: wire.Actions(), TopicActions: wire.TopicPermissionNames(),
		Key: v.FormValue("key"), Action: v.FormValue("action"), Queue: v.FormValue("queue"), Topic: v.FormValue("topic"),
	}
	p := page{template: "users", title: "Users", data: u}

	if v.Method == http.MethodPost {
		err := v.changeUsers(u)
		if err == nil && u.Made == nil && len(u.Behind) == 0 && u.Warning == "" {
			p.next = "users?done=saved"
			return p
		}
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
		u.Users = append(u.Users, userRow{user, policiesOf(user)})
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

// changeUsers applies the change that a form requests.
func (v *visit) changeUsers(u *usersPage) (err *wire.Error) {
	c := &users.Change{Do: v.PostFormValue("do"), User: v.PostFormValue("user"), Key: v.PostFormValue("key"), For: v.PostFormValue("for")}
	c.Role = v.PostFormValue("role")
	c.AcceptsPolicies = v.PostFormValue("accept-policies") != ""
	if c.CreatesRoles() {
		return wire.Errorf(wire.InvalidParameterValue, "Create roles with sqsd role set.")
	}

	var current []users.Policy
	if c.Do == "SetPolicies" {
		all, _, bad := v.cfg.Users.List(v.Context())
		if bad != nil {
			return wire.Errorf(wire.InternalFailure, "%v", bad)
		}
		if i := slices.IndexFunc(all.Users, func(u *users.User) bool { return u.Name == c.User }); i >= 0 {
			current = all.Users[i].Policies
		}
		c.Policies = chosen(current, v.PostForm["policy"], v.PostForm["had-policy"])
		c.Replaces = &current
	}

	if err := v.confirmChange(c, current); err != nil {
		return err
	}

	v.cfg.CheckNewUser(v.Context(), c)
	u.Made, u.Behind, err = v.cfg.Users.Change(v.Context(), v.caller.Identity, c)
	u.For = c.User
	if err == nil {
		u.Warning = c.FetchWarning()
	}
	v.cfg.Audit.Request(v.Request, &httpapi.Observed{Caller: v.caller.Identity, Action: c.String(), Err: err})
	return err
}

// confirmChange is like confirm for the changes that take access away. current has the policies that SetPolicies replaces.
func (v *visit) confirmChange(c *users.Change, current []users.Policy) *wire.Error {
	ofUser := func(action, loss string) *wire.Error {
		return v.confirm(confirmation{Action: action, Loss: "User " + c.User + " " + loss, What: "user name", Name: c.User})
	}

	var removed []string
	for _, p := range current {
		if !slices.Contains(c.Policies, p) {
			removed = append(removed, p.Name)
		}
	}

	switch {
	case c.Do == "RemoveUser":
		return ofUser("Remove user", "will be deleted permanently, with its access keys and policies.")
	case c.Do == "DisableUser":
		return ofUser("Disable user", "will be denied all requests, and the console, until an admin enables it again.")
	case len(removed) > 0:
		return ofUser("Save policies", "will lose "+strings.Join(removed, ", ")+". The console cannot add a policy file again.")
	case c.Do == "RevokeRole":
		loss := "All sessions of role " + c.Role + " will end. Its Go and Java clients fail until they renew or restart."
		return v.confirm(confirmation{Action: "End sessions", Loss: loss, What: "role name", Name: c.Role})
	case c.Do == "RemoveRole":
		loss := "Role " + c.Role + " will be deleted permanently, and its sessions will end."
		return v.confirm(confirmation{Action: "Remove role", Loss: loss, What: "role name", Name: c.Role})
	case c.Do == "RevokeKey", c.Do == "RotateKey":
		loss := "Access key " + c.Key + " will stop working permanently."
		return v.confirm(confirmation{Action: "Revoke access key", Loss: loss, What: "access key ID", Name: c.Key})
	}
	return nil
}

// chosen resolves the policy names of a form. A name stands for all of the user's policies with that name, or else for a built-in policy.
// before has the names that were checked when the page was loaded. One of those that has been revoked since is not granted again.
func chosen(current []users.Policy, names, before []string) (policies []users.Policy) {
	for i, name := range names {
		if slices.Contains(names[:i], name) {
			continue
		}
		named := slices.DeleteFunc(slices.Clone(current), func(p users.Policy) bool { return p.Name != name })
		if len(named) == 0 && !slices.Contains(before, name) {
			named = []users.Policy{{Name: name}}
		}
		policies = append(policies, named...)
	}
	return policies
}

// policiesOf returns a user's policies and the built-in ones.
func policiesOf(u *users.User) (all []policyRow) {
	for _, p := range u.Policies {
		all = append(all, policyRow{p.Name, rulesOf(p), true})
	}
	for _, name := range iam.BuiltInNames() {
		if !slices.ContainsFunc(all, func(p policyRow) bool { return p.Name == name }) {
			all = append(all, policyRow{name, rulesOf(users.Policy{Name: name}), false})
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
