package admincmd

import (
	"cmp"
	"fmt"
	"io"
	"net/url"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"sqsd/cmd/internal/text"
	"sqsd/cmd/sqsd/internal/cli/cmdkit"
	"sqsd/cmd/sqsd/internal/server/admin"
	"sqsd/cmd/sqsd/internal/server/auth/oidc"
	"sqsd/cmd/sqsd/internal/server/auth/users"
)

// role is the command "sqsd role".
func (s *session) role() *cobra.Command {
	root := cmdkit.Group(&cobra.Command{Use: "role", Short: "Manage the roles that workloads assume with a token instead of a stored key"},
		s.listRoles(), s.setRole(), s.applyRoles(),
		s.changeRole("revoke", "RevokeRole", "End all sessions of a role, and fetch its issuer's keys; trusted subjects can start new ones"),
		s.changeRole("remove", "RemoveRole", "Remove a role, and end its sessions"))
	s.addFlags(root.PersistentFlags())
	return root
}

func (s *session) changeRole(use, do, short string) *cobra.Command {
	return &cobra.Command{
		Use: use + " NAME", Short: short, Args: cobra.ExactArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			return s.changeUsers(cmd, users.Change{Do: do, Role: roleName(args[0])})
		},
	}
}

// roleName also accepts the forms in which lists and logs show a role: its ARN, and role/NAME.
func roleName(argument string) string {
	if _, name, found := strings.Cut(argument, "role/"); found {
		return name
	}
	return argument
}

func (s *session) setRole() *cobra.Command {
	c := users.Change{Do: "SetRole"}
	var accounts, policies []string
	cmd := &cobra.Command{
		Use: "set NAME", Short: "Create or change a role", Args: cobra.ExactArgs(1),
		Long: `Creates a role, or changes what the flags name. A new role needs an issuer, and a subject or a service account. The subjects
and the policies that the command gives replace all earlier ones.

New policies apply at once. Another issuer or audience, or a removed subject, ends all sessions of the role.`,
		Example: "  sqsd role set shop --issuer cluster --service-account shop/checkout --policy producer --policy reports.json",
		RunE: func(cmd *cobra.Command, args []string) (err error) {
			subjects, err := subjectsOf(accounts)
			if err != nil {
				return err
			}

			c.Trust.Subjects = append(c.Trust.Subjects, subjects...)
			c.Role = roleName(args[0])
			c.SetsPolicies = len(policies) > 0
			if c.Policies, err = readPolicies(cmd, "", slices.DeleteFunc(policies, func(p string) bool { return p == "" })); err != nil {
				return err
			}

			if err := s.changeUsers(cmd, c); err != nil {
				return err
			}
			return s.showRoles(cmd, func(r *users.Role) bool { return r.Name == c.Role })
		},
	}

	flags := cmd.Flags()
	flags.StringVar(&c.Trust.Issuer, "issuer", "", "`name` of the issuer whose tokens the role accepts; see sqsd issuer")
	flags.StringVar(&c.Trust.Audience, "audience", "", "`text` that the claim aud must contain (default "+users.DefaultAudience+")")
	flags.StringArrayVar(&c.Trust.Subjects, "subject", nil, "`pattern` for the claim sub, with * and ?; may be repeated")
	flags.StringArrayVar(&accounts, "service-account", nil, "a Kubernetes service account, as `NAMESPACE/NAME`; may be repeated")
	flags.StringArrayVar(&policies, "policy", nil, "built-in `policy` or policy file; may be repeated")
	cmdkit.AddNegation(flags, "policy", "remove all policies of the role")
	flags.StringVar(&c.For, "session", "", "`duration` of a session, up to 12h (default 1h)")
	flags.BoolVar(&c.AcceptsPolicies, "accept-policies", false, "create the role although stored queue or topic policies already name it")
	return cmd
}

func (s *session) listRoles() *cobra.Command {
	return &cobra.Command{
		Use: "list", Short: "List the roles", Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			return s.showRoles(cmd, func(*users.Role) bool { return true })
		},
	}
}

func (s *session) showRoles(cmd *cobra.Command, isShown func(*users.Role) bool) error {
	var now admin.Users
	if err := s.admin.GetJSON(cmd.Context(), "/users", &now); err != nil {
		return err
	}

	shown := struct {
		Roles     []*users.Role `json:"roles"`
		ARNPrefix string        `json:"arnPrefix"`
	}{slices.DeleteFunc(now.Roles, func(r *users.Role) bool { return !isShown(r) }), now.RoleARNPrefix}
	err := s.output.Print(cmd, shown, func(w io.Writer) {
		fmt.Fprintln(w, "ROLE\tISSUER\tAUDIENCE\tSUBJECTS\tPOLICIES\tSESSION\tLAST USED")
		for _, r := range shown.Roles {
			fmt.Fprintf(w, "%s\t%s\t%s\t%s\t%s\t%v\t%s\n", shown.ARNPrefix+r.Name, r.Issuer, text.Escape(r.Audience),
				text.Escape(strings.Join(r.Subjects, ", ")), cmp.Or(policyNames(r.Policies), "-"), r.Session(), cmp.Or(r.LastUsed, "-"))
		}
	})
	return cmp.Or(err, checkShards(&now))
}

// issuer is the command "sqsd issuer".
func (s *session) issuer() *cobra.Command {
	root := cmdkit.Group(&cobra.Command{Use: "issuer", Short: "Manage the issuers whose tokens roles accept"},
		s.listIssuers(), s.setIssuer(), &cobra.Command{
			Use: "remove NAME", Short: "Remove an issuer that no role trusts", Args: cobra.ExactArgs(1),
			RunE: func(cmd *cobra.Command, args []string) error {
				return s.changeUsers(cmd, users.Change{Do: "RemoveIssuer", Issuer: oidc.Issuer{Name: args[0]}})
			},
		})
	s.addFlags(root.PersistentFlags())
	return root
}

// maxIssuerFile limits a file of keys or certificates.
const maxIssuerFile = 256 << 10

func (s *session) setIssuer() *cobra.Command {
	var isKubernetes bool
	var url, caFile, keysFile string
	cmd := &cobra.Command{
		Use: "set NAME (--kubernetes | --url URL)", Short: "Add or replace an issuer", Args: cobra.ExactArgs(1),
		Long: `Adds or replaces an issuer of OpenID Connect tokens. The node fetches its public keys now, and all nodes keep them current.
Another URL ends the sessions of its roles.`,
		Example: "  sqsd issuer set cluster --kubernetes\n  sqsd issuer set github --url https://token.actions.githubusercontent.com",
		RunE: func(cmd *cobra.Command, args []string) (err error) {
			i := oidc.Issuer{Name: args[0], URL: strings.TrimSpace(url), Source: oidc.Discovery}
			switch {
			case isKubernetes:
				i.Source = oidc.Kubernetes
			case keysFile != "":
				i.Source = oidc.File
				i.Keys, err = text.ReadFile(keysFile, maxIssuerFile)
			case caFile != "":
				i.CA, err = text.ReadFile(caFile, maxIssuerFile)
			}
			if err != nil {
				return err
			}

			if err := s.changeUsers(cmd, users.Change{Do: "SetIssuer", Issuer: i}); err != nil {
				return err
			}
			return s.showIssuers(cmd, func(other oidc.Issuer) bool { return other.Name == i.Name })
		},
	}

	flags := cmd.Flags()
	flags.BoolVar(&isKubernetes, "kubernetes", false, "trust the service accounts of the Kubernetes cluster in which the nodes run")
	flags.StringVar(&url, "url", "", "the issuer's `URL`, exactly as in the claim iss")
	flags.StringVar(&caFile, "issuer-ca", "", "`file` with the CA certificates of that URL, if the system lacks them")
	flags.StringVar(&keysFile, "keys", "", "`file` with the issuer's JSON Web Key Set; the nodes then never contact the issuer")

	cmd.MarkFlagsOneRequired("kubernetes", "url")
	cmd.MarkFlagsMutuallyExclusive("kubernetes", "url")
	cmd.MarkFlagsMutuallyExclusive("kubernetes", "keys", "issuer-ca")
	return cmd
}

func (s *session) listIssuers() *cobra.Command {
	return &cobra.Command{
		Use: "list", Short: "List the issuers", Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			return s.showIssuers(cmd, func(oidc.Issuer) bool { return true })
		},
	}
}

func (s *session) showIssuers(cmd *cobra.Command, isShown func(oidc.Issuer) bool) error {
	var now admin.Users
	if err := s.admin.GetJSON(cmd.Context(), "/users", &now); err != nil {
		return err
	}

	shown := struct {
		Issuers []oidc.Issuer `json:"issuers"`
	}{slices.DeleteFunc(now.Issuers, func(i oidc.Issuer) bool { return !isShown(i) })}
	err := s.output.Print(cmd, shown, func(w io.Writer) {
		fmt.Fprintln(w, "ISSUER\tURL\tSOURCE\tKEYS")
		for _, i := range shown.Issuers {
			fmt.Fprintf(w, "%s\t%s\t%s\t%d\n", i.Name, text.Escape(i.URL), i.Source, i.KeyCount())
		}
	})
	return cmp.Or(err, checkShards(&now))
}

// importRoles adds the issuers and roles of a user export whose names are free.
func (s *session) importRoles(cmd *cobra.Command, saved *admin.Users) error {
	if len(saved.Issuers)+len(saved.Roles) == 0 {
		return nil
	}
	if err := s.changeUsers(cmd, users.Change{Do: "ImportRoles", Issuers: saved.Issuers, Roles: saved.Roles}); err != nil {
		return fmt.Errorf("the users are imported, but the roles may not be: %w", err)
	}
	return nil
}

// warnOfRoles prints the warnings about stored policies that an import of the roles would print.
func (s *session) warnOfRoles(cmd *cobra.Command, all []*users.Role) error {
	const perRequest = 100 // the server limits the length of a URL
	for some := range slices.Chunk(all, perRequest) {
		query := url.Values{}
		for _, r := range some {
			query.Add("new-role", r.Name)
		}

		var now admin.Users
		if err := s.admin.GetJSON(cmd.Context(), "/users?"+query.Encode(), &now); err != nil {
			return err
		}
		for _, warning := range now.Warnings {
			cmdkit.Warn(cmd, warning)
		}
	}
	return nil
}

// addRoles says what an import does with each issuer and role of a file.
func (p *importPlan) addRoles(saved, current *admin.Users) {
	for _, i := range saved.Issuers {
		switch {
		case isOtherIssuer(i.Name, saved, current):
			p.keep("issuer "+i.Name, "different URL, source, CA or keys")
		case slices.ContainsFunc(current.Issuers, func(other oidc.Issuer) bool { return other.Name == i.Name }):
			p.keep("issuer " + i.Name)
		default:
			p.add("issuer "+i.Name, "new")
		}
	}

	for _, r := range saved.Roles {
		switch at := slices.IndexFunc(current.Roles, func(other *users.Role) bool { return other.Name == r.Name }); {
		case at >= 0:
			p.keep("role "+r.Name, roleDifferences(r, current.Roles[at])...)
		case isOtherIssuer(r.Issuer, saved, current):
			p.leaveOut("role "+r.Name, "not imported, because issuer "+r.Issuer+" is another one here")
		default:
			p.add("role "+r.Name, "new")
		}
	}
}

// roleDifferences lists what a file says about an existing role, and the cluster does not.
func roleDifferences(saved, current *users.Role) (all []string) {
	if saved.Issuer != current.Issuer || saved.Audience != current.Audience || !slices.Equal(saved.Subjects, current.Subjects) {
		all = append(all, "different issuer, audience or subjects")
	}
	if !samePolicies(saved.Policies, current.Policies) {
		all = append(all, "different policies")
	}
	if saved.Session() != current.Session() {
		all = append(all, "different session length")
	}
	if saved.Key.ID != current.Key.ID {
		all = append(all, "different session key, as after a revocation at one site")
	}
	return all
}

// isOtherIssuer reports whether a file and the cluster have different issuers of one name.
func isOtherIssuer(name string, saved, current *admin.Users) bool {
	hasName := func(i oidc.Issuer) bool { return i.Name == name }
	inFile, here := slices.IndexFunc(saved.Issuers, hasName), slices.IndexFunc(current.Issuers, hasName)
	return inFile >= 0 && here >= 0 && !saved.Issuers[inFile].IsSameParty(current.Issuers[here])
}
