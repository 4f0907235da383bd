package admincmd

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"net/http"
	"syscall"

	"github.com/dustin/go-humanize"
	"github.com/dustin/go-humanize/english"
	"github.com/go-json-experiment/json"
	"github.com/spf13/cobra"

	"sqsd/cmd/sqsd/internal/backupfile"
	"sqsd/cmd/sqsd/internal/cli/adminclient"
	"sqsd/node/backup"
	"sqsd/node/backup/repository"
)

const keepHourlyHelp = "also keep the last restore point of this `number` of hours"

// incremental adds --incremental to the backup command.
func (s *session) incremental(cmd *cobra.Command) *cobra.Command {
	flags := cmd.Flags()
	enabled := flags.Bool("incremental", false, "treat FILE as a directory: add a restore point, and write only what is new")
	full := flags.Bool("full", false, "with --incremental: write everything again, for example after corruption")
	flags.Int("keep-hourly", 0, "with --incremental: "+keepHourlyHelp)
	cmd.MarkFlagsMutuallyExclusive("incremental", "partial")
	cmd.MarkFlagsMutuallyExclusive("incremental", "only-queues")

	backUp := cmd.RunE
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		if !*enabled && (*full || flags.Changed("keep-hourly")) {
			return errors.New("--full and --keep-hourly need --incremental")
		} else if !*enabled {
			return backUp(cmd, args)
		}
		return updateBackups(cmd, args[0], func(dir backupfile.Directory, keep repository.Retention) error {
			return s.addPoint(cmd, dir, keep, *full)
		})
	}
	return cmd
}

// updateBackups calls f with a locked directory, and the retention that the flags select.
func updateBackups(cmd *cobra.Command, path string, f func(backupfile.Directory, repository.Retention) error) error {
	var keep repository.Retention
	keep.Last, _ = cmd.Flags().GetInt("keep")
	keep.Hourly, _ = cmd.Flags().GetInt("keep-hourly")

	switch {
	case cmd.Flags().Changed("keep") && keep.Last < 1:
		return fmt.Errorf("invalid --keep %d: want 1 or more", keep.Last)
	case keep.Hourly < 0:
		return fmt.Errorf("invalid --keep-hourly %d: want 0 or more", keep.Hourly)
	}

	dir := backupfile.Directory(path)
	waiting := func() { fmt.Fprintln(cmd.ErrOrStderr(), "waiting for another command that writes to", path) }
	return dir.Update(cmd.Context(), waiting, func() error { return f(dir, keep) })
}

// addPoint writes a restore point and prunes the directory. With full, the point reuses no data of earlier ones.
func (s *session) addPoint(cmd *cobra.Command, dir backupfile.Directory, keep repository.Retention, full bool) error {
	// The packs of killed commands must not fill the disk. After an error, the pruning below either reports or deletes its cause.
	_, unclean := dir.Prune(repository.Retention{})

	shown := newProgress(cmd.ErrOrStderr(), "backed up")
	warn := func(err error) { fmt.Fprintf(cmd.ErrOrStderr(), "warning: %v; writing everything again\n", err) }
	p, err := repository.Add(dir, repository.Options{Full: full, Warn: warn}, func(base *backup.Base) (io.ReadCloser, error) {
		return s.fetchIncrement(cmd, base, shown)
	})
	shown.end()
	if errors.Is(err, syscall.ENOSPC) || errors.Is(err, syscall.EDQUOT) {
		_, failed := dir.Prune(keep) // expired points must not block every later backup
		return errors.Join(err, failed)
	} else if err != nil {
		return err
	}

	fmt.Fprintf(cmd.OutOrStdout(), "wrote %s to %s, adding %s\n", (&contents{topics: p.Topics}).describe(p.Summary), dir.Path(p.Name),
		humanize.IBytes(uint64(p.Added)))

	if l, err := repository.List(dir); err == nil && unclean == nil && !keep.IsDue(l) {
		keep = repository.Retention{}
	}
	switch done, err := dir.Prune(keep); {
	case errors.Is(err, backupfile.ErrBeingRead):
		fmt.Fprintln(cmd.OutOrStdout(), err)
	case err != nil:
		return fmt.Errorf("the backup is complete, but older ones cannot be pruned: %w", err)
	case done.Bytes > 0:
		printPruned(cmd.OutOrStdout(), done)
	}

	s.confirmBackup(cmd) // only now, so that the backup alert also reports a directory that cannot be pruned
	return nil
}

func (s *session) fetchIncrement(cmd *cobra.Command, base *backup.Base, shown io.Writer) (io.ReadCloser, error) {
	body, err := json.Marshal(base)
	if err != nil {
		return nil, err
	}

	resp, err := s.admin.Request(cmd.Context(), http.MethodPost, "/archive/increment?"+wholeBackup().Encode(), bytes.NewReader(body))
	if unknown, ok := errors.AsType[adminclient.UnknownOutcome](err); ok { // this request changes nothing
		return nil, unknown.Err
	} else if err != nil {
		return nil, err
	}

	return teeCloser(resp.Body, shown), nil
}

func printPruned(w io.Writer, done repository.Pruned) {
	fmt.Fprintf(w, "pruned %s, freeing %s\n", english.Plural(len(done.Points), "restore point", ""), humanize.IBytes(uint64(done.Bytes)))
}
