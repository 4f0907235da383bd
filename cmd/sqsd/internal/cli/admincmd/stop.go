package admincmd

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/url"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"sqsd/cmd/internal/text"
	"sqsd/cmd/sqsd/internal/cli/adminclient"
	"sqsd/cmd/sqsd/internal/cli/cmdkit"
	"sqsd/cmd/sqsd/internal/server/admin/doctor"
	"sqsd/node/control/health"
)

// safeToStop is the command "sqsd safe-to-stop".
func (s *session) safeToStop() *cobra.Command {
	var wait time.Duration
	cmd := &cobra.Command{
		Use: "safe-to-stop [NODE...]", Short: "Check that nodes can be stopped without losing a quorum; exit code 10 if not",
		Long: `Checks that every shard, and the control group, would keep a quorum if the given nodes were stopped together now. The
default is the node that the command connects to. A remaining voter counts only if it responds, has caught up, has
free disk space and is not shutting down.

The command changes and reserves nothing, so run it again before each stop.`,
		Example: "  sqsd safe-to-stop --wait 5m && systemctl restart sqsd\n  sqsd safe-to-stop 4 5",
		RunE: func(cmd *cobra.Command, args []string) error {
			query := url.Values{}
			for _, arg := range args {
				query["node"] = append(query["node"], strings.Split(arg, ",")...)
			}

			waiting, cancel := context.WithTimeout(cmd.Context(), wait)
			defer cancel()
			v, err := s.stopVerdict(cmd.Context(), query)
			for !v.Safe && !isRejection(err) && cmdkit.Sleep(waiting, cmdkit.PollInterval) {
				v, err = s.stopVerdict(cmd.Context(), query)
			}
			if err != nil {
				return err
			}

			if err := s.output.Print(cmd, v, func(w io.Writer) { printStopVerdict(w, v) }); err != nil || v.Safe {
				return err
			}
			return cmdkit.ExitUnhealthy
		},
	}

	s.addFlags(cmd.Flags())
	cmdkit.DurationVar(cmd.Flags(), &wait, "wait", 0, "wait up to this long until the nodes are safe to stop")
	return cmd
}

// verdictTimeout is several times what the scatter-gather query takes when nodes hang.
const verdictTimeout = 15 * time.Second

func (s *session) stopVerdict(ctx context.Context, query url.Values) (v health.StopVerdict, err error) {
	ctx, cancel := context.WithTimeout(ctx, verdictTimeout)
	defer cancel()

	err = s.admin.GetJSON(ctx, "/safe-to-stop?"+query.Encode(), &v)
	return v, err
}

func isRejection(err error) bool {
	_, ok := errors.AsType[adminclient.Rejection](err)
	return ok
}

func printStopVerdict(w io.Writer, v health.StopVerdict) {
	if v.Safe {
		fmt.Fprintf(w, "It is safe to stop %s.\n", doctor.Named("node", v.Nodes))
		return
	}

	fmt.Fprintf(w, "It is NOT safe to stop %s:\n", doctor.Named("node", v.Nodes))
	for _, b := range v.Blockers {
		fmt.Fprintf(w, "  %s: %s\n", doctor.NameGroups(b.Shards), text.Escape(b.Reason))
	}
}
