package repair

import (
	"errors"
	"os"
	"path/filepath"
	"testing"

	"sqsd/node/disk"
	"sqsd/node/disk/pebbledisk"
	"sqsd/node/replica"
)

// newDataDir returns a data directory whose state store is flagged as corrupt.
func newDataDir(t *testing.T) string {
	t.Helper()
	dir := t.TempDir()
	if err := errors.Join(os.Mkdir(filepath.Join(dir, stateDir), 0o700), Schedule(dir, errors.New("bad checksum"))); err != nil {
		t.Fatal(err)
	}
	return dir
}

func TestRepairWithoutSpaceStaysScheduled(t *testing.T) {
	dir := newDataDir(t)
	if _, err := Run(dir, replica.Config{}, 0); !errors.Is(err, disk.ErrNoSpace) {
		t.Errorf("the repair returned %v, want %v", err, disk.ErrNoSpace)
	}
	if read(filepath.Join(dir, stateDir)) == nil {
		t.Error("the state store is no longer flagged")
	}
}

func TestRepairResumesAfterCrashBetweenRenames(t *testing.T) {
	dir := newDataDir(t)
	state := filepath.Join(dir, stateDir)
	if err := errors.Join(os.Mkdir(filepath.Join(dir, newDir), 0o700), os.Rename(state, filepath.Join(dir, damagedDir))); err != nil {
		t.Fatal(err)
	}
	result, err := Run(dir, replica.Config{}, 0)
	if err != nil || result == nil || result.Reason != "bad checksum" {
		t.Errorf("the repair returned %+v, %v, want the report of the old store", result, err)
	}
	if !exists(state) || read(state) != nil {
		t.Error("the rebuilt state store is not in place")
	}
}

func TestCorruptStoreIsKeptAtNextStart(t *testing.T) {
	dir := t.TempDir()
	damaged := filepath.Join(dir, damagedDir)
	if err := errors.Join(os.Mkdir(filepath.Join(dir, stateDir), 0o700), os.Mkdir(damaged, 0o700)); err != nil {
		t.Fatal(err)
	}
	if result, err := Run(dir, replica.Config{}, 0); result != nil || err != nil || !exists(damaged) {
		t.Errorf("the start returned %+v, %v, and the corrupt store exists: %t", result, err, exists(damaged))
	}
}

// The repair fails while it builds the new store, and the operator then moves the old one away.
func TestIncompleteStoreIsNeverInstalled(t *testing.T) {
	dir := newDataDir(t)
	state := filepath.Join(dir, stateDir)
	log, err := pebbledisk.OpenLog(pebbledisk.Options{Dir: filepath.Join(dir, logDir), MemTableBytes: 1 << 20})
	if err != nil {
		t.Fatal(err)
	}

	// A directory in the place of the quarantined messages fails the last step.
	if err := errors.Join(log.Close(), os.MkdirAll(filepath.Join(state, quarantineName, "obstacle"), 0o700)); err != nil {
		t.Fatal(err)
	}
	if _, err := Run(dir, replica.Config{Shards: 1}, 1<<30); err == nil {
		t.Fatal("the repair has succeeded")
	}

	if err := os.Rename(state, filepath.Join(dir, "moved")); err != nil {
		t.Fatal(err)
	}
	if _, err := Run(dir, replica.Config{Shards: 1}, 1<<30); err != nil || exists(state) {
		t.Errorf("the start returned %v, and has installed a store: %t", err, exists(state))
	}
}
