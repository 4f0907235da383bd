package cli

import (
	"cmp"
	"crypto/rand"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"os"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/klauspost/compress/gzip"
	"github.com/spf13/cobra"

	"sqsd/cmd/internal/text"
	"sqsd/cmd/sqsd/internal/admin"
	"sqsd/cmd/sqsd/internal/backupfile"
	"sqsd/cmd/sqsd/internal/datadir/repair"
	"sqsd/node"
	"sqsd/node/backup"
	"sqsd/node/queue"
	"sqsd/wire"
)

// backup is the command "sqsd backup".
func (s *session) backup() *cobra.Command {
	var queuesOnly, partial bool
	cmd := &cobra.Command{
		Use: "backup FILE", Short: "Back up all queues and messages of a running cluster",
		Long: `Writes a consistent, point-in-time backup of all queues and messages, from any node, while the cluster keeps serving
requests. The format is JSON Lines, one line per queue and per message, compressed with gzip if FILE ends in .gz.

` + outputHelp + `

The exit code is 0 only if the backup is complete. With --partial, it is also 0 if shards without a leader are left
out; the file and the summary name them and their queues.`,
		Example: "  sqsd backup sqsd.jsonl.gz\n  sqsd backup - | zstd > sqsd.jsonl.zst\n  sqsd backup --keep 48 /mnt/backups",
		Args:    cobra.ExactArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			query := url.Values{"sends": {"true"}, "partial": {strconv.FormatBool(partial)}}
			if queuesOnly {
				query.Set("only", "queues")
			}
			var got backup.Summary
			var missing missingShards
			out, shown := newOutput(cmd, args[0]), newProgress(cmd.ErrOrStderr(), "backed up")
			err := writeBackup(out, func(w io.Writer) error {
				resp, err := s.admin.request(cmd.Context(), http.MethodGet, "/archive?"+query.Encode(), nil)
				if err != nil {
					return err
				}
				defer resp.Body.Close()
				got, err = backupfile.Read(io.TeeReader(resp.Body, io.MultiWriter(w, shown)), backup.Visitor{Missing: missing.add})
				return err
			})
			shown.end()
			if err != nil {
				return err
			}
			fmt.Fprintf(out.summary, "wrote %d queues and %d messages to %s\n", got.Queues, got.Messages, out)
			missing.print(out.summary)
			if !queuesOnly && len(missing) == 0 {
				s.confirmBackup(cmd)
			}
			return nil
		},
	}
	cmd.Flags().BoolVar(&queuesOnly, "only-queues", false, "back up queue definitions only, without messages")
	cmd.Flags().BoolVar(&partial, "partial", false, "leave out unavailable shards instead of failing")
	s.admin.addFlags(cmd.Flags())
	return interruptible(rotating(cmd))
}

// confirmBackup tells the node that a complete backup is stored, which only the client knows. A failure does not affect the backup: older
// releases lack the route, and otherwise the alert on the age of backups reports it.
func (s *session) confirmBackup(cmd *cobra.Command) {
	if resp, err := s.admin.request(cmd.Context(), http.MethodPost, "/archive/stored", nil); err == nil {
		resp.Body.Close()
	}
}

// missingShards are the shards that a partial backup leaves out.
type missingShards []backup.MissingShard

func (all *missingShards) add(m backup.MissingShard) { *all = append(*all, m) }

func (all missingShards) print(w io.Writer) {
	const mostNames = 10
	for _, m := range all {
		what := "its queues are unknown"
		switch n := len(m.Queues); {
		case n > mostNames:
			what = fmt.Sprintf("queues %q and %d more", m.Queues[:mostNames], n-mostNames)
		case n > 0:
			what = fmt.Sprintf("queues %q", m.Queues)
		case m.Queues != nil:
			what = "it had no queues"
		}
		fmt.Fprintf(w, "the backup is partial: shard %d is missing (%s)\n", m.Shard, what)
	}
}

// writeBackup calls write to fill out, and compresses the data if the file name ends in .gz.
func writeBackup(out output, write func(io.Writer) error) error {
	if !strings.HasSuffix(out.Name, ".gz") {
		return out.Write(write)
	}
	return out.Write(func(w io.Writer) error {
		compressed, _ := gzip.NewWriterLevel(w, gzip.BestSpeed) // fails only for an invalid level
		if err := write(compressed); err != nil {
			return err // without the gzip trailer, so that a reader of the stream also sees the failure
		}
		return compressed.Close()
	})
}

// importFile is the command "sqsd import".
func (s *session) importFile() *cobra.Command {
	var choice backup.Selection
	var shards []string
	cmd := &cobra.Command{
		Use: "import FILE", Short: "Restore queues and messages from a backup or an export",
		Long: `Verifies FILE, then restores its queues and messages into a cluster of any size. Messages keep their IDs and are
visible immediately unless they are delayed; old receipt handles are invalid. Existing queues get the attributes and
tags from the file.

The command is idempotent, so it is safe to retry after any failure: it skips messages restored by an earlier import of
the same file and the same selection. It does not detect messages that reached the cluster in another way: if the
queues still hold the messages in the backup, those messages are duplicated.

After sqsd recover has restarted shards empty, --shard restores their queues and ends their wait for an import.

` + inputHelp + ` A stream is first copied to a temporary file in $TMPDIR.`,
		Example: `  sqsd import sqsd.jsonl.gz
  sqsd import --queue jobs --queue jobs-failed sqsd.jsonl.gz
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
			name := inputName(args[0])
			return readInput(cmd, args[0], func(in io.Reader) error {
				return readTwice(in,
					func(in io.Reader) error { return verifyImport(name, in, choice, cmd.ErrOrStderr()) },
					func(in io.Reader) error { return s.restore(cmd, name, in, choice) })
			})
		},
	}
	flags := cmd.Flags()
	flags.StringArrayVar(&choice.Queues, "queue", nil, "restore only the queue with this `name`, and its messages (repeatable)")
	flags.StringSliceVar(&shards, "shard", nil, "restore only the queues that belong to the shard with this `ID` (repeatable)")
	flags.StringVar(&choice.Again, "again", "", "also restore messages that were imported before; to resume such an import, pass its `label`")
	flags.Lookup("again").NoOptDefVal = randomLabel
	s.admin.addFlags(flags)
	return interruptible(cmd)
}

// randomLabel is the value of a bare --again. It is replaced with a label that no earlier import has used.
const randomLabel = "new"

// importableShards parses the values of --shard, and checks that those shards can accept an import.
func (s *session) importableShards(cmd *cobra.Command, values []string) (shards []node.ShardID, err error) {
	var now admin.Status
	switch err := s.admin.getJSON(cmd.Context(), "/status", &now); {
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
		return nil, fmt.Errorf("shard %d has no quorum: start its nodes or run sqsd recover, and then import", down[0].ID)
	}
	return shards, nil
}

// verifyImport checks that a backup is intact and contains the selected queues and shards. It warns if the backup is partial.
func verifyImport(name string, in io.Reader, choice backup.Selection, warnings io.Writer) error {
	missing := slices.Clone(choice.Queues)
	var shards missingShards
	if _, err := backupfile.Read(in, backup.Visitor{Missing: shards.add, Queue: func(q *queue.BackupQueue) error {
		missing = slices.DeleteFunc(missing, func(name string) bool { return name == q.Name })
		return nil
	}}); err != nil {
		return fmt.Errorf("%s: %w; nothing was imported", name, err)
	}
	if shards.print(warnings); len(missing) > 0 {
		return fmt.Errorf("%s has no queue %s; nothing was imported", name, strings.Join(missing, ", "))
	}
	for _, m := range shards {
		if slices.Contains(choice.Shards, m.Shard) {
			return fmt.Errorf("%s lacks shard %d: use a backup from before the shard was lost; nothing was imported", name, m.Shard)
		}
	}
	return nil
}

// restore uploads a backup to a node, which restores the selected queues.
func (s *session) restore(cmd *cobra.Command, name string, in io.Reader, choice backup.Selection) error {
	shown, query := newProgress(cmd.ErrOrStderr(), "uploaded"), shardQuery(choice.Shards)
	query["queue"], query["again"] = choice.Queues, []string{choice.Again}
	var got backup.Restored
	resp, err := s.admin.change(cmd.Context(), "/archive?"+query.Encode(), io.TeeReader(in, shown),
		"retry the import, which is idempotent")
	err = read(resp, err, &got)
	shown.end()
	if err != nil && choice.Again != "" {
		return fmt.Errorf("%w; resume this import with --again=%s", err, choice.Again)
	}
	if err != nil {
		return err
	}
	w := cmd.OutOrStdout()
	fmt.Fprintf(w, "restored %d queues and %d new messages from %s\n", got.Queues, got.Messages, name)
	if got.Topics > 0 {
		fmt.Fprintf(w, "restored %d topics with their subscriptions\n", got.Topics)
	}
	if got.Skipped > 0 {
		fmt.Fprintf(w, "%d messages were skipped: an earlier import of this file restored them; use --again to restore them again\n", got.Skipped)
	}
	if got.Forgotten > 0 {
		fmt.Fprintf(w, "%d deduplication IDs were not restored: that needs format 4 on all shards\n", got.Forgotten)
	}
	for _, policy := range got.Unlinked {
		fmt.Fprintf(w, "a policy was not restored: %s\n", text.Escape(policy))
	}
	if got.Orphaned > 0 {
		return fmt.Errorf("%d messages were not restored: their queues were deleted during the import", got.Orphaned)
	}
	return nil
}

// check is the command "sqsd check".
func (s *session) check() *cobra.Command {
	cmd := &cobra.Command{
		Use: "check DIR|FILE", Short: "Verify a backup, or the data directory of a stopped server",
		Long: `Reads the whole data directory of a stopped server without modifying it, and reports any corruption, the affected
queues and what to do next. For a backup or an export, verifies that the file is complete and matches its checksum.
The exit code is 1 if anything is corrupt.

` + inputHelp,
		Args: cobra.ExactArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			if info, err := os.Stat(args[0]); args[0] == "-" || err == nil && !info.IsDir() {
				return readInput(cmd, args[0], func(in io.Reader) error { return s.checkBackup(cmd, in) })
			}
			found, err := repair.Check(args[0])
			if err != nil {
				return err
			}
			err = s.print(cmd, found, func(w io.Writer) {
				fmt.Fprintf(w, "log\t%s\nstate\t%s\n", cmp.Or(found.Log, "intact"), cmp.Or(found.State, "intact"))
				for _, d := range found.Queues {
					fmt.Fprintf(w, "queue %s\t%s\n", d.Queue, d)
				}
				fmt.Fprintf(w, "next step\t%s\n", found.Next)
			})
			if err == nil && !found.IsIntact() {
				err = errors.New("the data is corrupt")
			}
			return err
		},
	}
	s.outputFlag(cmd.Flags())
	return interruptible(cmd)
}

func (s *session) checkBackup(cmd *cobra.Command, in io.Reader) error {
	var missing missingShards
	got, err := backupfile.Read(in, backup.Visitor{Missing: missing.add})
	if err != nil {
		return err
	}
	return s.print(cmd, got, func(w io.Writer) {
		fmt.Fprintf(w, "intact: %d queues and %d messages\n", got.Queues, got.Messages)
		missing.print(w)
	})
}

// export is the command "sqsd export".
func export() *cobra.Command {
	var account, region string
	cmd := &cobra.Command{
		Use: "export DIR... FILE", Short: "Export queues and messages from the data directories of stopped servers",
		Long: `Writes all readable queues and messages in the data directory of a stopped server to a file for sqsd import, and
reports what is missing. The directory is not modified. A cluster node may not hold every shard: in that case, specify
the directories of several nodes. The newest copy of each shard is used. The command fails if it finds no shard.

` + outputHelp,
		Args: cobra.MinimumNArgs(2),
		RunE: func(cmd *cobra.Command, args []string) error {
			dirs, out := args[:len(args)-1], newOutput(cmd, args[len(args)-1])
			var got *repair.ExportResult
			if err := writeBackup(out, func(w io.Writer) (err error) {
				got, err = repair.Export(dirs, account, region, w)
				return err
			}); err != nil {
				return err
			}
			w := out.summary
			fmt.Fprintf(w, "wrote %d queues and %d messages to %s\n", got.Queues, got.Messages, out)
			if len(got.Missing) > 0 {
				fmt.Fprintf(w, "shards %v are missing: add the data directories of other nodes\n", got.Missing)
			}
			if len(got.Stale) > 0 {
				fmt.Fprintf(w, "shards %v come from removed replicas and may be stale: add the data directories of other nodes\n", got.Stale)
			}
			if !got.Until.IsZero() {
				fmt.Fprintf(w, "changes after %s may be missing\n", got.Until.Format(time.RFC3339))
			}
			for _, d := range got.Corruption {
				fmt.Fprintln(w, d)
			}
			return nil
		},
	}
	cmd.Flags().StringVar(&account, "account", wire.DefaultAccount, "account `ID` that the server was started with, for data before format 4")
	cmd.Flags().StringVar(&region, "region", defaultRegion, "`region` that the server was started with, for data before format 4")
	return interruptible(cmd)
}
