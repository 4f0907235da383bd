package cli

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"strconv"
	"time"

	"github.com/spf13/cobra"

	"sqsd/cmd/sqsd/internal/admin"
	"sqsd/cmd/sqsd/internal/admin/doctor"
)

// status is the command "sqsd status".
func (s *session) status() *cobra.Command {
	var wait time.Duration
	cmd := &cobra.Command{
		Use: "status", Short: "How the cluster is; exit code 10 if something is wrong",
		Example: "  sqsd status --watch\n  sqsd status --wait 30s && echo all is well",
		Args:    cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			ctx, cancel := context.WithTimeout(cmd.Context(), wait)
			defer cancel()
			f := s.look(cmd)
			found := doctor.Urgent(doctor.Examine(f))
			for len(found) > 0 && pause(ctx, lookEvery) {
				f = s.look(cmd)
				found = doctor.Urgent(doctor.Examine(f))
			}
			all := struct {
				admin.Status
				Wrong []doctor.Finding `json:"wrong"`
			}{f.Status, found}
			return s.report(cmd, all, found, FoundNow, func(w io.Writer) { printStatus(w, &f.Status, time.Now()) })
		},
	}
	s.addFlags(cmd.Flags())
	durationVar(cmd.Flags(), &wait, "wait", 0, "how long to wait until nothing is wrong")
	return watched(cmd)
}

// lookEvery is how often a command looks again whether what it waits for is so.
const lookEvery = 200 * time.Millisecond

// pause waits, and says whether ctx has not ended.
func pause(ctx context.Context, d time.Duration) bool {
	select {
	case <-ctx.Done():
		return false
	case <-time.After(d):
		return true
	}
}

// look asks a node how the cluster is.
func (s *session) look(cmd *cobra.Command) *doctor.Facts {
	f := &doctor.Facts{}
	f.Unanswered = s.ask(cmd, "/status", &f.Status)
	return f
}

// printStatus fits on one screen.
func printStatus(w io.Writer, now *admin.Status, at time.Time) {
	if len(now.Nodes) == 0 {
		return
	}
	fmt.Fprintf(w, "queues %d, messages: %d visible, %d in flight, %d delayed\n", now.Queues, now.Visible, now.InFlight, now.Delayed)
	fmt.Fprintf(w, "shards %d, %d without leader", now.Shards, len(now.Leaderless))
	if len(now.Unknown) > 0 {
		fmt.Fprintf(w, ", %d of which nothing is known: their queues are not counted", len(now.Unknown))
	}
	if now.ToMove > 0 {
		fmt.Fprintf(w, ", %d queues on their way to new ones", now.ToMove)
	}
	fmt.Fprint(w, "\n\n")
	fmt.Fprintln(w, "NODE\tLEADS\tUP\tCLOCK\tDATA\tDISK FREE\tVERSION")
	for _, n := range now.Nodes {
		if n.Report == nil {
			fmt.Fprintf(w, "%d\t%d\tno\t-\t-\t-\t-\n", n.ID, n.Leads)
			continue
		}
		r := n.Report
		fmt.Fprintf(w, "%d\t%d\t%v\t%+.3f s\t%s\t%s\t%s\n", n.ID, n.Leads, at.Sub(r.Started).Round(time.Second), r.ClockAhead, doctor.Size(r.DataSize),
			doctor.Size(r.DiskFree), r.Version)
	}
}

// health is the command "sqsd health", for containers, which have no other program.
func (s *session) health() *cobra.Command {
	cmd := &cobra.Command{
		Use: "health", Short: "Whether a node is ready to serve; exit code 1 if not",
		Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			s.endpoint = defaultEndpoint // a container asks its own node, whatever server its environment names
			resp, err := s.operate(cmd, http.MethodGet, "/health/ready", nil)
			if err != nil {
				return err
			}
			defer resp.Body.Close()
			_, err = io.Copy(cmd.OutOrStdout(), resp.Body)
			return err
		},
	}
	s.operatorFlags(cmd.Flags())
	return cmd
}

// trace is the command "sqsd trace".
func (s *session) trace() *cobra.Command {
	var every uint32
	var long time.Duration
	cmd := &cobra.Command{
		Use: "trace", Short: "Where calls spend their time in a node",
		Long: `Follows one in some of the calls that come to a node, for a while, and shows how long they were at each stage.
Decoding a call and writing its answer are not in it.`,
		Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			query := url.Values{"every": {strconv.Itoa(int(every))}, "for": {long.String()}}
			var ways []admin.Way
			if err := s.ask(cmd, "/trace?"+query.Encode(), &ways); err != nil {
				return err
			}
			return s.print(cmd, ways, func(w io.Writer) { printWays(w, ways) })
		},
	}
	s.addFlags(cmd.Flags())
	cmd.Flags().Uint32Var(&every, "every", 10, "follow one in `N` calls")
	durationVar(cmd.Flags(), &long, "for", 5*time.Second, "how long, up to 30s")
	return cmd
}

func printWays(w io.Writer, ways []admin.Way) {
	if len(ways) == 0 {
		fmt.Fprintln(w, "No call came.")
		return
	}
	fmt.Fprintln(w, "ACTION\tCALLS\tMEDIAN\tP99\tSHARE")
	for _, way := range ways {
		row := func(name string, s admin.Span) {
			fmt.Fprintf(w, "%s\t%d\t%.2f ms\t%.2f ms\t%.0f %%\n", name, s.Calls, 1000*s.Median, 1000*s.P99, 100*s.Sum/max(way.Whole.Sum, 1e-9))
		}
		row(way.Action, way.Whole)
		for _, s := range way.Stages {
			row("  "+s.Stage, s)
		}
	}
}
