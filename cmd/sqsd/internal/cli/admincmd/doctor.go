package admincmd

import (
	"context"
	"errors"
	"fmt"
	"io"
	"math"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"sqsd/cmd/internal/text"
	"sqsd/cmd/sqsd/internal/admin"
	"sqsd/cmd/sqsd/internal/admin/doctor"
	"sqsd/cmd/sqsd/internal/cli/adminclient"
	"sqsd/cmd/sqsd/internal/cli/cmdkit"
	"sqsd/node/health"
	"sqsd/node/plural"
)

// exitFindings is the exit code of sqsd doctor if it finds a problem.
const exitFindings cmdkit.ExitStatus = 1

// doctor is the command "sqsd doctor".
func (s *session) doctor() *cobra.Command {
	var clusterOnly bool
	cmd := &cobra.Command{
		Use: "doctor", Short: "Diagnose current and upcoming problems; exit code 1 if any are found",
		Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			f := s.clusterFacts(cmd)
			if errors.Is(f.Err, adminclient.ErrTestMode) {
				return s.examineTestServer(cmd)
			}
			if clusterOnly {
				return s.examineCluster(cmd, f)
			}

			if f.Err == nil {
				// Release 0.2.0 lists no queues while shards are unreachable, which is a finding of its own.
				if err := errors.Join(s.lookIntoQueues(cmd, f), s.listAllTopics(cmd, f), s.listAllQuotas(cmd, f)); len(f.Unknown) == 0 {
					f.Err = err
				}
			}

			found := doctor.Examine(f)
			return s.report(cmd, found, found, exitFindings, func(w io.Writer) {
				if !hasProblems(found) {
					fmt.Fprintf(w, "no problems found in %s and %s\n", plural.Count(f.NodeCount(), "node"), plural.Count(len(f.QueueList), "queue"))
				}
			})
		},
	}

	s.addFlags(cmd.Flags())
	cmd.Flags().BoolVar(&clusterOnly, "cluster-only", false, "ignore the problems of queues and topics, as before a rolling restart")
	return cmd
}

// examineCluster reports only what the operator of the nodes is responsible for, so that no application's backlog can block maintenance.
func (s *session) examineCluster(cmd *cobra.Command, f *doctor.Facts) error {
	if f.IsShortOfSpace() && s.listAllQueues(cmd, f) == nil { // to name the largest
		f.Sizes = f.QueueList
		f.QueueList = nil
	}

	found := slices.DeleteFunc(doctor.Examine(f), func(found doctor.Finding) bool { return found.Problem == doctor.DroppedCopies })
	return s.report(cmd, found, found, exitFindings, func(w io.Writer) {
		if !hasProblems(found) {
			fmt.Fprintf(w, "no problems found in %s\n", plural.Count(f.NodeCount(), "node"))
		}
	})
}

// testServerFacts returns what a server in test mode has: queues and topics, but no nodes or shards.
func (s *session) testServerFacts(ctx context.Context) (*doctor.Facts, error) {
	f := &doctor.Facts{Status: admin.Status{Health: &health.Verdict{Healthy: true}}}
	err := s.admin.GetJSON(ctx, fmt.Sprint("/queues?limit=", math.MaxInt32), &f.QueueList)
	if err == nil {
		err = s.admin.GetJSON(ctx, "/topics", &f.TopicList)
	}

	f.Queues = len(f.QueueList)
	f.Topics = len(f.TopicList)
	for _, q := range f.QueueList {
		f.Visible += q.Visible
		f.InFlight += q.InFlight
		f.Delayed += q.Delayed
		f.InBackoff += q.InBackoff
	}
	return f, err
}

func (s *session) examineTestServer(cmd *cobra.Command) error {
	f, err := s.testServerFacts(cmd.Context())
	if err != nil {
		return err
	}

	f.Idle = map[string]bool{}
	for _, q := range f.QueueList { // tests should not wait for watchTime
		f.Idle[q.Name] = q.BlockedBy.IsRoutine()
	}

	found := doctor.Examine(f)
	return s.report(cmd, found, found, exitFindings, func(w io.Writer) {
		fmt.Fprintln(w, testModeNote)
		if !hasProblems(found) {
			fmt.Fprintf(w, "no problems found in %s and %s\n", plural.Count(f.Queues, "queue"), plural.Count(f.Topics, "topic"))
		}
	})
}

const testModeNote = "the server runs in test mode (--test), so it has no nodes, shards or disks to check"

// watchTime is how long doctor observes queues that have old messages or are at a limit.
const watchTime = 2 * time.Second

// lookIntoQueues fetches the queues' statistics. If some need watching, it samples them again to detect whether they deliver.
func (s *session) lookIntoQueues(cmd *cobra.Command, f *doctor.Facts) error {
	if err := s.listAllQueues(cmd, f); err != nil {
		return err
	}

	f.Idle = map[string]bool{}
	received := map[string]uint64{} // of queues in which messages wait
	for _, q := range f.QueueList {
		if doctor.NeedsWatching(&q) {
			received[q.Name] = q.Received
		}
	}

	if len(received) == 0 || !cmdkit.Sleep(cmd.Context(), watchTime) {
		return nil
	}
	if err := s.listAllQueues(cmd, f); err != nil {
		return err
	}

	for _, q := range f.QueueList {
		before, waited := received[q.Name]
		f.Idle[q.Name] = waited && doctor.NeedsWatching(&q) && q.Received == before
	}
	return nil
}

// listAllQueues fetches every queue of the reachable shards, allowing for some that were created since the status.
func (s *session) listAllQueues(cmd *cobra.Command, f *doctor.Facts) error {
	return s.admin.GetJSON(cmd.Context(), fmt.Sprintf("/queues?partial=true&limit=%d", f.Queues+admin.MaxQueues), &f.QueueList)
}

// listAllTopics fetches the topics of the reachable shards. A server that reports none may predate the route.
func (s *session) listAllTopics(cmd *cobra.Command, f *doctor.Facts) error {
	if f.Topics == 0 {
		return nil
	}
	return s.admin.GetJSON(cmd.Context(), "/topics?partial=true", &f.TopicList)
}

func (s *session) listAllQuotas(cmd *cobra.Command, f *doctor.Facts) error {
	if f.Quotas == 0 {
		return nil
	}

	var now admin.Quotas
	err := s.admin.GetJSON(cmd.Context(), "/quotas", &now)
	f.QuotaList = now.All
	return err
}

// report prints what a command has checked, and then its findings, which determine the exit code.
func (s *session) report(cmd *cobra.Command, all any, found []doctor.Finding, code cmdkit.ExitStatus, write func(w io.Writer)) error {
	err := s.output.Print(cmd, all, func(w io.Writer) {
		write(w)
		for _, f := range found {
			printFinding(w, f)
		}
	})

	if err != nil || !hasProblems(found) {
		return err
	}
	return code
}

func hasProblems(found []doctor.Finding) bool {
	return slices.ContainsFunc(found, func(f doctor.Finding) bool { return !f.Notice })
}

// printFinding lists a finding's locations in one line, or in a line each if they have several clauses.
func printFinding(w io.Writer, f doctor.Finding) {
	first, separator := " ", "; "
	var places []string
	for _, place := range f.Shown() {
		places = append(places, text.Escape(place))
		if len(f.Where) > 1 && strings.Contains(place, "; ") {
			first, separator = "\n    ", "\n    "
		}
	}

	if more := f.More(); more > 0 {
		places = append(places, fmt.Sprintf("and %d more", more))
	}
	if f.Notice {
		f.Problem = "notice: " + f.Problem
	}

	fmt.Fprintf(w, "\n%s:%s%s\n  %s\n", f.Problem, first, strings.Join(places, separator), f.Advice)
}
