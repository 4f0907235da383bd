package admincmd

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/go-json-experiment/json"
	"github.com/go-json-experiment/json/jsontext"
	"github.com/spf13/cobra"

	"sqsd/cmd/internal/text"
	"sqsd/cmd/sqsd/internal/cli/cmdkit"
	"sqsd/cmd/sqsd/internal/server/admin"
	"sqsd/cmd/sqsd/internal/server/auth/oidc"
	"sqsd/cmd/sqsd/internal/server/auth/users"
	"sqsd/node/access/roles"
)

// declaredRole is an entry in the file of "sqsd role apply", and in the chart's value "roles".
type declaredRole struct {
	ServiceAccounts []string         `json:"serviceAccounts"`
	Policies        []jsontext.Value `json:"policies"` // names and documents
	Session         sessionLength    `json:"session"`
	AcceptPolicies  bool             `json:"acceptPolicies"`
}

// sessionLength is a duration, or a number of seconds.
type sessionLength string

// UnmarshalJSON implements [json.Unmarshaler].
func (l *sessionLength) UnmarshalJSON(text []byte) error {
	if jsontext.Value(text).Kind() == '0' {
		*l = sessionLength(text)
		return nil
	}
	return json.Unmarshal(text, (*string)(l))
}

func (s *session) applyRoles() *cobra.Command {
	var issuer string
	var isKubernetes bool
	var wait time.Duration
	cmd := &cobra.Command{
		Use: "apply FILE --issuer NAME", Short: "Make the roles of a Kubernetes issuer match a file", Args: cobra.ExactArgs(1),
		Long: `Sets the roles in a JSON file, and removes the issuer's other roles. A role that has not changed keeps its sessions.

  {"shop": {"serviceAccounts": ["shop/checkout"], "policies": ["producer"], "session": "1h", "acceptPolicies": false}}

These are all the fields; a missing one means its default. A policy is a built-in name, a document, or a path relative
to the directory of FILE. As in the chart's values, the roles can also be below a sole key "roles".`,
		Example: "  sqsd role apply roles.json --issuer cluster",
		RunE: func(cmd *cobra.Command, args []string) error {
			changes, err := readRoles(cmd, args[0], issuer)
			if err != nil {
				return err
			}

			if isKubernetes {
				err = s.trustKubernetes(cmd, issuer, wait)
			}
			// Even if the issuer or a shard is down, access that the file withdraws must end.
			if err := errors.Join(err, s.replaceRoles(cmd, issuer, changes)); err != nil {
				return err
			}

			return s.showRoles(cmd, func(r *users.Role) bool { return r.Issuer == issuer })
		},
	}

	flags := cmd.Flags()
	flags.StringVar(&issuer, "issuer", "", "`name` of the issuer whose roles the file lists")
	flags.BoolVar(&isKubernetes, "kubernetes", false, "first set that issuer, as sqsd issuer set --kubernetes does")
	cmdkit.DurationVar(flags, &wait, "wait", 0, "retry --kubernetes for up to this long, while the nodes start")
	cmd.MarkFlagRequired("issuer")
	return cmd
}

// readRoles returns the changes that set the roles of a file.
func readRoles(cmd *cobra.Command, file, issuer string) (changes []users.Change, _ error) {
	content, err := text.ReadFile(file, maxUsers)
	if err != nil {
		return nil, err
	}

	list, err := unwrapRoles([]byte(content))
	if err != nil {
		return nil, fmt.Errorf("%s: %w", file, err)
	}

	var declared map[string]declaredRole
	err = json.Unmarshal(list, &declared, json.RejectUnknownMembers(true))
	if field, ok := errors.AsType[*json.SemanticError](err); ok {
		err = fmt.Errorf("%q is unknown or has the wrong type", cmp.Or(field.JSONPointer, "/"))
	}
	if err != nil {
		return nil, fmt.Errorf("%s must be a JSON object of roles, as sqsd role apply --help shows: %w", file, err)
	}
	if declared == nil {
		return nil, fmt.Errorf("%s is null: write {} to remove all roles of the issuer", file)
	}

	for _, name := range slices.Sorted(maps.Keys(declared)) {
		c, err := declared[name].change(cmd, filepath.Dir(file), name, issuer)
		if err != nil {
			return nil, fmt.Errorf("%s: role %s: %w", file, name, err)
		}
		changes = append(changes, c)
	}
	return changes, nil
}

// unwrapRoles returns what is below the chart's key "roles". It returns any other file as it is, also one with a role of that name.
func unwrapRoles(file []byte) ([]byte, error) {
	var top map[string]jsontext.Value
	if json.Unmarshal(file, &top) != nil || top["roles"] == nil {
		return file, nil
	}

	var members map[string]jsontext.Value
	if json.Unmarshal(top["roles"], &members) == nil && members["serviceAccounts"].Kind() == '[' {
		return file, nil
	}

	if len(top) > 1 { // they may be roles, or workers whose service accounts only the chart adds: ignoring them would end their sessions
		return nil, errors.New(`the key "roles" must be the only one, unless it is a role with serviceAccounts`)
	}
	return top["roles"], nil
}

// change states every field, because an empty one would keep the role's earlier value.
func (r declaredRole) change(cmd *cobra.Command, dir, name, issuer string) (c users.Change, err error) {
	c = users.Change{
		Do: "SetRole", Role: name, Trust: roles.Trust{Issuer: issuer, Audience: users.DefaultAudience},
		For: cmp.Or(string(r.Session), roles.DefaultSession.String()), SetsPolicies: true, AcceptsPolicies: r.AcceptPolicies,
	}

	if len(r.ServiceAccounts) == 0 {
		return c, errors.New("serviceAccounts is empty: name one, or remove the role")
	}
	if c.Trust.Subjects, err = subjectsOf(r.ServiceAccounts); err != nil {
		return c, err
	}

	for i, policy := range r.Policies {
		var policyName string
		if json.Unmarshal(policy, &policyName) != nil {
			inline := users.Policy{Name: fmt.Sprint("inline-", i+1), Text: string(policy)}
			lintPolicy(cmd, inline.Name+" of role "+name, inline.Text)
			c.Policies = append(c.Policies, inline)
			continue
		}

		named, err := readPolicies(cmd, dir, []string{policyName})
		if err != nil {
			return c, err
		}
		c.Policies = append(c.Policies, named...)
	}
	return c, nil
}

// serviceAccount matches the names that Kubernetes allows, and wildcards. Any other would lock the application out.
var serviceAccount = regexp.MustCompile(`^[a-z0-9*?-]+/[a-z0-9*?.-]+$`)

// subjectsOf returns the claims sub of Kubernetes service accounts.
func subjectsOf(accounts []string) (subjects []string, _ error) {
	for _, account := range accounts {
		if !serviceAccount.MatchString(account) {
			return nil, fmt.Errorf("the service account %q must be one NAMESPACE/NAME, in lower case", account)
		}
		subjects = append(subjects, "system:serviceaccount:"+strings.Replace(account, "/", ":", 1))
	}
	return subjects, nil
}

func (s *session) trustKubernetes(cmd *cobra.Command, issuer string, wait time.Duration) error {
	ctx, cancel := context.WithTimeout(cmd.Context(), wait)
	defer cancel()

	for {
		err := s.changeUsers(cmd, users.Change{Do: "SetIssuer", Issuer: oidc.Issuer{Name: issuer, Source: oidc.Kubernetes}})
		if err == nil || !cmdkit.Sleep(ctx, time.Second) {
			return err
		}
	}
}

// replaceRoles makes the changes, and removes the issuer's other roles. A role that is rejected does not hold up the others.
func (s *session) replaceRoles(cmd *cobra.Command, issuer string, changes []users.Change) (failures error) {
	var now admin.Users
	if err := s.admin.GetJSON(cmd.Context(), "/users", &now); err != nil {
		return err
	}

	var removals []users.Change
	for _, r := range now.Roles {
		switch declared := slices.IndexFunc(changes, func(c users.Change) bool { return c.Role == r.Name }); {
		case r.Issuer != issuer && declared >= 0:
			failures = errors.Join(failures, fmt.Errorf("role %s belongs to issuer %s: choose another name, or remove it first", r.Name, r.Issuer))
			changes = slices.Delete(changes, declared, declared+1)
		case r.Issuer == issuer && declared < 0:
			fmt.Fprintf(cmd.ErrOrStderr(), "Removing role %s, which the file does not list.\n", r.Name)
			removals = append(removals, users.Change{Do: "RemoveRole", Role: r.Name})
		}
	}

	for _, c := range append(removals, changes...) {
		if err := s.changeUsers(cmd, c); err != nil {
			failures = errors.Join(failures, fmt.Errorf("role %s: %w", c.Role, err))
		}
	}
	return failures
}
