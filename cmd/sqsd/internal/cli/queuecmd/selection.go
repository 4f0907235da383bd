package queuecmd

import (
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/dustin/go-humanize/english"
	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"sqsd/cmd/sqsd/internal/cli/cmdkit"
	"sqsd/cmd/sqsd/internal/server/admin/triage"
)

// filterFlags are the flags that select messages.
type filterFlags struct {
	find, state string
	ids         []string
}

func (f *filterFlags) add(flags *pflag.FlagSet) {
	flags.Var(singleValue{&f.find}, "find",
		"select messages with this `text` in the body, an attribute (name=value), the subject or the group ID")
	flags.StringSliceVar(&f.ids, "id", nil, "select messages by `ID` or published ID; repeat the flag or separate IDs with commas")
}

func (f *filterFlags) addState(flags *pflag.FlagSet) {
	flags.Var(singleValue{&f.state}, "state", "select messages in this `state`: visible, in-flight, in-backoff or delayed")
}

func (f *filterFlags) idList() []string { return strings.Fields(strings.Join(f.ids, " ")) }

// parse returns the filter. An empty list of IDs is an error, because unset shell variables must not select all messages.
func (f *filterFlags) parse(cmd *cobra.Command) (triage.Filter, error) {
	ids := f.idList()
	if len(ids) == 0 && cmd.Flags().Changed("id") {
		return triage.Filter{}, errors.New("--id has only separators: give the IDs of messages")
	}

	filter, rejected := triage.NewFilter(f.find, ids, f.state)
	if rejected != nil {
		return filter, errors.New(rejected.Text)
	}
	return filter, nil
}

// singleValue is a string flag that rejects a second value. Ignoring the first one could select more messages than intended.
type singleValue struct{ value *string }

// Set is part of [pflag.Value], as are the other methods.
func (v singleValue) Set(text string) error {
	if *v.value != "" {
		return errors.New("the flag can be given only once")
	}
	*v.value = text
	return nil
}

func (v singleValue) String() string { return *v.value }

// Type shows in the help.
func (v singleValue) Type() string { return "string" }

// approval are the flags of a command that previews a change and asks for confirmation.
type approval struct{ dryRun, yes bool }

func (a *approval) add(flags *pflag.FlagSet) {
	flags.BoolVar(&a.dryRun, "dry-run", false, "show the selected messages and change nothing")
	flags.BoolVar(&a.yes, "yes", false, "skip the confirmation prompt")
}

// approve prints a plan and reports whether to carry it out. verb says what happens to the selected messages.
func (i *inspection) approve(a approval, plan *triage.Plan, verb string) (bool, error) {
	cmd := i.cmd
	queue := i.queue
	if len(plan.Missing) > 0 {
		problem := fmt.Sprintf("nothing was changed, because %s has no message with ID %s", queue, strings.Join(plan.Missing, ", "))
		if i.mayHaveTopics() {
			problem += "; " + triage.RawCopyAdvice
		}
		return false, errors.New(problem)
	}

	if err := i.printPlan(plan, func(w io.Writer) { printSelection(w, plan) }); err != nil {
		return false, err
	}

	count := messageCount(len(plan.Selected))
	switch {
	case len(plan.Selected) == 0 && len(plan.Skipped) > 0:
		return false, errors.New("none of the matching messages can be moved")
	case len(plan.Selected) == 0:
		return false, errors.New("no message matches")
	case plan.More:
		i.leaveUndone(cmd, fmt.Sprintf("only the oldest %s are selected; repeat the command afterwards to select the others", count))
	case len(plan.Skipped) > 0:
		i.leaveUndone(cmd, "some of the matching messages cannot be moved")
	}
	return i.confirm(a, len(plan.Selected), verb)
}

// printPlan prints the preview of a change, which is a command's only JSON.
func (i *inspection) printPlan(plan any, write func(io.Writer)) error {
	err := i.output.Print(i.cmd, plan, write)
	if i.output.IsJSON() {
		i.cmd.SetOut(i.cmd.ErrOrStderr()) // standard output remains one JSON document
	}
	return err
}

// confirm reports whether to carry out a previewed change.
func (i *inspection) confirm(a approval, messages int, verb string) (bool, error) {
	count := messageCount(messages)
	switch {
	case a.dryRun:
		fmt.Fprintf(i.cmd.OutOrStdout(), "%s would be %s on %s.\n", count, verb, i.server(i.Endpoint))
		return false, nil
	case a.yes:
		return true, nil
	}
	err := cmdkit.Confirm(i.cmd, i.queue, fmt.Sprintf("%s will be %s on %s.", count, verb, i.server(i.Endpoint)))
	return err == nil, err
}

func printSelection(w io.Writer, plan *triage.Plan) {
	for i, e := range slices.Concat(plan.Selected, plan.Skipped) {
		if i == 0 {
			fmt.Fprintln(w, "POSITION\tID\tACTION\tCONTENT")
		}

		action := "delete (" + e.StateName() + ")"
		if e.Reason != "" {
			action = "stays: " + e.Reason
		} else if e.Destination != "" {
			action = "move to " + e.Destination
		}
		fmt.Fprintf(w, "%d\t%s\t%s\t%s\n", e.Position, e.ID, action, contentOf(e.Excerpt))
	}
}

func contentOf(e triage.Excerpt) string {
	if e.Field != "body" {
		return e.Field + ": " + highlight(e)
	}
	return highlight(e)
}

func messageCount(n int) string { return english.Plural(n, "message", "") }

func (s *session) deleteMessages() *cobra.Command {
	var flags filterFlags
	var approval approval
	cmd := &cobra.Command{
		Use: "delete-messages QUEUE", Short: "Delete messages by ID or by filter, after a preview",
		Long: `Lists the messages that match, asks for confirmation, and deletes exactly those, in any state. Messages that arrive
after the preview are not affected.`,
		Example: "  sqsd queue delete-messages jobs-dlq --find kind=test --dry-run\n" +
			"  sqsd queue delete-messages jobs --id 0f8fad5b-d9cb-469f-a165-70867728950e",
		Args: cobra.ExactArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			filter, err := flags.parse(cmd)
			if err != nil {
				return err
			}
			if filter.IsEmpty() {
				return errors.New("select messages with --find, --id or --state, or run sqsd queue purge to delete all")
			}

			queue := s.inspect(cmd, args[0])
			plan, err := queue.peeker(filter).PlanDelete(filter)
			if err != nil {
				return err
			}

			if ok, err := queue.approve(approval, plan, "deleted permanently"); !ok {
				return err
			}

			deleted, err := queue.delete(plan.Selection())
			if err != nil {
				return err
			}
			fmt.Fprintf(cmd.OutOrStdout(), "%d of %d deleted\n", deleted, len(plan.Selected))
			if gone := len(plan.Selected) - deleted; gone > 0 {
				cmdkit.Warn(cmd, messageCount(gone)+" had already left the queue")
			}
			return nil
		},
	}

	flags.add(cmd.Flags())
	flags.addState(cmd.Flags())
	approval.add(cmd.Flags())
	return cmd
}
