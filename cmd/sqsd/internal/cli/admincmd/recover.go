package admincmd

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"io"
	"net/url"
	"strings"
	"time"

	"github.com/go-json-experiment/json"
	"github.com/spf13/cobra"

	"sqsd/cmd/internal/system"
	"sqsd/cmd/internal/text"
	"sqsd/cmd/sqsd/internal/cli/cmdkit"
	"sqsd/cmd/sqsd/internal/server/admin"
	"sqsd/cmd/sqsd/internal/server/admin/doctor"
	"sqsd/node/backup"
	"sqsd/node/control/recovery"
	"sqsd/node/topology"
	"sqsd/node/topology/cluster"
)

// recoverCommand is one run of "sqsd recover".
type recoverCommand struct {
	*session
	cmd                  *cobra.Command
	lost                 []string
	yes, empty, noBackup bool
	timeout              time.Duration
}

// recoverShards is the command "sqsd recover".
func (s *session) recoverShards() *cobra.Command {
	r := &recoverCommand{session: s}
	r.cmd = &cobra.Command{
		Use: "recover", Short: "Restore the quorum of shards whose other nodes are permanently lost",
		Long: `Continues each shard that has lost its quorum from its most up-to-date surviving replica, while all other shards keep
serving. Recent requests to those shards may be undone, so use it only if the lost nodes cannot be started again. Run
it on any surviving node.

The command first prints a plan: the lost nodes, the affected shards and queues, and what may be lost or delivered
again. On a terminal it then asks for confirmation. Elsewhere it prints the command that executes the plan, and exits
with code 10. A lost node that returns is rejected, and rejoins as a new member.

The command is idempotent, so it is safe to retry after any failure.`,
		Example: `  sqsd recover
  sqsd recover --lost 4,5 --yes
  sqsd recover --lost 4,5,6 --empty --yes`,
		Args: func(_ *cobra.Command, args []string) error {
			if len(args) > 0 {
				return fmt.Errorf("unexpected argument %q: name the lost nodes with commas, as in --lost 4,5", args[0])
			}
			return nil
		},
		RunE: func(*cobra.Command, []string) error { return r.run() },
	}

	flags := r.cmd.Flags()
	flags.StringSliceVar(&r.lost, "lost", nil, "`IDs` of the nodes that are permanently lost, separated by commas")
	flags.BoolVar(&r.yes, "yes", false, "skip the confirmation prompt; requires --lost")
	flags.BoolVar(&r.empty, "empty", false, "restart shards without a surviving replica empty, to wait for sqsd import --shard")
	flags.BoolVar(&r.noBackup, "no-backup", false, "after a recovery with --empty: stop waiting for an import, and give up the missing queues")
	cmdkit.DurationVar(flags, &r.timeout, "timeout", 10*time.Minute, "how long to wait for the recovery to complete")
	s.addFlags(flags)
	return r.cmd
}

func (r *recoverCommand) run() error {
	confirmed, err := r.parseFlags()
	if err != nil {
		return err
	}

	var plan admin.RecoveryPlan
	if err := r.admin.GetJSON(r.cmd.Context(), "/recovery", &plan); err != nil {
		return err
	}
	if r.noBackup {
		return r.resume(&plan)
	}

	if err := r.output.Print(r.cmd, plan, func(w io.Writer) { printPlan(w, &plan); printQuarantined(w, &plan.Plan) }); err != nil {
		return err
	}
	if warning := doctor.OtherClusterWarning(plan.OtherClusters); warning != "" {
		fmt.Fprintf(r.messages(), "\n%s\n", wrap("WARNING: "+warning, ""))
	}
	if warning := doctor.MinorityWarning(&plan.Plan); warning != "" { // last, so that a long plan does not scroll it away
		fmt.Fprintf(r.messages(), "\nDANGER: THIS NODE MAY BE ISOLATED.\n%s\n", wrap(warning, ""))
	}

	if plan.IsNeeded() {
		if !r.cmd.Flags().Changed("lost") {
			confirmed.Lost = plan.Lost
		}
		confirmed.Shards = plan.ShardIDs()
		if err := r.confirm(&plan.Plan); err != nil {
			return err
		}
		if err := r.execute(confirmed); err != nil {
			return err
		}
	}

	if len(plan.Import) > 0 {
		fmt.Fprintf(r.messages(), "\nNext, restore the queues of %s from a backup, or continue without them:\n\n  %s\n  %s\n\n%s\n",
			doctor.Named("shard", plan.Import), r.forNode(doctor.ImportCommand(plan.Import)), r.forNode("sqsd recover --no-backup"),
			doctor.ImportNote)
		printSubscribers(r.messages(), &plan, "--no-backup would give up")
	}
	return nil
}

// parseFlags returns what the flags confirm.
func (r *recoverCommand) parseFlags() (confirmed recovery.Confirmation, err error) {
	switch named := r.cmd.Flags().Changed("lost"); {
	case r.noBackup && (named || r.empty):
		return confirmed, errors.New("--no-backup cannot be combined with --lost or --empty: run it after the recovery")
	case r.yes && !named && !r.noBackup:
		return confirmed, errors.New("--yes requires --lost with the IDs of the lost nodes: run sqsd recover without flags to see the plan")
	}

	for _, value := range r.lost {
		id, err := cluster.ParseNode(strings.TrimSpace(value))
		if err != nil {
			return confirmed, fmt.Errorf("--lost: node %q %w", value, err)
		}
		confirmed.Lost = append(confirmed.Lost, id)
	}

	confirmed.Empty = r.empty
	return confirmed, nil
}

// messages returns the stream for everything but the plan, which keeps JSON output parsable.
func (r *recoverCommand) messages() io.Writer {
	if r.output.IsJSON() {
		return r.cmd.ErrOrStderr()
	}
	return r.cmd.OutOrStdout()
}

// confirm returns nil if the operator has consented to the plan, with flags or at a prompt.
func (r *recoverCommand) confirm(plan *recovery.Plan) error {
	command := r.forNode(doctor.RecoverCommand(plan))
	switch interactive := !r.output.IsJSON() && system.IsTerminal(r.cmd.InOrStdin()) && system.IsTerminal(r.cmd.OutOrStdout()); {
	case !r.yes && !interactive:
		fmt.Fprintf(r.messages(), "\nNothing was changed. To execute this plan, run:\n\n  %s\n", command)
		return cmdkit.ExitUnhealthy
	case doctor.NeedsEmpty(plan) && !r.empty:
		return errors.New("nothing was changed: add --empty to restart the shards without a surviving replica empty")
	case !r.yes && cmdkit.Confirm(r.cmd, "recover", "") != nil:
		return fmt.Errorf("not confirmed, so nothing was changed; to skip the prompt, run: %s", command)
	}
	return nil
}

func (r *recoverCommand) execute(confirmed recovery.Confirmation) error {
	body, _ := json.Marshal(confirmed) // cannot fail
	query := url.Values{"timeout": {r.timeout.String()}}
	resp, err := r.admin.Change(r.cmd.Context(), "/recovery?"+query.Encode(), bytes.NewReader(body), "retry the command")
	if err != nil {
		return err
	}
	defer resp.Body.Close()

	w := r.messages()
	fmt.Fprintln(w)
	if err := follow(r.cmd.Context(), w, resp.Body); err != nil {
		return err
	}

	fmt.Fprintf(w, `
The recovery is complete. The recovered shards have one replica each until sqsd has copied them to other nodes.
Replace the lost nodes with sqsd --join, and check the result with %s.
`, r.forNode("sqsd doctor"))
	return nil
}

// resume ends the wait for an import.
func (r *recoverCommand) resume(plan *admin.RecoveryPlan) error {
	if plan.IsNeeded() {
		return errors.New("nothing was changed, because a recovery must come first: run sqsd recover")
	}

	summary := "No shard waits for an import."
	if len(plan.Import) > 0 {
		resp, err := r.admin.Change(r.cmd.Context(), "/recovery/resume?"+shardQuery(plan.Import).Encode(), nil, "retry the command")
		if err != nil {
			return err
		}
		resp.Body.Close()
		summary = fmt.Sprintf("Resumed %s without a backup. Requests for missing queues now fail with QueueDoesNotExist.",
			doctor.Named("shard", plan.Import))
	}

	result := struct {
		Resumed     []topology.ShardID  `json:"resumed"`
		Subscribers []backup.Subscriber `json:"subscribers,omitempty"`
	}{plan.Import, plan.Subscribers}
	return r.output.Print(r.cmd, result, func(w io.Writer) { fmt.Fprintln(w, summary); printSubscribers(w, plan, "This gives up") })
}

// printSubscribers names the copies that are lost if the waiting shards resume without an import.
func printSubscribers(w io.Writer, plan *admin.RecoveryPlan, givesUp string) {
	if len(plan.Subscribers) > 0 {
		fmt.Fprintf(w, "\n%s the copies that topics hold for these missing queues, unless a dead-letter queue takes them:\n", givesUp)
	}
	for _, s := range plan.Subscribers {
		fmt.Fprintf(w, "  %s\n", describeSubscriber(s))
	}
	if plan.SubscribersError != "" {
		fmt.Fprintf(w, "\nSome topics are unreachable, and may hold copies for missing queues: %s\n", text.Escape(plan.SubscribersError))
	}
}

func describeSubscriber(s backup.Subscriber) string {
	return text.Escape(fmt.Sprintf("%s (subscribed to %s)", s.Queue, strings.Join(s.Topics, ", ")))
}

// shardQuery returns the parameters that select shards in the admin API.
func shardQuery(shards []topology.ShardID) url.Values {
	query := url.Values{}
	for _, id := range shards {
		query.Add("shard", fmt.Sprint(id))
	}
	return query
}

// forNode makes a suggested command address the same node as this one.
func (s *session) forNode(command string) string {
	if s.admin.DataDir == "" {
		return command
	}
	return command + " --data-dir " + text.ShellQuote(s.admin.DataDir)
}

func printPlan(w io.Writer, plan *admin.RecoveryPlan) {
	if !plan.IsNeeded() {
		fmt.Fprintln(w, doctor.NothingToRecover)
		if len(plan.Lost) > 0 {
			fmt.Fprintf(w, "However, %s. To remove a lost node, run sqsd members remove.\n", doctor.AreDown(plan.Lost))
		}
		return
	}

	fmt.Fprintln(w, "LOST NODE\tADDRESS\tZONE\tUNREACHABLE SINCE")
	for _, n := range plan.Nodes {
		address := text.Escape(cmp.Or(n.Address, "-"))
		zone := text.Escape(cmp.Or(n.Zone, "-"))
		fmt.Fprintf(w, "%d\t%s\t%s\t%s\n", n.ID, address, zone, downtime(n.UnreachableSince))
	}
	if len(plan.Fenced) > 0 {
		fmt.Fprintf(w, "\nAn unfinished recovery has already fenced %s.\n", doctor.Named("node", plan.Fenced))
	}

	for _, s := range plan.Shards {
		fmt.Fprintf(w, "\n%s\n", doctor.Source(s))
		if s.Survivor != 0 {
			fmt.Fprintln(w, wrap("Queues: "+cmp.Or(strings.Join(s.Queues, ", "), "none"), "  "))
		}
		if len(s.Topics) > 0 {
			fmt.Fprintln(w, wrap("Topics: "+strings.Join(s.Topics, ", "), "  "))
		}
		kept, risks := doctor.Cost(s)
		fmt.Fprintf(w, "  %s\n  - %s\n", kept, strings.Join(risks, "\n  - "))
	}

	if plan.ControlGroup {
		fmt.Fprintf(w, "\n%s\n", doctor.ControlGroupPlan)
	}
	if plan.BlocksUpgrade {
		fmt.Fprintf(w, "\n%s\n", wrap(doctor.UpgradePlan, ""))
	}

	fmt.Fprintf(w, "\n%s\n", wrap("WARNING: "+doctor.SplitBrainWarning, ""))
	fmt.Fprintf(w, "\n%s\n", wrap(doctor.LostDataWarning, ""))
}

func printQuarantined(w io.Writer, plan *recovery.Plan) {
	if len(plan.Quarantined) == 0 || (!plan.IsNeeded() && len(plan.Import) == 0) {
		return
	}

	fmt.Fprintf(w, "\n%s\n\n", wrap(doctor.QuarantineNote, ""))
	for _, command := range doctor.ExportCommands(plan) {
		fmt.Fprintf(w, "  %s\n", command)
	}
}

// wrap breaks a paragraph into indented lines that fit a terminal.
func wrap(paragraph, indent string) string {
	const width = 100
	var lines []string
	for _, word := range strings.Fields(paragraph) {
		if last := len(lines) - 1; last >= 0 && len(lines[last])+1+len(word) <= width {
			lines[last] += " " + word
		} else {
			lines = append(lines, indent+word)
		}
	}
	return strings.Join(lines, "\n")
}
