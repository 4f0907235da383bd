package admincmd

import (
	"context"
	"errors"
	"fmt"
	"io"
	"math"
	"os"
	"path/filepath"
	"time"

	"github.com/spf13/cobra"

	"sqsd/cmd/internal/outfile"
	"sqsd/cmd/internal/system"
	"sqsd/cmd/sqsd/internal/cli/cmdkit"
	"sqsd/cmd/sqsd/internal/server/datadir"
)

// Help text for the commands that call newOutput and readInput.
const (
	outputHelp = `FILE may be - for standard output, a pipe or a device, but not a terminal. A regular file is written atomically.
Symlinks are followed.`
	replaceHelp = `An existing FILE must be empty, or an earlier backup of the same server or cluster. A backup that lacks shards replaces
no file, and one without messages replaces only its own kind.`
	inputHelp = "FILE may be - for standard input, or a pipe."
)

// output is the FILE argument of a command that writes one.
type output struct {
	outfile.File
	summary io.Writer // for the command's own messages: standard error if the data goes to standard output
}

// newOutput returns an output that replaces only an empty file, until the caller sets MayReplace.
func newOutput(cmd *cobra.Command, name string) output {
	out := output{outfile.File{Name: name, Stdout: cmd.OutOrStdout(), NoTerminal: true}, cmd.OutOrStdout()}
	out.MayReplace = func(io.Reader) error { return errors.New("it is not empty") }
	if out.IsStdout() {
		out.summary = cmd.ErrOrStderr()
	}
	return out
}

// inputName names the FILE argument of a command that reads one.
func inputName(name string) string {
	if name == "-" {
		return "standard input"
	}
	return name
}

// readInput calls read with the named file, or with standard input if the name is "-".
func readInput(cmd *cobra.Command, name string, read func(io.Reader) error) error {
	in := cmd.InOrStdin()
	if name != "-" {
		file, err := os.Open(name)
		if err != nil {
			return err
		}
		defer file.Close()
		in = file
	}

	if system.IsTerminal(in) {
		return fmt.Errorf("%s is a terminal: redirect it, or specify a file", inputName(name))
	}
	return read(in)
}

// rereadable passes its whole contents to read on every call.
type rereadable func(read func(io.Reader) error) error

// readRepeatedly calls use with the contents of in. A stream is spooled to a temporary file. Without a temporary directory, as in the
// container image, that file is in the local node's data directory.
func (s *session) readRepeatedly(ctx context.Context, in io.Reader, use func(rereadable) error) error {
	const pattern = "sqsd-import-*"
	file, start, err := position(in)
	if err != nil {
		if file, err = os.CreateTemp("", pattern); err != nil {
			if dir := s.admin.FindNode(ctx); dir != "" {
				file, err = os.CreateTemp(dir, pattern)
				in = &datadir.ReserveGuard{Reader: in, Dir: dir}
			}
		}
		if err != nil {
			return fmt.Errorf("cannot buffer the input; set TMPDIR to a writable directory, or run the command on a node: %w", err)
		}

		if os.Remove(file.Name()) != nil { // Windows cannot remove an open file
			defer os.Remove(file.Name())
		}
		defer file.Close()

		if _, err := io.Copy(file, in); err != nil {
			return fmt.Errorf("cannot buffer the input in %s (set TMPDIR to use another directory): %w", filepath.Dir(file.Name()), err)
		}
	}

	// Each pass has its own offset, because a rejected upload may still be reading.
	return use(func(read func(io.Reader) error) error {
		return read(io.NewSectionReader(file, start, math.MaxInt64-start))
	})
}

// position returns the current offset of in, or an error unless in is a regular file.
func position(in io.Reader) (*os.File, int64, error) {
	if file, ok := in.(*os.File); ok {
		if info, err := file.Stat(); err == nil && info.Mode().IsRegular() {
			offset, err := file.Seek(0, io.SeekCurrent)
			return file, offset, err
		}
	}
	return nil, 0, errors.ErrUnsupported
}

// interruptible makes a command exit on a signal even while it is blocked on a pipe, where opening, reading and writing ignore the
// context. A command that is not blocked gets cleanupTime to remove its temporary file and report its own error.
func interruptible(cmd *cobra.Command) *cobra.Command {
	const cleanupTime = time.Second
	run := cmd.RunE
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		done := make(chan error, 2)
		stop := context.AfterFunc(cmd.Context(), func() {
			time.AfterFunc(cleanupTime, func() { done <- cmdkit.ErrInterrupted })
		})
		defer stop()

		go func() { done <- run(cmd, args) }()
		return <-done
	}
	return cmd
}
