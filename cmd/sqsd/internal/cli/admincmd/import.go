package admincmd

import (
	"crypto/rand"
	"errors"
	"fmt"
	"io"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"text/tabwriter"

	"github.com/spf13/cobra"

	"sqsd/cmd/internal/text"
	"sqsd/cmd/sqsd/internal/admin"
	"sqsd/cmd/sqsd/internal/admin/doctor"
	"sqsd/cmd/sqsd/internal/backupfile"
	"sqsd/cmd/sqsd/internal/cli/adminclient"
	"sqsd/node"
	"sqsd/node/backup"
	"sqsd/node/plural"
	"sqsd/node/queue"
	"sqsd/wire"
)

// importCommand is a run of "sqsd import".
type importCommand struct {
	*session
	cmd     *cobra.Command
	name    string // of the file
	choice  backup.Selection
	force   bool
	lacks   omissions
	planned bool // the node supports dry runs, and reports what its queues hold
}

// importFile is the command "sqsd import".
func (s *session) importFile() *cobra.Command {
	i := &importCommand{session: s}
	choice := &i.choice
	var shards []string
	cmd := &cobra.Command{
		Use: "import FILE", Short: "Restore queues and messages from a backup or an export",
		Long: `Verifies FILE, then restores its queues and messages into a cluster of any size. Messages keep their IDs and are
visible immediately unless they are delayed; old receipt handles are invalid. Existing queues get the attributes and
tags from the file. FILE may also be a restore point in a directory of incremental backups.

It first checks the file against the cluster, and imports nothing if it finds a problem, such as a missing encryption
key. --dry-run prints that plan.

The command is idempotent, so it is safe to retry after any failure, also with other flags: it skips messages restored
by an earlier import of the same file. It does not detect messages that reached the cluster in another way: if the
queues still hold the messages in the backup, those messages are duplicated.

--topic restores a topic's attributes, tags and missing subscriptions, and no messages. Existing subscriptions stay,
with a warning for each that differs from the file. Its queues change only if they have lost the grant that lets the
topic deliver to them. An import without --topic replaces existing subscriptions with those of the file.

After sqsd recover has restarted shards empty, --shard restores only those. They serve again once all their data is back.
If you began with the wrong file, add --replace.

` + inputHelp + ` A stream is first copied to a temporary file in $TMPDIR or, if that is
not writable, in the data directory of the local node.`,
		Example: `  sqsd import sqsd.jsonl.gz
  sqsd import /mnt/backups/00000042-20260301T090000Z.point
  sqsd import --dry-run sqsd.jsonl.gz
  sqsd import --queue jobs --queue jobs-failed sqsd.jsonl.gz
  sqsd import --topic orders sqsd.jsonl.gz
  sqsd import --shard 3 --shard 7 sqsd.jsonl.gz
  zstd -dc sqsd.jsonl.zst | sqsd import -`,
		Args: cobra.ExactArgs(1),
		RunE: func(cmd *cobra.Command, args []string) (err error) {
			if cmd.Flags().Changed("shard") {
				if choice.Shards, err = s.importableShards(cmd, shards); err != nil {
					return err
				}
			}
			if choice.Again == randomLabel {
				choice.Again = rand.Text()[:8]
			}
			i.cmd, i.name = cmd, inputName(args[0])
			if isPoint(args[0]) || hasPoints(args[0]) {
				return openPoint(cmd, args[0], i.run)
			}
			return readInput(cmd, args[0], func(in io.Reader) error { return s.readRepeatedly(cmd.Context(), in, i.run) })
		},
	}
	flags := cmd.Flags()
	flags.Func("queue", "restore only this `queue` and its messages (repeatable)", s.appendName(wire.QueueKind, &choice.Queues))
	flags.Func("topic", "restore only this `topic` and its missing subscriptions (repeatable)", s.appendName(wire.TopicKind, &choice.Topics))
	flags.StringSliceVar(&shards, "shard", nil, "restore only the queues that belong to the shard with this `ID` (repeatable)")
	flags.StringVar(&choice.Again, "again", "", "also restore messages that were imported before; to resume such an import, pass its `label`")
	flags.Lookup("again").NoOptDefVal = randomLabel
	flags.BoolVar(&choice.DryRun, "dry-run", false, "print what the import would do, and change nothing")
	flags.BoolVar(&choice.Replace, "replace", false, "with --shard: first discard the unfinished import of a waiting shard")
	flags.BoolVar(&i.force, "force", false, "import despite problems; a shard that the file lacks keeps waiting")
	s.admin.AddFlags(flags)
	cmd.MarkFlagsMutuallyExclusive("topic", "shard")
	return interruptible(cmd)
}

// appendName returns the parser of a repeatable flag that takes a queue or a topic.
func (s *session) appendName(kind wire.Kind, names *[]string) func(string) error {
	return func(given string) error {
		name, err := s.references.Resolve(kind, given)
		*names = append(*names, name)
		return err
	}
}

// randomLabel is the value of a bare --again. It is replaced with a label that no earlier import has used.
const randomLabel = "new"

// importableShards parses the values of --shard, and checks that those shards can accept an import.
func (s *session) importableShards(cmd *cobra.Command, values []string) (shards []node.ShardID, err error) {
	var now admin.Status
	switch err := s.admin.GetJSON(cmd.Context(), "/status", &now); {
	case err != nil:
		return nil, err
	case len(now.ShardList) == 0: // it would ignore the selection and restore everything
		return nil, errors.New("the server is too old for --shard: upgrade it, or select queues with --queue")
	case len(values) == 0:
		values = []string{""}
	}
	for _, text := range values {
		id, err := strconv.Atoi(strings.TrimSpace(text))
		if err != nil || id < 0 || id >= len(now.ShardList) {
			return nil, fmt.Errorf("invalid --shard %q: the cluster has shards 0 to %d", text, len(now.ShardList)-1)
		}
		shards = append(shards, node.ShardID(id))
	}
	if down := now.WithoutQuorum(); len(down) > 0 {
		return nil, fmt.Errorf("shard %d has no quorum: start its nodes or run sqsd recover, and then import", down[0])
	}
	return shards, nil
}

// verify checks that a backup is intact and contains the selected queues and topics. It warns if the backup is partial.
func (i *importCommand) verify(in io.Reader) error {
	queues, topics, v := slices.Clone(i.choice.Queues), slices.Clone(i.choice.Topics), i.lacks.visitor()
	found := func(absent *[]string, name string) error {
		*absent = slices.DeleteFunc(*absent, func(other string) bool { return other == name })
		return nil
	}
	v.Queue = func(q *queue.BackupQueue) error { return found(&queues, q.Name) }
	v.Message = func(m *queue.BackupMessage) error { return found(&queues, m.Queue) }
	v.Topic = func(t *queue.BackupTopic) error { return found(&topics, t.Name) }
	if _, err := backupfile.Read(in, v); err != nil {
		return fmt.Errorf("%s: %w; nothing was imported", i.name, err)
	}
	switch i.lacks.print(i.cmd.ErrOrStderr()); {
	case len(queues) > 0:
		return fmt.Errorf("%s has no queue %s; nothing was imported", i.name, strings.Join(queues, ", "))
	case len(topics) > 0:
		return fmt.Errorf("%s has no topic %s; nothing was imported", i.name, strings.Join(topics, ", "))
	}
	return nil
}

func (i *importCommand) query() string {
	query := shardQuery(i.choice.Shards)
	query["queue"], query["again"] = i.choice.Queues, []string{i.choice.Again}
	if query["topic"] = i.choice.Topics; i.hasOnlyTopics() {
		query.Set("queue", "") // a node that ignores topic then restores nothing, instead of everything
	}
	query.Set("replace", strconv.FormatBool(i.choice.Replace))
	query.Set("verified", i.choice.Verified)
	return query.Encode()
}

func (i *importCommand) hasOnlyTopics() bool {
	return len(i.choice.Topics) > 0 && len(i.choice.Queues) == 0
}

// run checks the backup and imports it. The node's plan verifies the file too, so the command parses it only to explain what is wrong.
func (i *importCommand) run(file rereadable) (err error) {
	var plan backup.Restored
	if i.planned = i.supportsPlans(); i.planned {
		err = file(func(in io.Reader) error { return i.plan(in, &plan) })
	}
	if !plan.Complete && i.cmd.Context().Err() == nil {
		if err := file(i.verify); err != nil {
			return err
		}
	}
	if err != nil {
		return fmt.Errorf("%s; nothing was imported", strings.TrimSuffix(err.Error(), "."))
	}
	if err := i.review(&plan); err != nil || i.choice.DryRun {
		return err
	}
	i.choice.Verified = plan.Checksum
	return file(i.restore)
}

// supportsPlans tries the route with an empty, invalid request, because an older node would close the connection during an upload.
func (i *importCommand) supportsPlans() bool {
	resp, err := i.admin.Request(i.cmd.Context(), http.MethodPost, "/archive/plan?shard=", nil)
	if err == nil {
		resp.Body.Close()
	}
	r, ok := errors.AsType[adminclient.Rejection](err)
	return !ok || r.Status != http.StatusNotFound
}

// plan has the node check the backup against the cluster.
func (i *importCommand) plan(in io.Reader, plan *backup.Restored) error {
	return i.upload(in, "checked", plan, func(body io.Reader) (*http.Response, error) {
		return i.admin.Request(i.cmd.Context(), http.MethodPost, "/archive/plan?"+i.query(), body)
	})
}

// upload sends a backup, and shows the progress.
func (i *importCommand) upload(in io.Reader, verb string, result *backup.Restored, post func(io.Reader) (*http.Response, error)) error {
	shown := newProgress(i.cmd.ErrOrStderr(), verb)
	defer shown.end()
	resp, err := post(io.TeeReader(in, shown))
	return adminclient.ReadJSON(resp, err, result)
}

// review fails if the plan has problems.
func (i *importCommand) review(plan *backup.Restored) error {
	if len(i.choice.Topics) > 0 && plan.Topics == 0 { // the file has them
		return errors.New("the server is too old for --topic: upgrade it")
	}
	if !i.planned {
		return i.skipPlan()
	}
	if i.choice.DryRun {
		i.printResult(plan)
	}
	if i.printNotes(i.cmd.ErrOrStderr(), "problem", plan.Problems); len(plan.Problems) > 0 && !i.force {
		return errors.New("nothing was imported: solve these problems, avoid them with --queue or --shard, or accept them with --force")
	}
	return nil
}

// skipPlan checks what it can for a node of release 0.3.0 or earlier.
func (i *importCommand) skipPlan() error {
	if i.choice.DryRun || i.choice.Replace {
		return errors.New("the server is too old for --dry-run and --replace: upgrade it")
	}
	for _, m := range i.lacks.Shards {
		if slices.Contains(i.choice.Shards, m.Shard) {
			return fmt.Errorf("%s lacks shard %d: use a backup from before the shard was lost; nothing was imported", i.name, m.Shard)
		}
	}
	return nil
}

// restore uploads a backup to a node, which restores the selected queues.
func (i *importCommand) restore(in io.Reader) error {
	var got backup.Restored
	err := i.upload(in, "uploaded", &got, func(body io.Reader) (*http.Response, error) {
		return i.admin.Change(i.cmd.Context(), "/archive?"+i.query(), body, "retry the import, which is idempotent")
	})
	if err != nil && i.choice.Again != "" {
		return fmt.Errorf("%w; resume this import with --again=%s", err, i.choice.Again)
	}
	if err != nil {
		return err
	}
	if i.printResult(&got); got.Orphaned > 0 {
		return fmt.Errorf("%s could not be restored, because queues were deleted during the import", plural.Count(got.Orphaned, "message"))
	}
	return nil
}

// printResult prints what an import did, or what it would do.
func (i *importCommand) printResult(got *backup.Restored) {
	w := i.cmd.OutOrStdout()
	tense := func(done, planned string) string {
		if i.choice.DryRun {
			return planned
		}
		return done
	}
	restored := tense("restored", "would restore")
	were := func(n int) string { return tense(plural.Pick(n, "was", "were"), "would be") }
	if len(got.Replaced) > 0 {
		fmt.Fprintf(w, "%s what earlier imports restored in %s\n", tense("discarded", "would discard"), doctor.Named("shard", got.Replaced))
	}
	if !i.hasOnlyTopics() {
		fmt.Fprintf(w, "%s %s and %s from %s\n", restored, plural.Count(got.Queues, "queue"), plural.Count(got.Messages, "new message"), i.name)
	}
	if got.Topics > 0 {
		which := plural.Pick(got.Topics, "its", "their")
		if len(i.choice.Topics) > 0 {
			which = "any missing"
		}
		fmt.Fprintf(w, "%s %s with %s subscriptions\n", restored, plural.Count(got.Topics, "topic"), which)
	}
	if got.Skipped > 0 {
		fmt.Fprintf(w, "%s %s skipped: an earlier import of this file handled %s%s\n", plural.Count(got.Skipped, "message"), were(got.Skipped),
			plural.Pick(got.Skipped, "it", "them"), i.againAdvice(got))
	}
	if got.Expired > 0 {
		fmt.Fprintf(w, "%s %s left out: older than the queue's MessageRetentionPeriod\n", plural.Count(got.Expired, "expired message"),
			were(got.Expired))
	}
	if got.Forgotten > 0 {
		fmt.Fprintf(w, "%s %s restored: that needs format 4, and for topics format 5\n", plural.Count(got.Forgotten, "deduplication ID"),
			tense(plural.Pick(got.Forgotten, "was", "were")+" not", "would not be"))
	}
	if i.planned && !i.hasOnlyTopics() {
		fmt.Fprintf(w, "these queues %s %s\n", tense("now hold", "would hold"), plural.Count(got.Stored, "message"))
	}
	if i.choice.DryRun && len(got.ByQueue) > 0 {
		table := tabwriter.NewWriter(w, 0, 0, 2, ' ', 0)
		fmt.Fprintln(table, "QUEUE\tNEW\tSKIPPED\tEXPIRED\tTOTAL AFTER")
		for _, q := range got.ByQueue {
			fmt.Fprintf(table, "%s\t%d\t%d\t%d\t%d\n", text.Escape(q.Queue), q.Messages, q.Skipped, q.Expired, q.Stored)
		}
		table.Flush()
	}
	for _, policy := range got.Unlinked {
		fmt.Fprintf(w, "a policy %s restored: %s\n", tense("was not", "would not be"), text.Escape(policy))
	}
	for _, s := range got.Subscribers {
		fmt.Fprintf(w, "%s queue %s, which the file lacks, with default attributes and a policy that allows its topics\n",
			tense("created", "would create"), describeSubscriber(s))
	}
	for _, g := range got.Granted {
		fmt.Fprintf(w, "%s the grant of queue %s for %s\n", restored, text.Escape(g.Queue), text.Escape(strings.Join(g.Topics, ", ")))
	}
	i.printNotes(w, "warning", got.Warnings)
	if len(got.Resumed) > 0 {
		fmt.Fprintf(w, "%s %s\n", tense("resumed", "would resume"), doctor.Named("shard", got.Resumed))
	}
	if len(got.Waiting) > 0 {
		fmt.Fprintf(w, "still waiting for an import: %s; run %s, or give up the rest with sqsd recover --no-backup\n",
			doctor.Named("shard", got.Waiting), doctor.ImportCommand(got.Waiting))
	}
}

// againAdvice says how to restore skipped messages, where that can help. A waiting shard still has them.
func (i *importCommand) againAdvice(got *backup.Restored) string {
	switch waited, again := len(got.Resumed)+len(got.Waiting) > 0, i.choice.Again != ""; {
	case waited && again:
		return "; --again does not apply to a waiting shard, which still has them"
	case waited, again:
		return ""
	}
	return "; use --again to restore them again"
}

// printNotes prints problems or warnings. There may be one for each queue, so only a dry run prints them all.
func (i *importCommand) printNotes(w io.Writer, kind string, notes []string) {
	const limit = 20
	for n, note := range notes {
		if n == limit && !i.choice.DryRun {
			fmt.Fprintf(w, "and %d more\n", len(notes)-n)
			return
		}
		fmt.Fprintf(w, "%s: %s\n", kind, text.Escape(note))
	}
}
