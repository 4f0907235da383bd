package cmdkit

import (
	"errors"
	"fmt"
	"io"
	"strings"

	"github.com/spf13/cobra"

	"sqsd/cmd/internal/text"
	"sqsd/wire"
)

// ExitStatus is the error of a command that has already printed its findings and only needs to set the exit code.
type ExitStatus int

// Error implements error.
func (f ExitStatus) Error() string { return fmt.Sprintf("exit code %d", int(f)) }

// The exit codes that several commands use.
const (
	ExitFailed               = 1
	ExitUnhealthy ExitStatus = 10 // the command worked, and found a problem in the cluster
)

// ErrInterrupted is the error of a command that a signal has stopped.
var ErrInterrupted = errors.New("interrupted")

// Report returns the exit code for a command's outcome. It prints any error but an [ExitStatus], and then returns failed.
func Report(cmd *cobra.Command, stderr io.Writer, err error, failed ExitStatus) ExitStatus {
	if status, ok := errors.AsType[ExitStatus](err); ok || err == nil {
		return status
	}
	// Only its text identifies a reason, and a command may continue the sentence.
	if strings.Contains(err.Error(), strings.TrimSuffix(wire.ReasonNeedsUpgrade.Err().Text, ".")) {
		err = fmt.Errorf("%w\nA node with --max-format postpones the upgrade too: run sqsd doctor", err)
	}
	fmt.Fprintf(text.EscapingWriter(stderr), "%s: %v\n", cmd.CommandPath(), err)
	return failed
}

// SeeHelp adds the command that shows the help to a usage error.
func SeeHelp(cmd *cobra.Command, err error) error {
	return fmt.Errorf("%w\nsee %s -h", err, cmd.CommandPath())
}
