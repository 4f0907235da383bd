package cli

import (
	"fmt"
	"io"
	"time"

	"github.com/spf13/cobra"

	"sqsd/cmd/sqsd/internal/auth/users"
)

// key is the command "sqsd key".
func (s *session) key() *cobra.Command {
	root := group(&cobra.Command{Use: "key", Short: "The keys of users, by which they sign requests: for all nodes at once"},
		s.createKey(), s.rotateKey(), s.revokeKey(), s.listKeys())
	s.addFlags(root.PersistentFlags())
	return root
}

func (s *session) createKey() *cobra.Command {
	c := users.Change{Do: "CreateKey"}
	cmd := &cobra.Command{
		Use: "create USER", Short: "Make a key, and show its secret this once", Args: cobra.ExactArgs(1),
		Long: `Makes a key for a user. What it prints is a profile of ~/.aws/credentials. With --output json it is what credential_process
of AWS's SDKs wants.`,
		Example: "  sqsd key create shop\n  sqsd key create ci --for 1h",
		RunE: func(cmd *cobra.Command, args []string) error {
			c.User = args[0]
			return s.changeUsers(cmd, c)
		},
	}
	cmd.Flags().StringVar(&c.For, "for", "", "how long the key is good, as a `duration` such as 1h; it has a session token then")
	return cmd
}

func (s *session) rotateKey() *cobra.Command {
	c := users.Change{Do: "RotateKey"}
	cmd := &cobra.Command{
		Use: "rotate KEY", Short: "Make a key in the place of another one, which ends", Args: cobra.ExactArgs(1),
		Long: "Makes a key for the same user. KEY may be the name of a user who has only one.",
		RunE: func(cmd *cobra.Command, args []string) error {
			c.Key = args[0]
			return s.changeUsers(cmd, c)
		},
	}
	cmd.Flags().StringVar(&c.For, "keep", "", "how long the old one stays good, as a `duration`, so that programs can change over")
	return cmd
}

// printKey prints a new key with its secret.
func (s *session) printKey(cmd *cobra.Command, user string, k *users.Key) error {
	return s.print(cmd, struct {
		Version         int
		AccessKeyID     string `json:"AccessKeyId"`
		SecretAccessKey string
		SessionToken    string    `json:",omitempty"`
		Expiration      time.Time `json:",omitzero"`
	}{1, k.ID, k.Secret, k.Token, k.Ends}, func(w io.Writer) {
		fmt.Fprintf(w, "[%s]\naws_access_key_id = %s\naws_secret_access_key = %s\n", user, k.ID, k.Secret)
		if k.Token != "" {
			fmt.Fprintf(w, "aws_session_token = %s\n# until %s\n", k.Token, k.Ends.Format(time.RFC3339))
		}
	})
}

func (s *session) revokeKey() *cobra.Command {
	return &cobra.Command{
		Use: "revoke KEY", Short: "End a key at once, at all nodes", Args: cobra.ExactArgs(1),
		Long: `When it has answered, nothing is carried out any more that was signed with the key. KEY may be the name of a user who has only
one.`,
		RunE: func(cmd *cobra.Command, args []string) error {
			return s.changeUsers(cmd, users.Change{Do: "RevokeKey", Key: args[0]})
		},
	}
}

func (s *session) listKeys() *cobra.Command {
	return &cobra.Command{
		Use: "list", Short: "Keys, also those that ended within an hour", Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			return s.showUsers(cmd, func(w io.Writer, all []*users.User) {
				fmt.Fprintln(w, "KEY\tUSER\tCREATED\tENDS\tLAST USED")
				for _, u := range all {
					for _, k := range u.Keys {
						fmt.Fprintf(w, "%s\t%s\t%s\t%s\t%s\n", k.ID, u.Name, k.Created.Format(time.RFC3339), endOf(k), k.Use())
					}
				}
			})
		},
	}
}

func endOf(k *users.Key) string {
	switch {
	case k.Ends.IsZero():
		return "-"
	case k.Ended(time.Now()):
		return "ended " + k.Ends.Format(time.RFC3339)
	}
	return k.Ends.Format(time.RFC3339)
}
