package admincmd

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"net/url"
	"path/filepath"
	"strconv"
	"strings"

	"github.com/go-json-experiment/json"
	"github.com/spf13/cobra"

	"sqsd/cmd/internal/text"
	"sqsd/cmd/sqsd/internal/cli/adminclient"
	"sqsd/cmd/sqsd/internal/cli/cmdkit"
	"sqsd/cmd/sqsd/internal/server/admin"
	"sqsd/cmd/sqsd/internal/server/auth"
	"sqsd/cmd/sqsd/internal/server/auth/users"
	"sqsd/node/access/iam"
	"sqsd/wire"
)

// user is the command "sqsd user".
func (s *session) user() *cobra.Command {
	root := cmdkit.Group(&cobra.Command{Use: "user", Short: "Manage the cluster's users and their policies"},
		s.listUsers(), s.setPolicies(), s.exportUsers(), s.importUsers(), s.addUser(),
		s.changeUser("disable", "DisableUser", "Disable a user: all its requests are denied"),
		s.changeUser("enable", "EnableUser", "Enable a disabled user"),
		s.changeUser("remove", "RemoveUser", "Remove a user and all its access keys"))
	s.addFlags(root.PersistentFlags())
	return root
}

func (s *session) addUser() *cobra.Command {
	c := users.Change{Do: "AddUser"}
	cmd := &cobra.Command{
		Use: "add NAME", Short: "Add a user, who has no permissions until it has a policy", Args: cobra.ExactArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			c.User = args[0]
			return s.changeUsers(cmd, c)
		},
	}

	cmd.Flags().BoolVar(&c.IfNotExists, "if-not-exists", false, "succeed if the user exists, and leave its keys and policies as they are")
	cmd.Flags().BoolVar(&c.AcceptsPolicies, "accept-policies", false, "add the user although stored queue or topic policies already name it")
	return cmd
}

func (s *session) changeUser(use, do, short string) *cobra.Command {
	return &cobra.Command{
		Use: use + " NAME", Short: short, Args: cobra.ExactArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			return s.changeUsers(cmd, users.Change{Do: do, User: args[0]})
		},
	}
}

func (s *session) setPolicies() *cobra.Command {
	return &cobra.Command{
		Use: "policy NAME [POLICY]...", Short: "Replace a user's policies",
		Long: `Replaces all policies of a user. Each POLICY is an IAM policy file or the name of a built-in policy:
` + strings.Join(iam.BuiltInNames(), ", ") + ". Without POLICY, the user loses all its policies.",
		Example: "  sqsd user policy shop producer reports.json", Args: cobra.MinimumNArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			policies, err := readPolicies(cmd, "", args[1:])
			if err != nil {
				return err
			}
			return s.changeUsers(cmd, users.Change{Do: "SetPolicies", User: args[0], Policies: policies})
		},
	}
}

// readPolicies resolves the names of built-in policies and of policy files. A relative path starts at dir.
func readPolicies(cmd *cobra.Command, dir string, names []string) (all []users.Policy, _ error) {
	for _, name := range names {
		p := users.Policy{Name: filepath.Base(name)}
		if _, ready := iam.BuiltIn(name); !ready {
			if !filepath.IsAbs(name) && dir != "" {
				name = filepath.Join(dir, name)
			}

			var err error
			if p.Text, err = text.ReadFile(name, maxPolicy); err != nil {
				return nil, fmt.Errorf("%s is neither a built-in policy nor a readable file: %w; the built-in policies are %s", name, err,
					strings.Join(iam.BuiltInNames(), ", "))
			}
			if p.Text == "" { // the server would take it for a built-in policy with the file's name
				return nil, fmt.Errorf("policy file %s is empty", name)
			}
			lintPolicy(cmd, name, p.Text)
		}
		all = append(all, p)
	}
	return all, nil
}

func lintPolicy(cmd *cobra.Command, name, document string) {
	if written, err := wire.ReadPolicy(document); err == nil && written.Lint() != nil {
		cmdkit.Warn(cmd, fmt.Sprintf("policy %s does not work as written: %v", name, written.Lint()))
	}
}

func policyNames(all []users.Policy) string {
	var names []string
	for _, p := range all {
		names = append(names, text.Escape(p.Name))
	}
	return strings.Join(names, ", ")
}

// changeUsers sends a change to a node, and prints the new key, if any. It fails unless the change is in effect on all shards.
func (s *session) changeUsers(cmd *cobra.Command, c users.Change) error {
	body, err := json.Marshal(c)
	if err != nil {
		return err
	}

	var now admin.Users
	resp, err := s.admin.Change(cmd.Context(), "/users", bytes.NewReader(body), "check with sqsd user list and sqsd key list")
	if err := adminclient.ReadJSON(resp, err, &now); err != nil {
		return err
	}

	for _, warning := range now.Warnings {
		cmdkit.Warn(cmd, warning)
	}
	if now.NewKey != nil {
		if err := s.printKey(cmd, now.User, now.NewKey); err != nil {
			return err
		}
	}

	err = checkInForce(cmd, &now)
	if now.Incomplete {
		err = errors.Join(err, errors.New("only a part of the change was made: see the warning"))
	}
	return err
}

// notInForce is the error of a change that is stored, but has not reached all shards.
type notInForce struct{ error }

// checkInForce is like checkShards, but also says if the node ignores all users.
func checkInForce(cmd *cobra.Command, now *admin.Users) error {
	if now.Open {
		fmt.Fprintln(cmd.ErrOrStderr(), "Authentication is off on this node: enable it with --access enforce or --credentials.")
	}
	return checkShards(now)
}

// checkShards fails if shards may still have a previous user database.
func checkShards(now *admin.Users) error {
	if len(now.StaleShards) > 0 {
		stale := users.DescribeStale(now.StaleShards)
		return notInForce{fmt.Errorf("%s; shards are updated as soon as they are reachable: check with sqsd user list", stale)}
	}
	return nil
}

func (s *session) listUsers() *cobra.Command {
	return &cobra.Command{
		Use: "list", Short: "List users and their policies", Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			return s.showUsers(cmd, func(w io.Writer, all []*users.User) {
				fmt.Fprintln(w, "USER\tSTATE\tPOLICIES")
				for _, u := range all {
					state := "enabled"
					if u.Disabled {
						state = "disabled"
					}
					fmt.Fprintf(w, "%s\t%s\t%s\n", u.Name, state, policyNames(u.Policies))
				}
			})
		},
	}
}

// showUsers prints the users as JSON, or by calling text.
func (s *session) showUsers(cmd *cobra.Command, text func(io.Writer, []*users.User)) error {
	var now admin.Users
	if err := s.admin.GetJSON(cmd.Context(), "/users", &now); err != nil {
		return err
	}

	if err := s.output.Print(cmd, now, func(w io.Writer) { text(w, now.All) }); err != nil {
		return err
	}
	return checkInForce(cmd, &now)
}

// userFile is the content of a user export file.
type userFile struct {
	Warning string `json:"warning"`
	admin.Users
	ignored []string // unknown fields
}

// The user database, including policies, is limited to 1 MiB. A file of it also contains whitespace.
const (
	maxPolicy = 1 << 20
	maxUsers  = 4 << 20
)

// access is the command "sqsd access".
func (s *session) access() *cobra.Command {
	root := cmdkit.Group(&cobra.Command{Use: "access", Short: "Inspect authorization decisions"}, s.testAccess())
	s.addFlags(root.PersistentFlags())
	return root
}

func (s *session) testAccess() *cobra.Command {
	var key, role, action, queue, topic, from string
	var tls bool
	cmd := &cobra.Command{
		Use:   "test --action ACTION [--queue NAME] [--topic NAME] [--key KEY | --role NAME]",
		Short: "Show which policy statement allows or denies an action",
		Long: `Evaluates the user's policies and the queue's or topic's access policy for a request, without executing it.
Without --key or --role, the request is treated as unsigned. With both --topic and --queue, the action Subscribe tests
subscribing that queue, and SendMessage tests whether the queue accepts the topic's copies.`,
		Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			if role != "" {
				key = iam.RolePrefix + roleName(role)
			}
			query := url.Values{
				"key": {key}, "action": {action}, "queue": {queue}, "topic": {topic}, "from": {from}, "tls": {strconv.FormatBool(tls)},
			}

			var found auth.Explanation
			if err := s.admin.GetJSON(cmd.Context(), "/access?"+query.Encode(), &found); err != nil {
				return err
			}

			return s.output.Print(cmd, found, func(w io.Writer) {
				word := "denied"
				if found.Allowed {
					word = "allowed"
				}
				fmt.Fprintf(w, "%s: %s\n", word, text.Escape(found.Reason))
				if found.Access != auth.Enforce {
					fmt.Fprintf(w, "note: this node does not enforce policies: --access is %s\n", found.Access)
				}
			})
		},
	}

	flags := cmd.Flags()
	flags.StringVar(&key, "key", "", "access key `ID` of the caller")
	flags.StringVar(&role, "role", "", "`name` of the caller's role")
	cmd.MarkFlagsMutuallyExclusive("key", "role")
	flags.StringVar(&action, "action", "", "`name` of the API action, such as SendMessage")
	s.references.NameVar(flags, wire.QueueKind, &queue, "queue", "`name`, URL or ARN of the queue")
	s.references.NameVar(flags, wire.TopicKind, &topic, "topic", "`name` or ARN of the topic")
	flags.StringVar(&from, "from", "", "source IP `address` of the request")
	flags.BoolVar(&tls, "tls", false, "treat the request as sent over TLS")
	cmd.MarkFlagRequired("action")
	return cmd
}
