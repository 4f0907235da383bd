package queuecmd

import (
	"errors"
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"sqsd/cmd/internal/system"
	"sqsd/cmd/internal/text"
	"sqsd/cmd/sqsd/internal/server/admin"
	"sqsd/cmd/sqsd/internal/server/admin/triage"
	"sqsd/wire"
)

func (s *session) undelete() *cobra.Command {
	var period periodFlags
	var filter filterFlags
	var approval approval
	cmd := &cobra.Command{
		Use: "undelete QUEUE", Short: "Restore messages that consumers have deleted, after a preview",
		Long: `Selects among the messages that a queue with --keep-deleted has kept, shows who deleted them and when, asks for
confirmation, and restores exactly those. Each returns to its place in the send order, with its ID and its age, and a
receive count of 0. A FIFO queue must be paused.

A time needs its zone. --since needs --until, which must be a fixed time in the past: the command can then be
repeated, and restores nothing twice.

With credentials, the command needs the permissions StartMessageMoveTask, ReceiveMessage and SendMessage.`,
		Example: "  sqsd queue undelete orders --since 2027-01-08T13:00Z --until 2027-01-08T13:20Z\n" +
			"  sqsd queue undelete orders --find 'order 4711' --dry-run",
		Args: cobra.ExactArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			f, err := filter.parse(cmd)
			if err != nil {
				return err
			}
			if f.IsEmpty() && period == (periodFlags{}) {
				return errors.New("select messages with --since and --until, --find or --id; sqsd queue peek --deleted lists them")
			}

			queue := s.inspect(cmd, args[0])
			keeper := queue.keeper()
			preview, err := queue.previewUndelete(keeper, period, triage.KeptQuery{Find: filter.find, IDs: filter.idList()})
			if err != nil {
				return err
			}
			if ok, err := queue.approveUndelete(approval, keeper, preview); !ok {
				return err
			}
			return queue.restore(preview)
		},
	}

	period.add(cmd.Flags())
	filter.add(cmd.Flags())
	approval.add(cmd.Flags())
	return cmd
}

func (i *inspection) previewUndelete(keeper triage.Keeper, flags periodFlags, query triage.KeptQuery) (*triage.Preview, error) {
	hasKept, err := i.hasKept()
	if err != nil {
		return nil, err
	}

	var rejected *wire.Error
	query.Period, rejected = triage.ParseFixedPeriod(flags.since, flags.until, i.now())
	if rejected != nil {
		return nil, textOf(rejected)
	}
	if !hasKept {
		return nil, errors.New(keeper.ExplainNothingKept())
	}

	preview, rejected := triage.Do(i.do).PreviewUndelete(keeper, query, i.now(), time.Time{})
	return preview, textOf(rejected)
}

// approveUndelete prints a preview and reports whether to carry it out.
func (i *inspection) approveUndelete(a approval, keeper triage.Keeper, p *triage.Preview) (bool, error) {
	if err := i.printPlan(p, func(w io.Writer) { printPreview(w, p) }); err != nil {
		return false, err
	}

	switch {
	case p.Count == 0:
		return false, errors.New("no kept message matches; one that has been restored is no longer kept")
	case keeper.NeedsPause() && !a.dryRun:
		return false, fmt.Errorf("nothing was changed: run sqsd queue pause %s, and repeat the command", i.queue)
	case len(p.Missing) > 0: // the others are restored, because an interrupted run leaves such IDs
		i.leaveUndone(i.cmd, "no kept message matches the ID "+strings.Join(p.Missing, ", "))
	}
	return i.confirm(a, p.Count, "restored")
}

func printPreview(w io.Writer, p *triage.Preview) {
	if p.Count > 0 {
		printSelected(w, p)
	}
	for _, caution := range p.Cautions {
		fmt.Fprintln(w, caution)
	}
}

func printSelected(w io.Writer, p *triage.Preview) {
	fmt.Fprintf(w, "%s, deleted from %s to %s\n", messageCount(p.Count), triage.FormatTime(p.First), triage.FormatTime(p.Last))
	for _, d := range p.Deleters {
		fmt.Fprintf(w, "  %d by %s\n", d.Count, text.Escape(d.String()))
	}
	if p.ByOthers > 0 {
		fmt.Fprintf(w, "  %d by others\n", p.ByOthers)
	}

	fmt.Fprintln(w, "ID\tCONTENT")
	for _, e := range p.Examples {
		fmt.Fprintf(w, "%s\t%s\n", e.ID, contentOf(e.Excerpt))
	}
	if more := p.Count - len(p.Examples); more > 0 {
		fmt.Fprintf(w, "and %d more\n", more)
	}
}

// restore carries out a confirmed preview, and shows its progress.
func (i *inspection) restore(p *triage.Preview) error {
	out := i.cmd.OutOrStdout()
	done := triage.Progress{Rest: &p.Selection}
	var err error
	for done.Rest != nil && err == nil {
		var step triage.Progress
		step, err = i.undeleteStep(*done.Rest)
		done.Add(step)

		end := "\n"
		if system.IsTerminal(out) && done.Rest != nil && err == nil {
			end = "\r"
		}
		fmt.Fprintf(out, "%d of %d restored%s", done.Restored, p.Count, end)
	}

	for _, reason := range slices.Sorted(maps.Keys(done.Refused)) {
		i.leaveUndone(i.cmd, fmt.Sprintf("could not restore %s: %s", messageCount(done.Refused[reason]), reason))
	}
	// Without this range, a search would also find the restored messages that consumers have deleted again.
	repeat := fmt.Sprintf("to restore the rest, repeat the command with --since %s --until %s",
		triage.FormatTime(p.First), triage.FormatTime(p.Last))
	if err != nil {
		return fmt.Errorf("%w\n%s", err, repeat)
	}

	if gone := done.Gone(p.Count); gone > 0 {
		i.leaveUndone(i.cmd, messageCount(gone)+" had been erased or restored since the preview; "+
			"unless the queue was purged, a request that was retried in a failover has probably restored them")
	}
	if len(done.Refused) > 0 {
		fmt.Fprintln(out, repeat)
	} else if wire.IsFIFO(i.queue) {
		fmt.Fprintf(out, "to deliver them, run sqsd queue resume %s\n", i.queue)
	}
	return nil
}

func (i *inspection) undeleteStep(s triage.KeptSelection) (step triage.Progress, err error) {
	if i.viaSQS {
		step, failed := triage.Do(i.do).Undelete(i.queue, s, time.Now().Add(admin.UndeleteStep))
		return step, textOf(failed)
	}

	err = i.post("/undelete", s, &step)
	return step, err
}
