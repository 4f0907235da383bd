package workaround

import (
	"errors"
	"maps"
	"math"
	"slices"

	"github.com/cockroachdb/pebble/v2/vfs"
)

// A manifest is a log of version edits, and each version holds a prefix of the store's batches. A truncated manifest therefore describes
// an earlier state of the store, provided that its sstables still exist. A repair falls back to such a version if the newest sstables are
// corrupt, and replays the difference from the raft log.
//
// Each manifest has a copy, because nothing is readable without it (manifest.go). manifestOf maps both files to the manifest's name, and
// readManifest returns the longer of their valid prefixes.

// maxVersions is the maximum number of results of Versions.
const maxVersions = 20

// Versions returns views of the store in dir, from its latest version to earlier ones.
func Versions(fs vfs.FS, dir string) (all []vfs.FS, err error) {
	names, err := fs.List(dir)
	if err != nil {
		return nil, MapError(err)
	}

	// All versions end at the earliest WAL that is corrupt. checkLog ignores the other files.
	log := &corruptLog{number: math.MaxUint64}
	for _, name := range names {
		corrupted := log
		if err := checkLog(fs, fs.PathJoin(dir, name)); err != nil && !errors.As(err, &corrupted) {
			return nil, err
		}
		if corrupted.number < log.number {
			log = corrupted
		}
	}

	manifests := map[string]bool{}
	for _, name := range names {
		manifests[manifestOf(name)] = true
	}
	delete(manifests, "") // stands for all other files

	for _, name := range slices.Backward(slices.Sorted(maps.Keys(manifests))) {
		data, _ := readManifest(fs, fs.PathJoin(dir, name)) // the valid prefix of a corrupt manifest is still usable
		for _, end := range slices.Backward(recordEnds(data)) {
			if len(all) < maxVersions {
				all = append(all, &versionFS{FS: fs, manifest: name, content: data[:end], log: log})
			}
		}
	}
	return all, nil
}

// versionFS presents a store at an earlier version: with a truncated manifest, and with the WAL truncated at its first corruption.
type versionFS struct {
	vfs.FS
	manifest string // file name
	content  []byte
	log      *corruptLog
}

// List hides other manifests, all marker files (which may name another manifest), and the WALs that follow the corrupt one.
func (fs *versionFS) List(dir string) ([]string, error) {
	names, err := fs.FS.List(dir)
	isLater := isLogAfter(fs.log.number)
	return slices.DeleteFunc(names, func(name string) bool {
		isOtherManifest := manifestOf(name) != "" && manifestOf(name) != fs.manifest
		return isLater(name) || isMarker(name) || isOtherManifest
	}), err
}

// Open returns the truncated content for the manifest, its copy and the corrupt WAL. Other files are unchanged.
func (fs *versionFS) Open(name string, options ...vfs.OpenOption) (vfs.File, error) {
	base := fs.PathBase(name)
	number, isLog := logNumber(base)
	switch {
	case manifestOf(base) == fs.manifest:
		return vfs.NewMemFile(slices.Clone(fs.content)), nil
	case isLog && number == fs.log.number:
		data, err := readFileOf(fs.FS, name)
		return vfs.NewMemFile(data[:min(len(data), fs.log.validBytes)]), err
	}
	return fs.FS.Open(name, options...)
}
