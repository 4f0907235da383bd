package admincmd

import (
	"fmt"
	"io"
	"time"

	"github.com/spf13/cobra"

	"sqsd/cmd/sqsd/internal/cli/cmdkit"
	"sqsd/cmd/sqsd/internal/config/value"
	"sqsd/cmd/sqsd/internal/server/auth/users"
)

const keyHelp = "KEY is an access key ID, or the name of a user who has exactly one key."

// key is the command "sqsd key".
func (s *session) key() *cobra.Command {
	root := cmdkit.Group(&cobra.Command{Use: "key", Short: "Manage the access keys with which users sign requests"},
		s.createKey(), s.rotateKey(), s.revokeKey(), s.listKeys())
	s.addFlags(root.PersistentFlags())
	return root
}

func (s *session) createKey() *cobra.Command {
	c := users.Change{Do: "CreateKey"}
	cmd := &cobra.Command{
		Use: "create USER", Short: "Create an access key; its secret is shown only once", Args: cobra.ExactArgs(1),
		Long: `Creates an access key for a user and prints it as a profile for ~/.aws/credentials. With --output json, it prints
the format that the credential_process setting of the AWS SDKs expects.`,
		Example: "  sqsd key create shop\n  sqsd key create ci --for 1h",
		RunE: func(cmd *cobra.Command, args []string) error {
			c.User = args[0]
			return s.changeUsers(cmd, c)
		},
	}

	cmd.Flags().StringVar(&c.For, "for", "", "create a temporary key, with a session token, that expires after this `duration`, such as 1h")
	return cmd
}

func (s *session) rotateKey() *cobra.Command {
	c := users.Change{Do: "RotateKey"}
	cmd := &cobra.Command{
		Use: "rotate KEY", Short: "Replace an access key with a new one", Args: cobra.ExactArgs(1),
		Long: "Creates a new access key for the same user and revokes the old key.\n" + keyHelp,
		RunE: func(cmd *cobra.Command, args []string) error {
			if err := value.RequireUnit(c.For); err != nil {
				return fmt.Errorf("--keep %w", err)
			}

			c.Key = args[0]
			return s.changeUsers(cmd, c)
		},
	}

	cmd.Flags().StringVar(&c.For, "keep", "", "keep the old key valid for this `duration`, so that applications can switch over")
	return cmd
}

// printKey prints a new key with its secret.
func (s *session) printKey(cmd *cobra.Command, user string, k *users.Key) error {
	return s.output.Print(cmd, struct {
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
		Use: "revoke KEY", Short: "Revoke an access key immediately on all nodes", Args: cobra.ExactArgs(1),
		Long: "Revokes an access key. Once the command succeeds, no node executes a request signed with the key.\n" + keyHelp,
		RunE: func(cmd *cobra.Command, args []string) error {
			return s.changeUsers(cmd, users.Change{Do: "RevokeKey", Key: args[0]})
		},
	}
}

func (s *session) listKeys() *cobra.Command {
	return &cobra.Command{
		Use: "list", Short: "List access keys, including keys that expired or were revoked in the last hour", Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			return s.showUsers(cmd, func(w io.Writer, all []*users.User) {
				fmt.Fprintln(w, "KEY\tUSER\tCREATED\tEXPIRES\tLAST USED")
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
		return "expired " + k.Ends.Format(time.RFC3339)
	}
	return k.Ends.Format(time.RFC3339)
}
