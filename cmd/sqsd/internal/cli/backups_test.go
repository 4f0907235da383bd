package cli

import (
	"context"
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func TestInterruptedExtractLeavesNoFile(t *testing.T) {
	dir, out := t.TempDir(), t.TempDir()
	if err := os.CopyFS(dir, os.DirFS("../../../../node/backup/repository/testdata/format1")); err != nil {
		t.Fatal(err)
	}
	ctx, interrupt := context.WithCancel(t.Context())
	interrupt()
	var said strings.Builder
	args := []string{"backups", "extract", filepath.Join(dir, "00000002-20260101T000000Z.point"), filepath.Join(out, "backup.jsonl")}
	code := Run(ctx, args, io.Discard, &said)
	if left, _ := os.ReadDir(out); code != exitFailed || len(left) > 0 || !strings.Contains(said.String(), errInterrupted.Error()) {
		t.Errorf("exited with %d and left %v: %s", code, left, &said)
	}
}
