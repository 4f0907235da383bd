package cli

import (
	"errors"
	"fmt"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"sqsd/cmd/sqsd/internal/config"
)

// rejectCommand reports an unknown command and suggests similar ones.
func rejectCommand(root *cobra.Command, args []string) error {
	if len(args) == 0 {
		return nil
	}
	known := []string{"--version"}
	for _, c := range root.Commands() {
		known = append(known, c.Name())
	}
	return seeHelp(root, fmt.Errorf("unknown command %q%s; pass settings as --name value", args[0],
		config.DidYouMean("sqsd ", args[0], known)))
}

// explainFlag adds suggestions to a flag error of any command.
func explainFlag(cmd *cobra.Command, err error) error {
	if unknown, ok := errors.AsType[*pflag.NotExistError](err); ok && unknown.GetSpecifiedShortnames() == "" {
		name := unknown.GetSpecifiedName()
		err = fmt.Errorf("unknown flag --%s%s", name, config.DidYouMean("--", name, config.Names(cmd.Flags())))
	}
	return seeHelp(cmd, err)
}

func seeHelp(cmd *cobra.Command, err error) error {
	return fmt.Errorf("%w\nsee %s -h", err, cmd.CommandPath())
}
