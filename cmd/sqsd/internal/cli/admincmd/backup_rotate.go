package admincmd

import (
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"time"

	"github.com/spf13/cobra"
)

// rotatedName is the time layout of the files that --keep manages. Their names sort by age.
const rotatedName = "sqsd-20060102T150405Z.jsonl.gz"

// rotating adds --keep to the backup command. Only complete backups may displace older ones.
func rotating(cmd *cobra.Command) *cobra.Command {
	keep := cmd.Flags().Int("keep", 0, "treat FILE as a directory: add a backup named after the time, and keep this `number` of them")
	cmd.MarkFlagsMutuallyExclusive("keep", "partial")
	cmd.MarkFlagsMutuallyExclusive("keep", "only-queues")

	backUp := cmd.RunE
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		if !cmd.Flags().Changed("keep") {
			return backUp(cmd, args)
		}
		if *keep < 1 {
			return fmt.Errorf("invalid --keep %d: want 1 or more", *keep)
		}

		dir := args[0]
		name := time.Now().UTC().Format(rotatedName)
		older, err := os.ReadDir(dir)
		if err != nil {
			return fmt.Errorf("--keep needs an existing directory: %w", err)
		}
		if err := backUp(cmd, []string{filepath.Join(dir, name)}); err != nil {
			return err
		}

		older = slices.DeleteFunc(older, func(e os.DirEntry) bool {
			_, err := time.Parse(rotatedName, e.Name())
			return err != nil || e.Name() >= name // a file from a wrong clock must not displace newer ones
		})
		return deleteBackups(cmd.OutOrStdout(), dir, older[:max(0, len(older)+1-*keep)])
	}
	return cmd
}

func deleteBackups(w io.Writer, dir string, files []os.DirEntry) error {
	for _, file := range files {
		name := filepath.Join(dir, file.Name())
		if err := os.Remove(name); errors.Is(err, os.ErrNotExist) { // another node may share the directory
			continue
		} else if err != nil {
			return fmt.Errorf("the backup is complete, but an older one cannot be deleted: %w", err)
		}
		fmt.Fprintln(w, "deleted", name)
	}
	return nil
}
