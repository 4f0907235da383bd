package admincmd

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"maps"
	"net/http"
	"net/url"
	"os"
	"slices"
	"strconv"
	"time"

	"github.com/dustin/go-humanize/english"
	"github.com/spf13/cobra"

	"sqsd/cmd/sqsd/internal/backupfile"
	"sqsd/cmd/sqsd/internal/cli/cmdkit"
	"sqsd/cmd/sqsd/internal/copies"
	"sqsd/cmd/sqsd/internal/server/datadir/repair"
	"sqsd/cmd/sqsd/internal/server/encrypt"
	"sqsd/node/backup"
	"sqsd/node/queue"
	"sqsd/wire"
)

// backup is the command "sqsd backup".
func (s *session) backup(backups *cobra.Command) *cobra.Command {
	var queuesOnly, partial bool
	cmd := &cobra.Command{
		Use: "backup FILE", Short: "Back up all queues and messages of a running cluster",
		Long: `Writes a consistent, point-in-time backup of all queues and messages, from any node, while the cluster keeps serving
requests. The format is JSON Lines, one line per queue and per message, compressed with gzip if FILE ends in .gz.

` + outputHelp + `

` + replaceHelp + `

The exit code is 0 only if the backup is complete. With --partial, the command leaves out shards without a leader,
names them and their queues, and then exits with 1.

For periodic backups use --incremental, which writes only what a directory does not have yet. See sqsd backups.`,
		Example: `  sqsd backup sqsd.jsonl.gz
  sqsd backup - | zstd > sqsd.jsonl.zst
  sqsd backup --incremental --keep 60 --keep-hourly 48 /mnt/backups`,
		Args: cobra.MatchAll(notCommandOf(backups), cobra.ExactArgs(1)),
		RunE: func(cmd *cobra.Command, args []string) error {
			query := wholeBackup()
			query.Set("partial", strconv.FormatBool(partial))
			if queuesOnly {
				query.Set("only", "queues")
			}

			out := newOutput(cmd, args[0])
			shown := newProgress(cmd.ErrOrStderr(), "backed up")
			got, found, err := saveBackup(out, true, func() (io.ReadCloser, error) {
				resp, err := s.admin.Request(cmd.Context(), http.MethodGet, "/archive?"+query.Encode(), nil)
				if err != nil {
					return nil, err
				}
				return teeCloser(resp.Body, shown), nil
			})
			shown.end()
			if err != nil {
				return err
			}

			fmt.Fprintf(out.summary, "wrote %s to %s\n", found.describe(got), out)
			found.print(out.summary)
			if found.isPartial() {
				return fmt.Errorf("%s is a partial backup", out)
			}

			if !queuesOnly {
				s.confirmBackup(cmd)
			}
			return nil
		},
	}

	cmd.Flags().BoolVar(&queuesOnly, "only-queues", false, "back up queue definitions only, without messages")
	cmd.Flags().BoolVar(&partial, "partial", false, "write the available shards even if others are unavailable")
	s.admin.AddFlags(cmd.Flags())
	return interruptible(s.incremental(rotating(cmd)))
}

// wholeBackup returns the parameters without which a node of release 0.8.0 leaves records out of a backup.
func wholeBackup() url.Values { return url.Values{"sends": {"true"}, "extended": {"true"}} }

// notCommandOf rejects a destination that is the name of a command in a group, because the user has probably mistyped the group's name.
func notCommandOf(group *cobra.Command) cobra.PositionalArgs {
	return func(_ *cobra.Command, args []string) error {
		for _, sub := range group.Commands() {
			if len(args) > 0 && args[0] == sub.Name() {
				return fmt.Errorf("ambiguous destination %q: run %s, or write ./%[1]s to back up to that path", args[0], sub.CommandPath())
			}
		}
		return nil
	}
}

// confirmBackup tells the node that a complete backup is stored, which only the client knows. A failure does not affect the backup, and
// the alert on the age of backups reports it.
func (s *session) confirmBackup(cmd *cobra.Command) {
	if resp, err := s.admin.Request(cmd.Context(), http.MethodPost, "/archive/stored", nil); err == nil {
		resp.Body.Close()
	}
}

// contents holds the details that a backup's summary omits.
type contents struct {
	omissions
	topics int
}

func (c *contents) visitor() backup.Visitor {
	v := c.omissions.visitor()
	v.Topic = func(*queue.BackupTopic) error { c.topics++; return nil }
	return v
}

func (c *contents) describe(s backup.Summary) string {
	text := english.Plural(s.Queues, "queue", "") + " and " + english.Plural(s.Messages, "message", "")
	if c.topics > 0 {
		text = english.Plural(c.topics, "topic", "") + ", " + text
	}
	return text
}

// omissions are what a backup lacks.
type omissions struct {
	QueuesOnly bool                  `json:"queuesOnly,omitzero"`
	Shards     []backup.MissingShard `json:"missing,omitempty"`
	Unreadable []backup.Lost         `json:"unreadable,omitempty"`
}

// visitor returns a visitor that collects the omissions.
func (o *omissions) visitor() backup.Visitor {
	return backup.Visitor{
		Header:  func(h backup.Header) error { o.QueuesOnly = h.QueuesOnly; return nil },
		Missing: func(m backup.MissingShard) { o.Shards = append(o.Shards, m) },
		Lost:    func(l backup.Lost) { o.Unreadable = append(o.Unreadable, l) },
	}
}

// isPartial reports whether the backup lacks something that its writer was asked to save.
func (o *omissions) isPartial() bool { return len(o.Shards)+len(o.Unreadable) > 0 }

func (o *omissions) print(w io.Writer) {
	if o.QueuesOnly {
		fmt.Fprintln(w, "the backup has only queue definitions, and omits all messages")
	}
	for _, m := range o.Shards {
		what := "its queues are unknown"
		if len(m.Queues) > 0 {
			what = "queues " + someNames(m.Queues)
		} else if m.Queues != nil {
			what = "it had no queues"
		}

		if len(m.Topics) > 0 {
			what += "; topics " + someNames(m.Topics)
		}
		fmt.Fprintf(w, "the backup is partial: shard %d is missing (%s)\n", m.Shard, what)
	}

	for _, l := range o.Unreadable {
		fmt.Fprintf(w, "the backup is partial: %q was corrupt, and lacks at least %s\n", l.Queue, english.Plural(l.Messages, "message", ""))
	}
}

func someNames(names []string) string {
	const limit = 10
	if len(names) > limit {
		return fmt.Sprintf("%q and %d more", names[:limit], len(names)-limit)
	}
	return fmt.Sprintf("%q", names)
}

// check is the command "sqsd check".
func (s *session) check() *cobra.Command {
	cmd := &cobra.Command{
		Use: "check DIR|FILE", Short: "Verify a backup, or the data directory of a stopped server",
		Long: `Reads the whole data directory of a stopped server without modifying it, and reports any corruption, the affected
queues and what to do next. For a backup or an export, verifies the checksum and names what the file lacks and the
encryption keys that it needs. The exit code is 1 if anything is corrupt, or if --encryption-keys cannot decrypt a message.

` + inputHelp,
		Args: cobra.ExactArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			checkBackup := func(in io.Reader) error { return s.checkBackup(cmd, in) }
			switch info, err := os.Stat(args[0]); {
			case isPoint(args[0]):
				return readPoint(cmd, args[0], checkBackup)
			case args[0] == "-", err == nil && !info.IsDir():
				return readInput(cmd, args[0], checkBackup)
			case cmd.Flags().Changed(keysFlag):
				return cmp.Or(err, fmt.Errorf("--%s needs a backup file or a restore point, but %s is a directory", keysFlag, args[0]))
			case hasPoints(args[0]):
				return s.listPoints(cmd, backupfile.Directory(args[0]), true)
			}

			found, err := repair.Check(args[0])
			if err != nil {
				return err
			}

			err = s.output.Print(cmd, found, func(w io.Writer) {
				log, state := found.Verdicts()
				fmt.Fprintf(w, "log\t%s\nstate\t%s\n", log, state)
				if found.Metadata != "" {
					fmt.Fprintf(w, "metadata\t%s\n", found.Metadata)
				}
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

	s.output.AddFlag(cmd.Flags())
	cmd.Flags().String(keysFlag, "", "key `file` that must decrypt every message of the backup; if empty, no message may be encrypted")
	cmdkit.AllowEmpty(cmd.Flags(), keysFlag)
	return interruptible(cmd)
}

const keysFlag = "encryption-keys"

func (s *session) checkBackup(cmd *cobra.Command, in io.Reader) error {
	ctx, cancel := context.WithCancel(cmd.Context())
	defer cancel()
	keyFile := cmd.Flags().Lookup(keysFlag)
	given, err := encrypt.Open(ctx, keyFile.Value.String(), nil, slog.New(slog.DiscardHandler))
	if err != nil {
		return err
	}

	var found contents
	failedKeys := map[string]bool{}
	keys := map[string]int{}
	v := found.visitor()
	v.Message = func(m *queue.BackupMessage) error {
		if m.Sealed == nil {
			return nil
		}
		id := wire.EncryptionKeyID(string(m.Sealed))
		keys[id]++
		if keyFile.Changed && given.Verify(string(m.Sealed)) != nil {
			failedKeys[id] = true
		}
		return nil
	}

	got, err := backupfile.Read(in, v)
	if err != nil {
		return err
	}

	verdict := "intact"
	if found.isPartial() {
		verdict = "partial, with a valid checksum"
	}
	result := struct {
		backup.Summary `json:",inline"`
		Omissions      omissions      `json:"omits,omitzero"`
		Keys           map[string]int `json:"encryptionKeys,omitempty"` // the number of messages, by key ID
	}{got, found.omissions, keys}
	err = s.output.Print(cmd, result, func(w io.Writer) {
		fmt.Fprintf(w, "%s: %s\n", verdict, found.describe(got))
		for _, id := range slices.Sorted(maps.Keys(keys)) {
			fmt.Fprintf(w, "needs encryption key %s for %s\n", id, english.Plural(keys[id], "message", ""))
		}
		found.print(w)
	})

	if err == nil && len(failedKeys) > 0 {
		err = fmt.Errorf("--%s %q cannot decrypt the messages of the keys %v: copy the key file from the cluster that wrote the backup",
			keysFlag, keyFile.Value, slices.Sorted(maps.Keys(failedKeys)))
	}
	return err
}

// export is the command "sqsd export".
func export() *cobra.Command {
	var account, region string
	cmd := &cobra.Command{
		Use: "export DIR... FILE", Short: "Export queues and messages from the data directories of stopped servers",
		Long: `Writes all readable queues and messages in the data directory of a stopped server to a file for sqsd import, and
reports what is missing. The directory is not modified. A cluster node may not hold every shard: in that case, specify
the directories of several nodes. Their copies complete each other, including those in set-aside. If shards are missing,
stale or corrupt, the command writes the rest and exits with 1.

` + outputHelp + " An existing FILE must be empty.",
		Args: cobra.MinimumNArgs(2),
		RunE: func(cmd *cobra.Command, args []string) error {
			dirs := args[:len(args)-1]
			out := newOutput(cmd, args[len(args)-1])
			var got *repair.ExportResult
			if err := writeBackup(out, func(w io.Writer) (err error) {
				got, err = repair.Export(dirs, account, region, w)
				return err
			}); err != nil {
				return err
			}

			w := out.summary
			fmt.Fprintf(w, "wrote %s and %s to %s\n", english.Plural(got.Queues, "queue", ""), english.Plural(got.Messages, "message", ""), out)
			if len(got.Missing) > 0 {
				fmt.Fprintf(w, "shards %v are missing: add the data directories of other nodes, if there are any\n", got.Missing)
			}
			if len(got.Stale) > 0 {
				fmt.Fprintf(w, "shards %v come from removed replicas and may be stale: add the data directories of other nodes\n", got.Stale)
			}
			for _, dir := range slices.Sorted(maps.Keys(got.Salvaged)) {
				fmt.Fprintf(w, "salvaged %s from damaged, forked or old data in %s: some may be duplicates or have been deleted\n",
					english.Plural(got.Salvaged[dir], "message", ""), dir)
			}
			for _, file := range got.Backups {
				fmt.Fprintf(w, "%s may have other messages: import it separately\n", file)
			}
			for _, change := range got.ChangedFilters {
				fmt.Fprintf(w, "%s (%s): after the import, run sqsd doctor\n", copies.ChangedFilter, change)
			}
			if !got.Until.IsZero() {
				fmt.Fprintf(w, "changes after %s may be missing\n", got.Until.Format(time.RFC3339))
			}
			for _, d := range got.Corruption {
				fmt.Fprintln(w, d)
			}
			if len(got.Corruption) > 0 && len(got.Salvaged) > 0 {
				fmt.Fprintln(w, "these losses are counted before the salvage, which may have recovered some of the messages")
			}

			if got.IsPartial() {
				return fmt.Errorf("%s is a partial export", out)
			}
			return nil
		},
	}

	cmd.Flags().StringVar(&account, "account", wire.DefaultAccount, "account `ID` that the server ran with, for data up to release 0.2.0")
	cmd.Flags().StringVar(&region, "region", cmdkit.DefaultRegion, "`region` that the server ran with, for data up to release 0.2.0")
	return interruptible(cmd)
}
