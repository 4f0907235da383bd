package admincmd

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"sqsd/cmd/internal/text"
	"sqsd/cmd/sqsd/internal/admin"
	"sqsd/cmd/sqsd/internal/auth/users"
	"sqsd/cmd/sqsd/internal/cli/cmdkit"
	"sqsd/node/plural"
)

func (s *session) importUsers() *cobra.Command {
	var dryRun bool
	cmd := interruptible(&cobra.Command{
		Use: "import FILE", Short: "Import users and their access keys from a file written by sqsd user export", Args: cobra.ExactArgs(1),
		Long: "Adds the users, roles and quotas in a file written by sqsd user export. Existing ones are not changed, and nothing is " +
			"deleted.\n\n" + inputHelp,
		RunE: func(cmd *cobra.Command, args []string) error {
			var saved userFile
			name := inputName(args[0])
			if err := readInput(cmd, args[0], func(in io.Reader) error { return saved.read(name, in) }); err != nil {
				return err
			}
			for _, field := range saved.ignored {
				cmdkit.Warn(cmd, fmt.Sprintf("%s: ignoring the unknown field %q", name, field))
			}

			if err := cmp.Or(users.CheckImport(saved.All), users.CheckQuotas(saved.Quotas)); err != nil {
				return err
			}

			var now admin.Users
			if err := s.admin.GetJSON(cmd.Context(), "/users", &now); err != nil {
				return err
			}

			if dryRun {
				printImportPlan(cmd.OutOrStdout(), &saved.Users, &now)
				isSkipped := func(r *users.Role) bool { return isOtherIssuer(r.Issuer, &saved.Users, &now) }
				if err := s.warnOfRoles(cmd, slices.DeleteFunc(saved.Roles, isSkipped)); err != nil {
					return err
				}
				fmt.Fprintln(cmd.ErrOrStderr(), "Dry run: nothing was changed.")
				return nil
			}

			printImportPlan(cmd.ErrOrStderr(), &saved.Users, &now) // scripts may parse standard output
			err := s.changeUsers(cmd, users.Change{Do: "ImportUsers", Users: saved.All})
			if _, isStored := errors.AsType[notInForce](err); err == nil || isStored {
				err = errors.Join(err, s.importQuotas(cmd, saved.Quotas), s.importRoles(cmd, &saved.Users))
			}
			if err != nil {
				return err
			}

			fmt.Fprintf(cmd.OutOrStdout(), "the cluster now has the %s from %s\n", plural.Count(len(saved.All), "user"), name)
			return nil
		},
	})

	cmd.Flags().BoolVar(&dryRun, "dry-run", false, "show which users would be added, and change nothing")
	return cmd
}

func (f *userFile) read(name string, in io.Reader) error {
	content, err := text.Read(in, maxUsers)
	if err != nil {
		return fmt.Errorf("%s %w", name, err)
	}

	if f.ignored, err = text.DecodeJSON(name, content, f); err != nil {
		return fmt.Errorf("not a file written by sqsd user export: %w", err)
	}

	if slices.Contains(f.Roles, nil) {
		return fmt.Errorf("%s has an empty role: not a file written by sqsd user export", name)
	}
	if f.All == nil && f.Warning == "" {
		return fmt.Errorf("%s has no users: not a file written by sqsd user export", name)
	}
	return nil
}

func printImportPlan(w io.Writer, saved, current *admin.Users) {
	printRolePlan(w, saved, current)
	printQuotaPlan(w, saved.Quotas, current.Quotas)
	printUserPlan(w, saved.All, current.All)
}

// printUserPlan says what an import does with each user of a file.
func printUserPlan(w io.Writer, saved, current []*users.User) {
	existing := map[string]*users.User{}
	for _, u := range current {
		existing[u.Name] = u
	}

	for _, u := range saved {
		var outcome string
		if existing[u.Name] == nil {
			existing[u.Name] = u
			outcome = "new, with " + plural.Count(len(validKeys(u)), "access key")
		} else {
			outcome = leftUnchanged(notImported(u, existing[u.Name])...)
		}
		fmt.Fprintf(w, "%s: %s\n", u.Name, text.Escape(outcome))
	}
	fmt.Fprintln(w, "The import deletes no user, policy or access key.")
}

// leftUnchanged is the outcome for something that the cluster already has.
func leftUnchanged(differences ...string) string {
	outcome := "exists and is left unchanged"
	if len(differences) > 0 {
		outcome += "; not imported: " + strings.Join(differences, ", ")
	}
	return outcome
}

// notImported lists what a file says about an existing user, and the cluster does not.
func notImported(saved, current *users.User) (all []string) {
	if saved.Disabled != current.Disabled {
		all = append(all, fmt.Sprint("disabled=", saved.Disabled))
	}
	if !samePolicies(saved.Policies, current.Policies) {
		all = append(all, "different policies")
	}

	kept := validKeys(current)
	for _, id := range validKeys(saved) {
		if !slices.Contains(kept, id) {
			all = append(all, "access key "+id)
		}
	}
	return all
}

func samePolicies(saved, current []users.Policy) bool {
	return slices.EqualFunc(saved, current, func(a, b users.Policy) bool {
		return a.Name == b.Name && (a.Text == b.Text || a.Text == "") // the server may add the text of a built-in policy
	})
}

func validKeys(u *users.User) (ids []string) {
	for _, k := range u.Keys {
		if !k.Ended(time.Now()) {
			ids = append(ids, k.ID)
		}
	}
	return ids
}
