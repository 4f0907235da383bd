package admincmd

import (
	"errors"
	"fmt"
	"io"
	"slices"

	"github.com/dustin/go-humanize/english"
	"github.com/go-json-experiment/json"
	"github.com/go-json-experiment/json/jsontext"
	"github.com/spf13/cobra"

	"sqsd/cmd/sqsd/internal/server/admin"
	"sqsd/cmd/sqsd/internal/server/auth/users"
)

func (s *session) exportUsers() *cobra.Command {
	return interruptible(&cobra.Command{
		Use: "export FILE", Short: "Export the users, access keys, roles and quotas, which backups do not include", Args: cobra.ExactArgs(1),
		Long: `Writes all users with their policies and access keys, the roles, their issuers and the quotas to a file for sqsd user import.
The file contains secret keys: anyone who can read it can act as these users and roles. On a node whose cluster has lost quorum,
the command writes what that node knows, and exits with 1.

` + outputHelp + ` An existing FILE must be empty, or an earlier export of which the cluster still has an access key.`,
		RunE: func(cmd *cobra.Command, args []string) error {
			var now admin.Users
			var old *userFile
			out := newOutput(cmd, args[0])
			out.MayReplace = func(file io.Reader) error {
				old = new(userFile)
				if old.read(args[0], file) != nil || users.CheckImport(old.All) != nil {
					return errors.New("it is not a file written by sqsd user export")
				}
				return nil
			}

			err := out.Write(func(w io.Writer) error {
				if err := s.admin.GetJSON(cmd.Context(), "/users/secrets", &now); err != nil {
					return err
				}
				if err := checkUsersSupersede(&now, old); err != nil {
					return out.Keep(err)
				}

				saved := userFile{Warning: "this file contains secret keys: anyone who can read it can act as these users"}
				saved.Users = admin.Users{All: now.All, Quotas: now.Quotas, Issuers: now.Issuers, Roles: now.Roles, Namespace: now.Namespace}
				return json.MarshalWrite(w, saved, jsontext.Multiline(true))
			})
			if err != nil {
				return err
			}

			written := english.Plural(len(now.All), "user", "")
			if len(now.Roles) > 0 {
				written += ", " + english.Plural(len(now.Roles), "role", "")
			}
			fmt.Fprintf(out.summary, "wrote %s and their secret keys to %s: store it securely\n", written, out)
			if len(now.StaleShards) > 0 {
				return errors.New("this node could not reach the other nodes, so the export may lack recent changes, such as a revocation")
			}
			return nil
		},
	})
}

// checkUsersSupersede fails unless a cluster's users continue those of the file that they would replace, if there is one. Key IDs are
// random, so a common one shows that the cluster has written or imported the file. A file without keys has only names to compare.
func checkUsersSupersede(now *admin.Users, old *userFile) error {
	if old == nil {
		return nil
	}
	if len(now.StaleShards) > 0 {
		return errors.New("this node cannot reach the other nodes, and may lack recent changes")
	}

	identify := keyIDs
	if len(keyIDs(&old.Users)) == 0 {
		identify = entryNames
	}

	saved := identify(&old.Users)
	current := identify(now)
	if len(saved) > 0 && !slices.ContainsFunc(saved, func(id string) bool { return slices.Contains(current, id) }) {
		return errors.New("it has the users, roles or quotas of another server or cluster")
	}
	return nil
}

func keyIDs(all *admin.Users) (ids []string) {
	for _, u := range all.All {
		for _, k := range u.Keys {
			ids = append(ids, k.ID)
		}
	}
	return ids
}

func entryNames(all *admin.Users) (names []string) {
	for _, u := range all.All {
		names = append(names, "user "+u.Name)
	}
	for _, r := range all.Roles {
		names = append(names, "role "+r.Name)
	}
	for _, i := range all.Issuers {
		names = append(names, "issuer "+i.Name)
	}
	for _, q := range all.Quotas {
		names = append(names, "quota "+q.Prefix)
	}
	return names
}
