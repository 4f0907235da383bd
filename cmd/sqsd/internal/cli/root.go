package cli

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"os"
	"os/signal"
	"strings"
	"syscall"
	"time"

	"github.com/spf13/cobra"

	"sqsd/cmd/sqsd/internal/cli/admincmd"
	"sqsd/cmd/sqsd/internal/cli/cmdkit"
	"sqsd/cmd/sqsd/internal/cli/queuecmd"
	"sqsd/cmd/sqsd/internal/config"
	"sqsd/cmd/sqsd/internal/logbuffer"
	"sqsd/cmd/sqsd/internal/server"
	"sqsd/cmd/sqsd/internal/server/systemd"
)

// Exit codes.
const (
	exitFailed = cmdkit.ExitFailed // the server stopped on an error, or a command failed
	exitUsage  = 2                 // the server did not start: settings, data directory or port
	exitAgain  = 3                 // systemd must restart the server

	again = -1 // internal: Main must restart the process
)

// Main runs the process and exits.
func Main() {
	server.LimitMemory()
	code := Run(untilSignal(), os.Args[1:], os.Stdout, os.Stderr)
	if code == again {
		code = restart(os.Stderr)
	}
	os.Exit(code)
}

// restart re-executes the binary. It returns an exit code if that fails, or if systemd must perform the restart.
func restart(stderr io.Writer) int {
	if !systemd.PrepareExec() {
		return exitAgain
	}

	signal.Ignore(syscall.SIGHUP) // the new program inherits this until it installs its handler
	program, err := os.Executable()
	if err == nil {
		err = syscall.Exec(program, os.Args, os.Environ())
	}

	logs := logbuffer.New(stderr, textLogger)
	defer logs.Flush()
	fmt.Fprintf(logs, "sqsd: cannot restart automatically, start the server again: %v\n", err)
	return exitFailed
}

// signalEcho is how long further signals count as copies of the first. A signal to a process group, such as Ctrl+C, arrives twice if the
// parent also forwards it, as npm and the npm package's wrapper do: a parent cannot tell whether its child has received the signal too.
const signalEcho = 500 * time.Millisecond

// untilSignal returns a context that the first signal cancels, for a graceful shutdown. It then restores the default signal handling, so a
// later signal kills the process.
func untilSignal() context.Context {
	signalled, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	ctx, cancel := context.WithCancel(context.Background())
	context.AfterFunc(signalled, func() {
		time.AfterFunc(signalEcho, stop)
		cancel()
	})
	return ctx
}

// Run executes a command, or runs the server until ctx ends or the server fails. It returns the exit code.
func Run(ctx context.Context, args []string, stdout, stderr io.Writer) int {
	root := Root()
	root.SetArgs(config.LongFlags(root.Flags(), args))
	root.SetOut(stdout)
	root.SetErr(stderr)

	checkHelpArguments(root)
	var unknown error // cobra shows the help before it checks the arguments, and a help function cannot fail
	showHelp := root.HelpFunc()
	root.SetHelpFunc(func(cmd *cobra.Command, args []string) {
		unknown = checkHelpTopic(cmd)
		if unknown == nil {
			showHelp(cmd, args)
		}
	})

	command, err := root.ExecuteContextC(ctx)
	return int(reportOutcome(command, stderr, cmp.Or(err, unknown)))
}

// reportOutcome prints a command's error, if it has one, and returns its exit code.
func reportOutcome(command *cobra.Command, stderr io.Writer, err error) cmdkit.ExitStatus {
	switch {
	case errors.Is(err, server.ErrRestart):
		return again
	case !command.HasParent() && !errors.Is(err, errStopped):
		return cmdkit.Report(command, stderr, err, exitUsage)
	}
	return cmdkit.Report(command, stderr, err, exitFailed)
}

// Root returns the command tree. The root command runs the server.
func Root() *cobra.Command {
	s := config.New()
	root := &cobra.Command{
		Use:   "sqsd",
		Short: "Serve the Amazon SQS API",
		Long: `sqsd serves the Amazon SQS API as a single-node server or as a node of a cluster. Its commands manage queues, users
and clusters.

Each server flag can also be set by an environment variable (SQSD_DATA_DIR for --data-dir) or in the --config file.
Flags override environment variables, which override the file.`,
		Example: `  sqsd
        run a single-node server on 127.0.0.1:9324, with its data in ./sqsd-data
  sqsd --id 1 --peers 1=a:7001,2=b:7001,3=c:7001 --peer-certs certs/a --listen a:9324 --access enforce
        run the first node of a new three-node cluster
  sqsd --join a:7001 --peer-address d:7001 --peer-certs certs/d --listen d:9324 --access enforce
        add a node to that cluster
  sqsd --test
        run an in-memory server for tests`,
		Version:       versionLine(),
		SilenceErrors: true,
		SilenceUsage:  true,
		RunE:          func(cmd *cobra.Command, _ []string) error { return serve(cmd, s) },
	}

	root.SetFlagErrorFunc(explainFlag)
	root.SetVersionTemplate("{{.Version}}\n")
	root.Flags().SetInterspersed(false)
	root.Flags().AddFlagSet(s.Flags)

	root.AddCommand(queuecmd.Commands(server.DefaultAdminListen)...)
	root.AddCommand(admincmd.Commands(server.DefaultAdminListen)...)

	explainArguments(root)
	cmdkit.StrictFlags(root)
	root.SetUsageTemplate(usageTemplate(root.UsageTemplate(), s))
	return root
}

// usageTemplate adapts cobra's template: flag descriptions wrap, and the root command lists the server's flags in groups.
func usageTemplate(template string, s *config.Settings) string {
	const localFlags = "{{.LocalFlags.FlagUsages | trimTrailingWhitespaces}}"
	rootFlags := "  -h, --help      show this help\n  -v, --version   print the version\n\n" + s.Help()
	template = strings.Replace(template, localFlags, fmt.Sprintf("{{if .HasParent}}%s{{else}}{{%q}}{{end}}", localFlags, rootFlags), 1)
	return strings.ReplaceAll(template, ".FlagUsages", fmt.Sprint(".FlagUsagesWrapped ", config.HelpWidth))
}

// errStopped wraps an error that stopped the server after a successful start.
var errStopped = errors.New("stopped")

func serve(cmd *cobra.Command, s *config.Settings) error {
	invalid := s.Complete()
	return cmdkit.RunService(cmd, s.Logger, func(logs *logbuffer.Buffer) error {
		s.WarnUnknownVariables(logs.Logger)
		s.WarnDuplicates(logs.Logger)

		switch {
		case invalid != nil:
			return reportOutcome(cmd, logs, cmdkit.SeeHelp(cmd, invalid))
		case s.Test:
			return reportOutcome(cmd, logs, serveTest(cmd, s, logs))
		}
		return reportOutcome(cmd, logs, serveNode(cmd, s, logs))
	})
}

func serveNode(cmd *cobra.Command, s *config.Settings, logs *logbuffer.Buffer) error {
	ctx := cmd.Context()
	if cmdkit.OwnsProcess(cmd) {
		ctx = cmdkit.ReloadOnHangup(ctx, logs.Logger,
			"any certificates, credentials and encryption keys; changes to --config and --queues need a restart")
	}

	running, err := server.Start(ctx, s.Config, logs)
	if errors.Is(err, context.Canceled) { // before it has joined its cluster
		return nil
	}
	if err != nil {
		return err
	}

	running.Announce(logs.Writer(cmd.OutOrStdout()))
	if err := running.Serve(ctx); err != nil && !errors.Is(err, context.Canceled) {
		return fmt.Errorf("%w: %w", errStopped, err)
	}
	return nil
}

// serveTest leaves SIGHUP alone, so that a test server ends with its terminal.
func serveTest(cmd *cobra.Command, s *config.Settings, logs *logbuffer.Buffer) error {
	running, err := server.StartTest(cmd.Context(), s.Config, logs.Logger)
	if err != nil {
		return err
	}

	running.Announce(logs.Writer(cmd.OutOrStdout()))
	if err := running.Serve(cmd.Context()); err != nil {
		return fmt.Errorf("%w: %w", errStopped, err)
	}
	return nil
}

func textLogger(w io.Writer) *slog.Logger { return slog.New(slog.NewTextHandler(w, nil)) }
