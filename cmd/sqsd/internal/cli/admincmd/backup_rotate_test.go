package admincmd

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/spf13/cobra"
)

func TestRotationToleratesConcurrentRotation(t *testing.T) {
	dir := t.TempDir()
	oldest := filepath.Join(dir, rotatedName)
	if err := os.WriteFile(oldest, nil, 0o600); err != nil {
		t.Fatal(err)
	}
	cmd := new(cobra.Command)
	cmd.Flags().Bool("partial", false, "")
	cmd.Flags().Bool("only-queues", false, "")
	cmd.RunE = func(*cobra.Command, []string) error { return os.Remove(oldest) }
	cmd.SetArgs([]string{"--keep", "1", dir})
	if err := rotating(cmd).Execute(); err != nil {
		t.Error(err)
	}
}
