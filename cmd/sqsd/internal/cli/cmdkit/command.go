package cmdkit

import (
	"context"
	"fmt"
	"time"

	"github.com/spf13/cobra"
)

// Group makes a command that only has subcommands.
func Group(cmd *cobra.Command, commands ...*cobra.Command) *cobra.Command {
	cmd.RunE = func(cmd *cobra.Command, _ []string) error { return cmd.Help() }
	cmd.AddCommand(commands...)
	return cmd
}

// Watched gives a command the flag --watch, which refreshes its output until it is interrupted.
func Watched(cmd *cobra.Command) *cobra.Command {
	var watch bool
	var every time.Duration
	cmd.Flags().BoolVarP(&watch, "watch", "w", false, "refresh the output until interrupted")
	DurationVar(cmd.Flags(), &every, "every", 2*time.Second, "refresh interval for --watch")

	show := cmd.RunE
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		for watch {
			fmt.Fprint(cmd.OutOrStdout(), "\x1b[H\x1b[2J") // move the cursor home and clear the screen
			if err := show(cmd, args); err != nil && err != ExitUnhealthy {
				return err
			}
			if !Sleep(cmd.Context(), every) {
				return nil
			}
		}
		return show(cmd, args)
	}
	return cmd
}

// AdviceTimeout bounds a lookup without which a command still does its job.
const AdviceTimeout = 5 * time.Second

// PollInterval is how often a waiting command polls the server.
const PollInterval = 200 * time.Millisecond

// Sleep waits for d. It returns false if ctx ends first.
func Sleep(ctx context.Context, d time.Duration) bool {
	select {
	case <-ctx.Done():
		return false
	case <-time.After(d):
		return true
	}
}
