package admincmd

import (
	"context"
	"fmt"
	"io"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"time"

	"github.com/dustin/go-humanize"
	"github.com/dustin/go-humanize/english"
	"github.com/spf13/cobra"

	"sqsd/cmd/sqsd/internal/backupfile"
	"sqsd/cmd/sqsd/internal/cli/cmdkit"
	"sqsd/node/backup/repository"
)

// backups is the command "sqsd backups".
func (s *session) backups() *cobra.Command {
	list := &cobra.Command{
		Use: "list DIR", Short: "List the full backups and the restore points, oldest first", Args: cobra.ExactArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			return s.listPoints(cmd, backupfile.Directory(args[0]), false)
		},
	}

	verify := &cobra.Command{
		Use: "verify DIR", Short: "Read all data of all restore points, and verify its checksums", Args: cobra.ExactArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			return s.listPoints(cmd, backupfile.Directory(args[0]), true)
		},
	}

	prune := &cobra.Command{
		Use: "prune DIR", Short: "Delete old restore points, and data that no restore point needs", Args: cobra.ExactArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			return updateBackups(cmd, args[0], func(dir backupfile.Directory, keep repository.Retention) error {
				done, err := dir.Prune(keep)
				if err != nil {
					return err
				}
				return s.output.Print(cmd, done, func(w io.Writer) { printPruned(w, done) })
			})
		},
	}
	prune.Flags().Int("keep", 0, "keep this `number` of the newest restore points; without either flag, all are kept")
	prune.Flags().Int("keep-hourly", 0, keepHourlyHelp)
	for _, cmd := range []*cobra.Command{list, verify, prune} {
		s.output.AddFlag(cmd.Flags())
	}

	extract := &cobra.Command{
		Use: "extract POINT FILE", Short: "Write a restore point as a single backup file", Args: cobra.ExactArgs(2),
		Long: "Writes a restore point as a single backup file, compressed with gzip if FILE ends in .gz.\n\n" + outputHelp + "\n\n" + replaceHelp,
		RunE: func(cmd *cobra.Command, args []string) error {
			return readPoint(cmd, args[0], func(in io.Reader) error {
				_, _, err := saveBackup(newOutput(cmd, args[1]), false, func() (io.ReadCloser, error) { return io.NopCloser(in), nil })
				return err
			})
		},
	}

	return cmdkit.Group(&cobra.Command{
		Use: "backups", Short: "List, verify and prune incremental backups",
		Long: `Manages a directory that sqsd backup --incremental writes. These commands need no server. To restore, pass the file of
a restore point to sqsd import.`,
	}, list, interruptible(verify), prune, interruptible(extract))
}

// pointRow describes a restore point or a full backup.
type pointRow struct {
	File     string    `json:"file"`
	Full     bool      `json:"full,omitzero"` // only its size is known, because counting would read the whole file
	Made     time.Time `json:"made,omitzero"`
	Queues   int       `json:"queues"`
	Messages int       `json:"messages"`
	Added    int64     `json:"addedBytes"`
	Problem  string    `json:"problem,omitempty"`
}

// listPoints prints a directory's restore points, and fails if one cannot be restored. With verify it checks the checksums of all their
// data. Otherwise it trusts the packs that have the right size, and also lists the directory's full backups.
func (s *session) listPoints(cmd *cobra.Command, dir backupfile.Directory, verify bool) error {
	var rows []pointRow
	broken := 0
	verifier := repository.Verifier{Storage: dir}
	if err := dir.View(cmd.Context(), func() error {
		l, err := repository.List(dir)
		if sizes := l.FullBackups(); !verify { // the image has no other way to list a directory
			for _, name := range slices.Sorted(maps.Keys(sizes)) {
				rows = append(rows, pointRow{File: dir.Path(name), Full: true, Added: sizes[name]})
			}
		}

		for _, name := range slices.Concat(l.Pinned, l.Points) {
			row := pointRow{File: dir.Path(name)}
			p, err := l.Point(name)
			if err == nil {
				row.Made = p.Header.Made
				row.Queues = p.Summary.Queues
				row.Messages = p.Summary.Messages
				row.Added = p.Added
				if verify {
					err = verifier.Verify(p)
				} else {
					err = verifier.VerifyPresent(p, l)
				}
			}

			if err != nil {
				row.Problem = err.Error()
				broken++
			}
			rows = append(rows, row)
		}
		return err
	}); err != nil {
		return err
	}

	if len(rows) == 0 {
		return fmt.Errorf("%s has no restore points: sqsd backup --incremental adds one", dir)
	}

	err := s.output.Print(cmd, rows, func(w io.Writer) {
		fmt.Fprintln(w, "RESTORE POINT\tQUEUES\tMESSAGES\tADDED")
		for _, r := range rows {
			counts := fmt.Sprintf("%d\t%d", r.Queues, r.Messages)
			if r.Full {
				counts = "-\t-"
			}
			fmt.Fprintf(w, "%s\t%s\t%s", r.File, counts, humanize.IBytes(uint64(r.Added)))
			if r.Problem != "" {
				fmt.Fprintf(w, "\t%s", r.Problem)
			}
			fmt.Fprintln(w)
		}

		if verify && broken == 0 {
			fmt.Fprintln(w, "intact:", english.Plural(len(rows), "restore point", ""))
		}
	})

	if err == nil && broken > 0 {
		err = fmt.Errorf("%s cannot be restored: if this directory is a copy, copy it again; otherwise, "+
			"if the newest is one of them, run sqsd backup --incremental --full", english.Plural(broken, "restore point", ""))
	}
	return err
}

// hasPoints reports whether a path is a directory of incremental backups.
func hasPoints(path string) bool {
	if info, err := os.Stat(path); err != nil || !info.IsDir() || path == "-" {
		return false
	}
	l, _ := repository.List(backupfile.Directory(path))
	return len(l.Points)+len(l.Pinned) > 0
}

// isPoint reports whether a path is the file of a restore point. It does not open a pipe, which can be read only once.
func isPoint(path string) bool {
	if info, err := os.Stat(path); err != nil || !info.Mode().IsRegular() || path == "-" {
		return false
	}
	is, _ := repository.IsPoint(backupfile.Directory(""), path)
	return is
}

// readPoint calls read with the backup file that a restore point stands for.
func readPoint(cmd *cobra.Command, name string, read func(io.Reader) error) error {
	return openPoint(cmd, name, func(file rereadable) error { return file(read) })
}

// openPoint is like readPoint for several passes, between which the point cannot be pruned.
func openPoint(cmd *cobra.Command, name string, use func(rereadable) error) error {
	path, err := filepath.EvalSymlinks(name)
	switch {
	case err != nil:
		return err
	case hasPoints(name): // the newest may be from after the loss, and a retry must not import a different one
		return fmt.Errorf("%s is a directory: specify one of the restore points that sqsd backups list prints", name)
	case !isPoint(path):
		return fmt.Errorf("%s is not a restore point: sqsd backups list DIR prints them", name)
	}

	dir := backupfile.Directory(filepath.Dir(path))
	return dir.View(cmd.Context(), func() error {
		file, err := os.ReadFile(path)
		if err != nil {
			return err
		}
		p, err := repository.ParsePoint(file)
		if err != nil {
			return fmt.Errorf("%s: %w", name, err)
		}

		return use(func(read func(io.Reader) error) error {
			r, w := io.Pipe()
			defer r.Close()
			go func() { w.CloseWithError(p.Extract(dir, w)) }()
			return read(interruptibleReader{cmd.Context(), r})
		})
	})
}

// interruptibleReader fails after a signal, so that the command removes its temporary file before [interruptible] ends the process.
type interruptibleReader struct {
	ctx context.Context
	in  io.Reader
}

func (r interruptibleReader) Read(p []byte) (int, error) {
	if r.ctx.Err() != nil {
		return 0, cmdkit.ErrInterrupted
	}
	return r.in.Read(p)
}
