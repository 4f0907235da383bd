package admincmd

import (
	"context"
	"errors"
	"fmt"
	"io"
	"math"
	"slices"
	"strings"

	"github.com/dustin/go-humanize/english"
	"github.com/spf13/cobra"

	"sqsd/cmd/internal/text"
	"sqsd/cmd/sqsd/internal/cli/adminclient"
	"sqsd/cmd/sqsd/internal/cli/cmdkit"
	"sqsd/cmd/sqsd/internal/copies"
	"sqsd/cmd/sqsd/internal/server/admin"
	"sqsd/cmd/sqsd/internal/server/admin/doctor"
	"sqsd/node/control/health"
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

			found, err := s.examine(cmd.Context(), f)
			if err != nil {
				return err
			}
			return s.report(cmd, found, found, exitFindings, func(w io.Writer) {
				if !hasProblems(found) {
					fmt.Fprintf(w, "no problems found in %s and %s\n", english.Plural(f.NodeCount(), "node", ""), english.Plural(f.Queues, "queue", ""))
				}
			})
		},
	}

	s.addFlags(cmd.Flags())
	cmd.Flags().BoolVar(&clusterOnly, "cluster-only", false, "ignore the problems of queues and topics, as before a rolling restart")
	return cmd
}

// examine runs all checks. If this client may not list the queues, the node runs them, and withholds the names.
func (s *session) examine(ctx context.Context, f *doctor.Facts) (found []doctor.Finding, err error) {
	if f.NamesHidden {
		err = s.admin.GetJSON(ctx, "/findings", &found)
		return found, err
	}

	f.Inspect(ctx, lister{&s.admin})
	return doctor.Examine(f), nil
}

// examineCluster reports only what the operator of the nodes is responsible for, so that no application's backlog can block maintenance.
func (s *session) examineCluster(cmd *cobra.Command, f *doctor.Facts) error {
	if f.IsShortOfSpace() {
		f.Sizes, _ = lister{&s.admin}.Queues(cmd.Context()) // only to name the largest
	}

	found := slices.DeleteFunc(doctor.Examine(f), func(found doctor.Finding) bool { return found.Problem == doctor.DroppedCopies })
	return s.report(cmd, found, found, exitFindings, func(w io.Writer) {
		if !hasProblems(found) {
			fmt.Fprintf(w, "no problems found in %s\n", english.Plural(f.NodeCount(), "node", ""))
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
	for _, q := range f.QueueList { // tests should not wait while doctor watches the queues
		f.Idle[q.Name] = q.BlockedBy.IsRoutine()
	}

	found := doctor.Examine(f)
	return s.report(cmd, found, found, exitFindings, func(w io.Writer) {
		fmt.Fprintln(w, testModeNote)
		if !hasProblems(found) {
			fmt.Fprintf(w, "no problems found in %s and %s\n", english.Plural(f.Queues, "queue", ""), english.Plural(f.Topics, "topic", ""))
		}
	})
}

const testModeNote = "the server runs in test mode (--test), so it has no nodes, shards or disks to check"

// lister implements [doctor.Lister] with the admin API.
type lister struct{ admin *adminclient.Client }

func (l lister) Queues(ctx context.Context) (all []admin.Queue, err error) {
	err = l.admin.GetJSON(ctx, fmt.Sprint("/queues?partial=true&limit=", math.MaxInt32), &all)
	return all, err
}

func (l lister) Topics(ctx context.Context) (all []copies.Topic, err error) {
	err = l.admin.GetJSON(ctx, "/topics?partial=true", &all)
	return all, err
}

func (l lister) Quotas(ctx context.Context) (now admin.Quotas, err error) {
	err = l.admin.GetJSON(ctx, "/quotas", &now)
	return now, err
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
