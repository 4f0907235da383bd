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

	"sqsd/cmd/sqsd/internal/backupfile"
	"sqsd/node/backup"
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
		var files []string
		for _, e := range older {
			files = append(files, filepath.Join(dir, e.Name()))
		}
		return rotate(cmd.OutOrStdout(), append(files, filepath.Join(dir, name)), *keep)
	}
	return cmd
}

// rotate deletes all but the last of some backups, which are sorted by age. The newest backup of each server stays: after a server has
// lost its disk, its empty successor continues the schedule.
func rotate(w io.Writer, files []string, keep int) error {
	newest := map[backup.Server]string{}
	servers := make([]backup.Server, len(files))
	for i, name := range files {
		servers[i] = serverOf(name)
		newest[servers[i]] = name
	}

	for i, name := range files[:max(0, len(files)-keep)] {
		if newest[servers[i]] == name {
			fmt.Fprintf(w, "kept %s: it is the last backup of another server or cluster; delete it once it is not needed\n", name)
			continue
		}

		if err := os.Remove(name); errors.Is(err, os.ErrNotExist) { // another node may share the directory
			continue
		} else if err != nil {
			return fmt.Errorf("the backup is complete, but an older one cannot be deleted: %w", err)
		}
		fmt.Fprintln(w, "deleted", name)
	}
	return nil
}

// serverOf returns the writer of a backup file. That of an unreadable file is unknown, like that of a backup in an old format.
func serverOf(name string) backup.Server {
	file, err := os.Open(name)
	if err != nil {
		return backup.Server{}
	}
	defer file.Close()

	header, _ := backupfile.ReadHeader(file)
	return header.Server()
}
