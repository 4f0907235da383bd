package workaround

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"math"
	"slices"
	"strings"

	"github.com/cockroachdb/pebble/v2/vfs"

	"sqsd/node/disk"
	"sqsd/node/disk/internal/fsutil"
)

// The manifest lists a store's sstables. It is small, and nothing is readable without it, so each manifest has a copy. The copy also
// distinguishes a corrupt last record from a torn write, for which Pebble would silently revert to the previous version.
//
// Invariant: bytes are written to the copy only after they are synced in the manifest, so a crash tears at most one of the two files.
const copySuffix = ".copy"

// Prefixes of Pebble's marker files. A marker is empty; the rest of its name holds a counter and the value.
const (
	manifestMarker = "marker.manifest." // names the current manifest
	formatMarker   = "marker.format-version."
)

// manifestOf returns the manifest's name if name is a manifest or its copy, and "" otherwise.
func manifestOf(name string) string {
	if strings.HasPrefix(name, "MANIFEST-") {
		return strings.TrimSuffix(name, copySuffix)
	}
	return ""
}

func isManifest(fs vfs.FS, path string) bool {
	name := fs.PathBase(path)
	return name != "" && manifestOf(name) == name
}

// manifestFile is a manifest open for writing. Each sync mirrors the new bytes to the copy.
type manifestFile struct {
	vfs.File
	copy    vfs.File
	pending []byte // not yet written to the copy
}

func (f *manifestFile) Write(p []byte) (int, error) {
	before := len(f.pending)
	f.pending = append(f.pending, p...) // first, because a vfs.File may modify p
	n, err := f.File.Write(p)
	f.pending = f.pending[:before+n]
	return n, err
}

func (f *manifestFile) Sync() error { return f.mirror(f.File.Sync()) }

func (f *manifestFile) SyncData() error { return f.mirror(f.File.SyncData()) }

func (f *manifestFile) mirror(err error) error {
	if err == nil {
		_, err = f.copy.Write(f.pending)
		f.pending = f.pending[:0]
	}
	if err == nil {
		err = f.copy.SyncData()
	}
	return err
}

func (f *manifestFile) Close() error { return errors.Join(f.File.Close(), f.copy.Close()) }

// readManifest returns the longer of the valid prefixes of a manifest and its copy. A crash tears at most one of them, so it also returns
// ErrCorrupt unless some readable file ends within that prefix, or the host denies access to a file that may be intact.
func readManifest(fs vfs.FS, name string) (records []byte, err error) {
	var length [2]int
	var denied error
	for i, name := range []string{name, name + copySuffix} {
		data, err := readFileOf(fs, name)
		length[i] = len(data)
		if err != nil {
			length[i] = math.MaxInt
		}
		if fsutil.IsDenied(err) {
			denied = err
		}
		if end := lastRecordEnd(data); end > len(records) {
			records = data[:end]
		}
	}

	if len(records) < min(length[0], length[1]) {
		err = cmp.Or(denied, fmt.Errorf("%w: both copies of %s", disk.ErrCorrupt, name))
	}
	return records, err
}

func readFileOf(fs vfs.FS, name string) ([]byte, error) {
	f, err := fs.Open(name)
	if err != nil {
		return nil, err
	}
	defer f.Close()
	return io.ReadAll(f)
}

// recordEnds returns the end offset of each record in a manifest, up to the first invalid one.
func recordEnds(data []byte) (ends []int) {
	for at := 0; at < len(data); {
		block := data[at:min(len(data), at+journalBlock-at%journalBlock)]
		if len(block) < minHeader {
			at += len(block) // padding
			continue
		}

		position, _, size := manifestFormat.parse(block)
		if size == 0 {
			return ends
		}

		at += size
		if position == fullChunk || position == lastChunk {
			ends = append(ends, at)
		}
	}
	return ends
}

func lastRecordEnd(data []byte) int {
	if ends := recordEnds(data); len(ends) > 0 {
		return ends[len(ends)-1]
	}
	return 0
}

// lostMarkers returns the names of the marker files that are missing from a store. Without them, Pebble would initialize a new store over
// the data. A store whose creation was interrupted lacks markers too, but has no sstables or WAL, and needs none restored.
func lostMarkers(fs vfs.FS, dir string) (lost []string, err error) {
	names, err := fs.List(dir)
	if err != nil || !slices.ContainsFunc(names, holdsData) {
		return nil, err
	}

	if !slices.ContainsFunc(names, hasPrefix(manifestMarker)) {
		latest := ""
		for _, name := range names {
			name = manifestOf(name)
			if name <= latest {
				continue
			}
			switch records, err := readManifest(fs, fs.PathJoin(dir, name)); {
			case fsutil.IsDenied(err):
				return nil, err
			case err == nil && len(records) > 0:
				latest = name
			}
		}

		if latest == "" {
			return nil, fmt.Errorf("%w: %s has sstables but no manifest", disk.ErrCorrupt, dir)
		}
		lost = append(lost, manifestMarker+"000000."+latest)
	}

	if !slices.ContainsFunc(names, hasPrefix(formatMarker)) {
		lost = append(lost, formatMarker+"000000."+format.String())
	}
	return lost, nil
}

func holdsData(name string) bool {
	return strings.HasSuffix(name, TableSuffix) || strings.HasSuffix(name, logSuffix)
}

func hasPrefix(prefix string) func(name string) bool {
	return func(name string) bool { return strings.HasPrefix(name, prefix) }
}

// RestoreMarkers recreates missing marker files.
func (fs *FS) RestoreMarkers(dir string) error {
	lost, err := lostMarkers(fs.FS, dir)
	if err != nil {
		return err
	}

	for _, name := range lost {
		f, err := fs.Create(fs.PathJoin(dir, name), vfs.WriteCategoryUnspecified)
		if err != nil {
			return err
		}
		if err := f.Close(); err != nil {
			return err
		}
	}
	return nil
}
