package cmdkit

import (
	"context"
	"io"
	"log/slog"
	"os"
	"os/signal"
	"syscall"

	"github.com/spf13/cobra"

	"sqsd/cmd/sqsd/internal/config/reload"
	"sqsd/cmd/sqsd/internal/logbuffer"
)

// RunService runs the server or a worker. Unlike other commands, they must neither wait for the reader of their output nor end with it, so
// all that they print goes through a buffer, including their final error. It returns an [ExitStatus].
func RunService(cmd *cobra.Command, newLogger func(io.Writer) *slog.Logger, run func(*logbuffer.Buffer) error) error {
	logs := logbuffer.New(cmd.ErrOrStderr(), newLogger)
	defer logs.Flush() // also in a panic
	if OwnsProcess(cmd) {
		signal.Ignore(syscall.SIGPIPE)
		slog.SetDefault(logs.Logger) // for libraries that use package log
	}

	return Report(cmd, logs, run(logs), ExitFailed)
}

// OwnsProcess reports whether a command may change process-wide state. It is false if a test has embedded the command.
func OwnsProcess(cmd *cobra.Command) bool { return cmd.ErrOrStderr() == os.Stderr }

// ReloadOnHangup makes SIGHUP reload the files that are watched with the returned context. The handler stays until the process exits, so
// that a signal during a shutdown does not kill it. scope tells the log which files those are.
func ReloadOnHangup(ctx context.Context, logger *slog.Logger, scope string) context.Context {
	ctx, watched := reload.WithGroup(ctx)

	hangups := make(chan os.Signal, 1)
	signal.Notify(hangups, syscall.SIGHUP)
	go func() {
		for range hangups {
			logger.Info("SIGHUP: reloading " + scope)
			watched.Reload()
		}
	}()
	return ctx
}
