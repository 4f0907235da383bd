package queuecmd

import (
	"context"
	"errors"
	"io"
	"testing"
	"testing/synctest"

	"github.com/spf13/cobra"

	"sqsd/cmd/sqsd/internal/cli/cmdkit"
)

func TestSignalEndsTheWaitForInput(t *testing.T) {
	for name, read := range map[string]func(*cobra.Command) error{
		"confirmation": func(cmd *cobra.Command) error { return cmdkit.Confirm(cmd, "jobs", "") },
		"body":         func(cmd *cobra.Command) error { _, err := bodyOf(cmd, nil); return err },
	} {
		synctest.Test(t, func(t *testing.T) {
			ctx, interrupt := context.WithCancel(t.Context())
			in, keyboard := io.Pipe()
			cmd := new(cobra.Command)
			cmd.SetContext(ctx)
			cmd.SetIn(in)
			cmd.SetOut(io.Discard)

			var err error
			go func() { err = read(cmd) }()
			synctest.Wait()
			interrupt()
			synctest.Wait()
			if !errors.Is(err, cmdkit.ErrInterrupted) {
				t.Errorf("%s: got %v after the signal", name, err)
			}
			keyboard.Close()
		})
	}
}
