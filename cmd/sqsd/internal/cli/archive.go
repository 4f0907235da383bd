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
	"strings"
	"time"

	"github.com/klauspost/compress/gzip"
	"github.com/spf13/cobra"

	"sqsd/cmd/sqsd/internal/admin/doctor"
	"sqsd/cmd/sqsd/internal/backup"
	"sqsd/cmd/sqsd/internal/datadir"
	"sqsd/cmd/sqsd/internal/datadir/repair"
	"sqsd/node/queue"
	"sqsd/wire"
)

// backup is the command "sqsd backup".
func (s *session) backup() *cobra.Command {
	queuesOnly := false
	cmd := &cobra.Command{
		Use: "backup FILE", Short: "Save all queues and messages to a file, while they are served",
		Long: `Saves all queues and messages as they are at one moment, from any node. Nothing stands still meanwhile. The file is text, a line
of JSON for each queue and each message, packed if its name ends in .gz. It appears when it is complete.`,
		Args: cobra.ExactArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			path := "/archive"
			if queuesOnly {
				path += "?only=queues"
			}
			resp, err := s.operate(cmd, http.MethodGet, path, nil)
			if err != nil {
				return err
			}
			defer resp.Body.Close()
			var got backup.Summary
			shown := newProgress(cmd.ErrOrStderr())
			err = saveArchive(args[0], func(w io.Writer) (err error) {
				got, err = backup.Read(io.TeeReader(resp.Body, io.MultiWriter(w, shown)), backup.Visitor{})
				return err
			})
			shown.end()
			if err != nil {
				return err
			}
			fmt.Fprintf(cmd.OutOrStdout(), "%s has %d queues and %d messages\n", args[0], got.Queues, got.Messages)
			return nil
		},
	}
	cmd.Flags().BoolVar(&queuesOnly, "only-queues", false, "leave the messages out")
	s.operatorFlags(cmd.Flags())
	return cmd
}

// saveArchive makes a file of what write writes, and packs it if its name says so. The file appears when it is complete.
func saveArchive(name string, write func(io.Writer) error) error {
	return datadir.WriteFile(name, 0o600, func(w io.Writer) error {
		if !strings.HasSuffix(name, ".gz") {
			return write(w)
		}
		packed, _ := gzip.NewWriterLevel(w, gzip.BestSpeed) // the level is right
		return errors.Join(write(packed), packed.Close())
	})
}

// progress shows at a terminal how much was written to it.
type progress struct {
	out   io.Writer // nil if nobody looks
	bytes uint64
	shown time.Time
}

func newProgress(out io.Writer) *progress {
	p := &progress{shown: time.Now()}
	if f, ok := out.(*os.File); ok {
		if info, err := f.Stat(); err == nil && info.Mode()&os.ModeCharDevice != 0 {
			p.out = out
		}
	}
	return p
}

func (p *progress) Write(b []byte) (int, error) {
	p.bytes += uint64(len(b))
	if p.out != nil && time.Since(p.shown) > 200*time.Millisecond {
		p.shown = time.Now()
		fmt.Fprintf(p.out, "\r%s", doctor.Size(p.bytes))
	}
	return len(b), nil
}

// end clears the line.
func (p *progress) end() {
	if p.out != nil {
		fmt.Fprint(p.out, "\r\x1b[K")
	}
}

// importFile is the command "sqsd import".
func (s *session) importFile() *cobra.Command {
	var choice backup.Choice
	cmd := &cobra.Command{
		Use: "import FILE", Short: "Bring the queues and messages of a backup or an export into a cluster",
		Long: `Checks the file, and then brings its queues and messages into the cluster, whatever the number of its nodes. Messages keep their
ids, and can be received at once unless they are delayed; old receipt handles are void. Queues that exist get the attributes and tags
of the file.

The command may be repeated after any failure: it skips the messages that came with an earlier import of this file and the same choice
of queues. It does not look for those that the cluster has from elsewhere: if the queues of a backup still have their messages, these are
there twice then.`,
		Example: "  sqsd import sqsd.jsonl.gz\n  sqsd import --queue jobs --queue jobs-failed sqsd.jsonl.gz",
		Args:    cobra.ExactArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			if choice.Again == anew {
				choice.Again = rand.Text()[:8]
			}
			return s.restore(cmd, args[0], choice)
		},
	}
	flags := cmd.Flags()
	flags.StringArrayVar(&choice.Queues, "queue", nil, "only the queue of this `name`, with its messages; may be repeated")
	flags.StringVar(&choice.Again, "again", "", "bring in once more what was imported before; `WORD` goes on with such an import that failed")
	flags.Lookup("again").NoOptDefVal = anew
	s.operatorFlags(flags)
	return cmd
}

// anew stands for a word that no import has had.
const anew = "new"

// restore has a node take in a file, or what is chosen of it.
func (s *session) restore(cmd *cobra.Command, name string, choice backup.Choice) error {
	f, err := os.Open(name)
	if err != nil {
		return err
	}
	defer f.Close()
	missing := slices.Clone(choice.Queues)
	if _, err := backup.Read(f, backup.Visitor{Queue: func(q *queue.ArchivedQueue) error {
		missing = slices.DeleteFunc(missing, func(name string) bool { return name == q.Name })
		return nil
	}}); err != nil {
		return fmt.Errorf("%s: %w; nothing was imported", name, err)
	}
	if len(missing) > 0 {
		return fmt.Errorf("%s has no queue %s; nothing was imported", name, strings.Join(missing, ", "))
	}
	if _, err := f.Seek(0, io.SeekStart); err != nil {
		return err
	}
	shown, query := newProgress(cmd.ErrOrStderr()), url.Values{"queue": choice.Queues, "again": {choice.Again}}
	var got backup.Restored
	resp, err := s.change(cmd, "/archive?"+query.Encode(), io.TeeReader(f, shown), "a repeated import skips what has come")
	err = read(resp, err, &got)
	shown.end()
	if err != nil && choice.Again != "" {
		return fmt.Errorf("%w; --again=%s goes on with this import", err, choice.Again)
	}
	if err != nil {
		return err
	}
	w := cmd.OutOrStdout()
	fmt.Fprintf(w, "%d queues and %d new messages came from %s\n", got.Queues, got.Messages, name)
	if got.Skipped > 0 {
		fmt.Fprintf(w, "%d messages were skipped: they came with an earlier import of this file; --again brings them in once more\n", got.Skipped)
	}
	for _, policy := range got.Unlinked {
		fmt.Fprintf(w, "a policy was left out: %s\n", policy)
	}
	if got.Homeless > 0 {
		return fmt.Errorf("%d messages were left out: their queues have been deleted meanwhile", got.Homeless)
	}
	return nil
}

// check is the command "sqsd check".
func (s *session) check() *cobra.Command {
	cmd := &cobra.Command{
		Use: "check DIR|FILE", Short: "Verify the data directory of a server that is stopped, or a backup",
		Long: `Reads all data of a server that is stopped, and changes nothing. Says what is damaged, in which queues, and what to do next.
Of a backup or an export it says whether that is complete and as it was written. The exit code is 1 if something is damaged.`,
		Args: cobra.ExactArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			if info, err := os.Stat(args[0]); err == nil && info.Mode().IsRegular() {
				return s.checkArchive(cmd, args[0])
			}
			found, err := repair.Check(args[0])
			if err != nil {
				return err
			}
			err = s.print(cmd, found, func(w io.Writer) {
				fmt.Fprintf(w, "log\t%s\nstate\t%s\n", cmp.Or(found.Log, "whole"), cmp.Or(found.State, "whole"))
				for _, d := range found.Queues {
					fmt.Fprintf(w, "queue %s\t%s\n", d.Queue, d)
				}
				fmt.Fprintf(w, "next\t%s\n", found.Next)
			})
			if err == nil && !found.IsWhole() {
				err = errors.New("the data is damaged")
			}
			return err
		},
	}
	s.outputFlag(cmd.Flags())
	return cmd
}

func (s *session) checkArchive(cmd *cobra.Command, name string) error {
	f, err := os.Open(name)
	if err != nil {
		return err
	}
	defer f.Close()
	got, err := backup.Read(f, backup.Visitor{})
	if err != nil {
		return err
	}
	return s.print(cmd, got, func(w io.Writer) { fmt.Fprintf(w, "whole, with %d queues and %d messages\n", got.Queues, got.Messages) })
}

// export is the command "sqsd export".
func export() *cobra.Command {
	var account, region string
	cmd := &cobra.Command{
		Use: "export DIR... FILE", Short: "Save what can be read of servers that are stopped to a file for sqsd import",
		Long: `Saves all queues and messages that the data directory of a stopped server has, as far as they can be read, and changes nothing
there. A node of a cluster may not have all shards: name the directories of several nodes then. Says what is missing.`,
		Args: cobra.MinimumNArgs(2),
		RunE: func(cmd *cobra.Command, args []string) error {
			dirs, file := args[:len(args)-1], args[len(args)-1]
			var got *repair.Exported
			if err := saveArchive(file, func(w io.Writer) (err error) {
				got, err = repair.Export(dirs, account, region, w)
				return err
			}); err != nil {
				return err
			}
			w := cmd.OutOrStdout()
			fmt.Fprintf(w, "%s has %d queues and %d messages\n", file, got.Queues, got.Messages)
			if len(got.Missing) > 0 {
				fmt.Fprintf(w, "shards %v are missing: name the directories of other nodes, too\n", got.Missing)
			}
			if !got.Until.IsZero() {
				fmt.Fprintf(w, "what happened after %s may be missing\n", got.Until.Format(time.RFC3339))
			}
			for _, d := range got.Damage {
				fmt.Fprintln(w, d)
			}
			return nil
		},
	}
	cmd.Flags().StringVar(&account, "account", wire.DefaultAccount, "account `id` that the server was started with")
	cmd.Flags().StringVar(&region, "region", defaultRegion, "`region` that the server was started with")
	return cmd
}
