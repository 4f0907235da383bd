package admincmd

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"slices"

	"github.com/spf13/cobra"

	"sqsd/cmd/sqsd/internal/cli/cmdkit"
	"sqsd/cmd/sqsd/internal/server/admin"
	"sqsd/cmd/sqsd/internal/server/auth/users"
	"sqsd/node/admission/quota"
)

// quota is the command "sqsd quota".
func (s *session) quota() *cobra.Command {
	root := cmdkit.Group(&cobra.Command{Use: "quota", Short: "Limit the total size and the number of the queues with a name prefix"},
		s.listQuotas(), s.setQuota(), s.removeQuota())
	s.addFlags(root.PersistentFlags())
	return root
}

func (s *session) setQuota() *cobra.Command {
	c := users.Change{Do: "SetQuota"}
	cmd := &cobra.Command{
		Use: "set PREFIX [--max-bytes SIZE] [--max-queues N]", Short: "Create or change a quota", Args: cobra.ExactArgs(1),
		Long: `Limits all queues and topics whose names start with a prefix. The size includes their dead-letter queues. At the quota, sends
or new queues are rejected, and nothing is deleted. A limit that the command does not name stays as it is.`,
		Example: "  sqsd quota set 'shop-*' --max-bytes 10GB --max-queues 100",
		RunE: func(cmd *cobra.Command, args []string) error {
			c.Prefix = args[0]
			if err := s.changeUsers(cmd, c); err != nil {
				return err
			}
			prefix, _ := quota.ParsePrefix(c.Prefix) // the node has accepted it
			incomplete, err := s.showQuotas(cmd, func(q *admin.Quota) bool { return q.Prefix == prefix })
			if incomplete != nil { // the quota is set in any case
				cmdkit.Warn(cmd, incomplete.Error())
			}
			return err
		},
	}

	cmd.Flags().StringVar(&c.MaxBytes, "max-bytes", "", "total `size` of the messages, such as 10GB, or off")
	cmd.Flags().StringVar(&c.MaxQueues, "max-queues", "", "`number` of queues and topics, or off")
	cmd.MarkFlagsOneRequired("max-bytes", "max-queues")
	return cmd
}

func (s *session) removeQuota() *cobra.Command {
	return &cobra.Command{
		Use: "remove PREFIX", Short: "Remove a quota", Args: cobra.ExactArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			return s.changeUsers(cmd, users.Change{Do: "RemoveQuota", Prefix: args[0]})
		},
	}
}

func (s *session) listQuotas() *cobra.Command {
	return &cobra.Command{
		Use: "list", Short: "List the quotas and their use", Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			return errors.Join(s.showQuotas(cmd, func(*admin.Quota) bool { return true }))
		},
	}
}

// showQuotas prints some quotas. incomplete names the shards that their totals omit.
func (s *session) showQuotas(cmd *cobra.Command, isShown func(*admin.Quota) bool) (incomplete, err error) {
	var now admin.Quotas
	if err := s.admin.GetJSON(cmd.Context(), "/quotas", &now); err != nil {
		return nil, err
	}

	if now.Incomplete != "" {
		incomplete = errors.New("the totals are incomplete: " + now.Incomplete)
	}

	now.All = slices.DeleteFunc(now.All, func(q admin.Quota) bool { return !isShown(&q) })
	return incomplete, s.output.Print(cmd, now, func(w io.Writer) {
		fmt.Fprintln(w, "PREFIX\tSIZE\tQUEUES\tSTATE\tLARGEST QUEUE")
		for _, q := range now.All {
			fmt.Fprintf(w, "%s\t%s\t%s\t%s\t%s\n", q.Pattern(), q.SizeText(), q.QueuesText(), q.State(), cmp.Or(q.LargestText(), "-"))
		}
	})
}

// importQuotas adds the quotas of a user export whose prefixes have none.
func (s *session) importQuotas(cmd *cobra.Command, saved []quota.Quota) error {
	if len(saved) == 0 {
		return nil
	}
	if err := s.changeUsers(cmd, users.Change{Do: "ImportQuotas", Quotas: saved}); err != nil {
		return fmt.Errorf("the users are imported, but the quotas may not be: %w", err)
	}
	return nil
}

// addQuotas says what an import does with each quota of a file.
func (p *importPlan) addQuotas(saved, current []quota.Quota) {
	existing := map[string]quota.Quota{}
	for _, q := range current {
		existing[q.Prefix] = q
	}

	for _, q := range saved {
		switch now, exists := existing[q.Prefix]; {
		case !exists:
			p.add("quota for "+q.Pattern(), "new")
		case now != q:
			p.keep("quota for "+q.Pattern(), "different limits")
		default:
			p.keep("quota for " + q.Pattern())
		}
	}
}
