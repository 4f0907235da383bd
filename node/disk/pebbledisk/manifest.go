package pebbledisk

import (
	"errors"
	"fmt"
	"io"
	"math"
	"slices"
	"strings"

	"github.com/cockroachdb/pebble/v2/vfs"

	"sqsd/node/disk"
)

// The manifest says which tables a store has. It is small, and without it nothing can be read. So there are two of each: what has been
// synced to a manifest is then written to a copy of it. That also tells damage to the last record from a torn end, which Pebble would
// take it for, and go back to what the store held before.
const copySuffix = ".copy"

// Markers are files without content. Their names go on with a number and what they say.
const (
	manifestMarker = "marker.manifest." // which manifest counts
	formatMarker   = "marker.format-version."
)

// manifestOf returns the name of the manifest that a file is, or is a copy of, and "" for other files.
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

// manifestFile is a manifest that is being written.
type manifestFile struct {
	vfs.File
	copy vfs.File
	rest []byte // written to the first only
}

func (f *manifestFile) Write(p []byte) (int, error) {
	n, err := f.File.Write(p)
	f.rest = append(f.rest, p[:n]...)
	return n, err
}

func (f *manifestFile) Sync() error { return f.follow(f.File.Sync()) }

func (f *manifestFile) SyncData() error { return f.follow(f.File.SyncData()) }

func (f *manifestFile) follow(err error) error {
	if err == nil {
		_, err = f.copy.Write(f.rest)
		f.rest = f.rest[:0]
	}
	if err == nil {
		err = f.copy.SyncData()
	}
	return err
}

func (f *manifestFile) Close() error { return errors.Join(f.File.Close(), f.copy.Close()) }

// readManifest returns the records of a manifest that are whole in it or in its copy, up to the first that is in neither. After a
// crash one of the two may have a torn end. If both go on, they are damaged.
func readManifest(fs vfs.FS, name string) (records []byte, err error) {
	var length [2]int
	for i, name := range []string{name, name + copySuffix} {
		data, err := readFileOf(fs, name)
		if length[i] = len(data); err != nil {
			length[i] = math.MaxInt
		}
		if end := lastRecordEnd(data); end > len(records) {
			records = data[:end]
		}
	}
	if len(records) < min(length[0], length[1]) {
		err = fmt.Errorf("%w: both copies of %s", disk.ErrCorrupt, name)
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

// recordEnds are the places in a manifest where a record ends, up to the first that is not whole.
func recordEnds(data []byte) (ends []int) {
	for at := 0; at < len(data); {
		block := data[at:min(len(data), at+journalBlock-at%journalBlock)]
		if len(block) < minHeader {
			at += len(block) // padding
			continue
		}
		place, _, size := manifestFormat.parse(block)
		if size == 0 {
			return ends
		}
		if at += size; place == fullChunk || place == lastChunk {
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

// lostMarkers returns the names of the markers that a store has lost. Without them Pebble would take it for a new one. A store that
// was left while it was being made has no markers either, but it has no tables and no log yet.
func lostMarkers(fs vfs.FS, dir string) (lost []string, err error) {
	names, err := fs.List(dir)
	if err != nil || !slices.ContainsFunc(names, holdsData) {
		return nil, err
	}
	if !slices.ContainsFunc(names, hasPrefix(manifestMarker)) {
		latest := ""
		for _, name := range names {
			if name = manifestOf(name); name <= latest {
				continue
			}
			if records, err := readManifest(fs, fs.PathJoin(dir, name)); err == nil && len(records) > 0 {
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
	return strings.HasSuffix(name, tableSuffix) || strings.HasSuffix(name, logSuffix)
}

func hasPrefix(prefix string) func(name string) bool {
	return func(name string) bool { return strings.HasPrefix(name, prefix) }
}

// restoreMarkers makes the markers that a store has lost.
func (fs *stopFS) restoreMarkers(dir string) error {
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
