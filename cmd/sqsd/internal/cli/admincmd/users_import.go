package admincmd

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"time"

	"github.com/dustin/go-humanize/english"
	"github.com/spf13/cobra"

	"sqsd/cmd/internal/text"
	"sqsd/cmd/sqsd/internal/cli/cmdkit"
	"sqsd/cmd/sqsd/internal/server/admin"
	"sqsd/cmd/sqsd/internal/server/auth/users"
	"sqsd/node/backup"
	"sqsd/node/queue"
)

func (s *session) importUsers() *cobra.Command {
	var dryRun bool
	cmd := interruptible(&cobra.Command{
		Use: "import FILE", Short: "Import users and their access keys from a file written by sqsd user export", Args: cobra.ExactArgs(1),
		Long: `Adds the users, roles and quotas in a file written by sqsd user export. Existing ones are not changed, and nothing is
deleted. If the cluster therefore differs from the file, the command names the differences, imports the rest, and exits with 1.

Policies are rewritten for the cluster's account and region. A new user or role with a Deny that would lose its effect here is
skipped: correct its policy in the file, and import the file again.

` + inputHelp,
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
			namespace, err := s.clusterNamespace(cmd)
			if err != nil {
				return err
			}

			plan := planImport(&saved, &now, namespace)
			if dryRun {
				plan.print(cmd.OutOrStdout())
				isSkipped := func(r *users.Role) bool { return isOtherIssuer(r.Issuer, &saved.Users, &now) }
				if err := s.warnOfRoles(cmd, slices.DeleteFunc(saved.Roles, isSkipped)); err != nil {
					return err
				}
				fmt.Fprintln(cmd.ErrOrStderr(), "Dry run: nothing was changed.")
				return plan.checkComplete("would be")
			}

			plan.print(cmd.ErrOrStderr()) // scripts may parse standard output
			err = s.changeUsers(cmd, users.Change{Do: "ImportUsers", Users: saved.All})
			if _, isStored := errors.AsType[notInForce](err); err == nil || isStored {
				err = errors.Join(err, s.importQuotas(cmd, saved.Quotas), s.importRoles(cmd, &saved.Users))
			}
			if err = cmp.Or(err, plan.checkComplete("was")); err != nil {
				return err
			}

			fmt.Fprintf(cmd.OutOrStdout(), "the cluster now has the %s from %s\n", english.Plural(len(saved.All), "user", ""), name)
			return nil
		},
	})

	cmd.Flags().BoolVar(&dryRun, "dry-run", false, "show which users would be added, and change nothing")
	return cmd
}

// clusterNamespace returns the cluster's account and region. It uses the status, because /users lacks them in release 0.8.0.
func (s *session) clusterNamespace(cmd *cobra.Command) (queue.Namespace, error) {
	var now admin.Status
	if err := s.admin.GetJSON(cmd.Context(), "/status", &now); err != nil {
		return queue.Namespace{}, err
	}
	if len(now.Namespaces) != 1 {
		return queue.Namespace{}, errors.New("the cluster's account and region are unknown or changing: run sqsd doctor, and try again")
	}
	return now.Namespaces[0], nil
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

// importPlan says what an import does with each entry of a file.
type importPlan struct {
	lines    []string
	leftOut  []string // the entries that the cluster will not have as the file does
	remedies []string // for leftOut; equal ones are adjacent
}

// planImport also changes saved into what the import sends.
func planImport(saved *userFile, current *admin.Users, namespace queue.Namespace) *importPlan {
	p := &importPlan{}
	for _, field := range saved.ignored {
		p.leftOut = append(p.leftOut, fmt.Sprintf("the field %q", field))
		p.remedies = append(p.remedies, "correct or remove an unknown field")
	}

	p.move(&saved.Users, current, namespace)
	p.addRoles(&saved.Users, current)
	p.addQuotas(saved.Quotas, current.Quotas)
	p.addUsers(saved.All, current.All)
	return p
}

// move rewrites the policies of a file from another account or region, as sqsd import does for those of queues. It removes the new users
// and roles that would gain access. A file of release 0.8.0 does not say where it is from, so its policies are only checked.
func (p *importPlan) move(saved, current *admin.Users, to queue.Namespace) {
	move := backup.Move{From: saved.Namespace, To: to}
	existing := entryNames(current)
	isLeftOut := func(entry string, policies []users.Policy) bool {
		for i, policy := range policies {
			if err := move.Check(policy.Text, false); err != nil && !slices.Contains(existing, entry) {
				p.leaveOut(entry, fmt.Sprintf("not imported, because its policy %s would lose its effect here: %v", policy.Name, err))
				p.remedies = append(p.remedies, "if a policy would lose its effect, correct it in the file")
				return true
			}
			policies[i].Text = move.Policy(policy.Text)
		}
		return false
	}

	saved.All = slices.DeleteFunc(saved.All, func(u *users.User) bool { return isLeftOut("user "+u.Name, u.Policies) })
	saved.Roles = slices.DeleteFunc(saved.Roles, func(r *users.Role) bool { return isLeftOut("role "+r.Name, r.Policies) })
}

func (p *importPlan) add(entry, outcome string) { p.lines = append(p.lines, entry+": "+outcome) }

func (p *importPlan) leaveOut(entry, outcome string) {
	p.add(entry, outcome)
	p.leftOut = append(p.leftOut, entry)
}

// keep adds an entry that the cluster already has.
func (p *importPlan) keep(entry string, differences ...string) {
	const outcome = "exists and is left unchanged"
	if len(differences) == 0 {
		p.add(entry, outcome)
		return
	}
	p.leaveOut(entry, outcome+"; not imported: "+strings.Join(differences, ", "))
	p.remedies = append(p.remedies, "to replace an existing entry, remove it first")
}

func (p *importPlan) addUsers(saved, current []*users.User) {
	existing := map[string]*users.User{}
	for _, u := range current {
		existing[u.Name] = u
	}

	for _, u := range saved {
		if existing[u.Name] == nil {
			existing[u.Name] = u
			p.add(u.Name, "new, with "+english.Plural(len(validKeys(u)), "access key", ""))
		} else {
			p.keep(u.Name, notImported(u, existing[u.Name])...)
		}
	}
}

func (p *importPlan) print(w io.Writer) {
	for _, line := range p.lines {
		fmt.Fprintln(w, text.Escape(line))
	}
	fmt.Fprintln(w, "The import deletes no user, policy or access key.")
}

// checkComplete fails if the plan leaves something out. tense is "was" or "would be".
func (p *importPlan) checkComplete(tense string) error {
	if len(p.leftOut) == 0 {
		return nil
	}
	return fmt.Errorf("the file %s imported except for %s: %s",
		tense, text.Escape(strings.Join(p.leftOut, ", ")), strings.Join(slices.Compact(slices.Clone(p.remedies)), "; "))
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
		return a.Name == b.Name && (a.Text == b.Text || (a.IsBuiltIn() && b.IsBuiltIn()))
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
