package cli

import (
	"context"
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"sqsd/cmd/sqsd/internal/backupfile"
	"sqsd/cmd/sqsd/internal/cli/cmdkit"
	"sqsd/node/backup/repository"
)

// twoPoints returns a directory of incremental backups, and its files.
func twoPoints(t *testing.T) (dir string, points, packs []string) {
	t.Helper()
	dir = t.TempDir()
	if err := os.CopyFS(dir, os.DirFS("../../../../node/backup/repository/testdata/format1")); err != nil {
		t.Fatal(err)
	}
	points, _ = filepath.Glob(filepath.Join(dir, "*.point"))
	packs, _ = filepath.Glob(filepath.Join(dir, "*.pack"))
	return dir, points, packs
}

func TestFullBackupsAreListedButNotVerified(t *testing.T) {
	dir, points, _ := twoPoints(t)
	full := filepath.Join(dir, "sqsd-20260301T090000Z.jsonl.gz")
	if err := os.WriteFile(full, []byte("unread"), 0o600); err != nil {
		t.Fatal(err)
	}
	for command, shown := range map[string]bool{"list": true, "verify": false} {
		var said strings.Builder
		code := Run(t.Context(), []string{"backups", command, dir}, &said, &said)
		if code != 0 || strings.Contains(said.String(), full) != shown || !strings.Contains(said.String(), points[0]) {
			t.Errorf("%s exited with %d: %s", command, code, &said)
		}
	}
}

func TestListReportsExactlyThePointsThatAnIncompleteCopyBreaks(t *testing.T) {
	for name, damage := range map[string]func(path string, size int64) error{
		"missing":        func(path string, _ int64) error { return os.Remove(path) },
		"empty":          func(path string, _ int64) error { return os.Truncate(path, 0) },
		"half":           func(path string, size int64) error { return os.Truncate(path, size/2) },
		"one byte short": func(path string, size int64) error { return os.Truncate(path, size-1) },
	} {
		for i := range 2 {
			dir, points, packs := twoPoints(t)
			info, err := os.Stat(packs[i])
			if err == nil {
				err = damage(packs[i], info.Size())
			}
			if err != nil {
				t.Fatal(err)
			}
			var said strings.Builder
			if code := Run(t.Context(), []string{"backups", "list", dir}, &said, io.Discard); code != exitFailed {
				t.Errorf("pack %d is %s: exited with %d", i, name, code)
			}
			for _, point := range points {
				_, row, _ := strings.Cut(said.String(), point)
				row, _, _ = strings.Cut(row, "\n")
				broken := Run(t.Context(), []string{"check", point}, io.Discard, io.Discard) != 0
				if strings.Contains(row, filepath.Base(packs[i])) != broken {
					t.Errorf("pack %d is %s: %s is broken: %t, but listed as %q", i, name, point, broken, row)
				}
			}
		}
	}
}

func TestCommandsDoNotOverwriteIncrementalBackupFiles(t *testing.T) {
	_, points, packs := twoPoints(t)
	empty := t.TempDir()
	for _, command := range [][]string{
		{"backups", "extract", points[1]}, {"backup", "--data-dir", empty}, {"export", empty}, {"user", "export", "--data-dir", empty},
	} {
		for _, target := range []string{points[0], points[1], packs[0]} {
			var said strings.Builder
			code := Run(t.Context(), append(command, target), io.Discard, &said)
			if code != exitFailed || !strings.Contains(said.String(), "was not replaced") {
				t.Errorf("%v %s: exited with %d: %s", command, target, code, &said)
			}
		}
	}
}

func TestPruneDeletesOnlyIfTheRetainedPointsAreIntact(t *testing.T) {
	for _, corrupt := range []bool{false, true} {
		dir, points, packs := twoPoints(t)
		for _, pack := range packs {
			data, err := os.ReadFile(pack)
			if err == nil && corrupt {
				copy(data[len(data)/2:], "junk")
				err = os.WriteFile(pack, data, 0o600)
			}
			if err != nil {
				t.Fatal(err)
			}
		}
		var said strings.Builder
		code := Run(t.Context(), []string{"backups", "prune", "--keep", "1", dir}, io.Discard, &said)
		kept, _ := repository.IsPoint(backupfile.Directory(""), points[0])
		if (code == exitFailed) != corrupt || kept != corrupt {
			t.Errorf("corrupt %t: exited with %d: %s", corrupt, code, &said)
		}
	}
}

func TestInterruptedExtractLeavesNoFile(t *testing.T) {
	_, points, _ := twoPoints(t)
	out := t.TempDir()
	ctx, interrupt := context.WithCancel(t.Context())
	interrupt()
	var said strings.Builder
	args := []string{"backups", "extract", points[1], filepath.Join(out, "backup.jsonl")}
	code := Run(ctx, args, io.Discard, &said)
	if left, _ := os.ReadDir(out); code != exitFailed || len(left) > 0 || !strings.Contains(said.String(), cmdkit.ErrInterrupted.Error()) {
		t.Errorf("exited with %d and left %v: %s", code, left, &said)
	}
}

func TestExtractDoesNotReplaceALaterBackup(t *testing.T) {
	_, points, _ := twoPoints(t)
	var extracted strings.Builder
	Run(t.Context(), []string{"backups", "extract", points[0], "-"}, &extracted, io.Discard)

	for year, want := range map[string]int{"2025": 0, "2026": 0, "2027": exitFailed} {
		file := filepath.Join(t.TempDir(), "backup.jsonl")
		if err := os.WriteFile(file, []byte(strings.Replace(extracted.String(), `"made":"2026`, `"made":"`+year, 1)), 0o600); err != nil {
			t.Fatal(err)
		}
		var said strings.Builder
		if code := Run(t.Context(), []string{"backups", "extract", points[0], file}, &said, &said); code != want {
			t.Errorf("over a backup of %s: exited with %d: %s", year, code, &said)
		}
	}
}
