package pebbledisk

import (
	"bytes"
	"errors"
	"strings"
	"syscall"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/cockroachdb/pebble/v2/vfs/errorfs"

	"sqsd/node/disk"
)

// copySuffix ends the name of a manifest's copy.
const copySuffix = ".copy"

func TestManifestSurvivesOneBadCopy(t *testing.T) {
	skipIfShort(t)
	crashed := writeCommits(t, State, 12, 100)
	manifest := filesIn(t, crashed, "db", "MANIFEST-")[0]
	data := readFile(t, crashed, manifest)
	for at := 0; at < len(data); at += 7 {
		corrupted := bytes.Clone(data)
		corrupted[at] ^= 4
		for _, names := range [][]string{{manifest}, {manifest + copySuffix}, {manifest, manifest + copySuffix}} {
			fs := crashed.CrashClone(vfs.CrashCloneCfg{})
			for _, name := range names {
				writeFile(t, fs, name, corrupted)
			}
			n, err := countKeys(t, fs, State)
			if one := len(names) == 1; (one && (n != 12 || err != nil)) || (!one && !errors.Is(err, disk.ErrCorrupt)) {
				t.Fatalf("%q corrupted at %d of %d: %d of 12 keys, %v", names, at, len(data), n, err)
			}
		}
	}
}

func TestManifestOpenErrorIsNotReportedAsCorruption(t *testing.T) {
	for _, denial := range []error{syscall.EACCES, syscall.EMFILE} {
		f := &faults{err: denial, hit: onFile(errorfs.OpOpen, "MANIFEST-*")}
		f.armed.Store(true)
		_, err := countKeys(t, errorfs.Wrap(writeCommits(t, State, 3, 100), f), State)
		if !errors.Is(err, denial) || errors.Is(err, disk.ErrCorrupt) || strings.Contains(err.Error(), disk.ErrIO.Error()) {
			t.Errorf("opening fails with %v: Open returned %v", denial, err)
		}
	}
}

func TestOpenRestoresMarkers(t *testing.T) {
	crashed := writeCommits(t, State, 3, 100)
	names, err := crashed.List("db")
	if err != nil {
		t.Fatal(err)
	}
	for _, name := range names {
		if strings.HasPrefix(name, "marker.") {
			if err := crashed.Remove("db/" + name); err != nil {
				t.Fatal(err)
			}
		}
	}
	for range 2 {
		if n, err := countKeys(t, crashed, State); n != 3 || err != nil {
			t.Errorf("without its markers the store opens with %d of 3 keys, %v", n, err)
		}
	}
}

func TestManifestMissing(t *testing.T) {
	crashed := writeCommits(t, State, 3, 100)
	names, err := crashed.List("db")
	if err != nil {
		t.Fatal(err)
	}
	for _, name := range names {
		if strings.HasPrefix(name, "marker.") || strings.HasPrefix(name, "MANIFEST-") {
			if err := crashed.Remove("db/" + name); err != nil {
				t.Fatal(err)
			}
		}
	}
	if n, err := countKeys(t, crashed, State); !errors.Is(err, disk.ErrCorrupt) {
		t.Errorf("the store opens with %d of 3 keys, %v; want ErrCorrupt", n, err)
	}
}
