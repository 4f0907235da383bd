package pebbledisk

import (
	"errors"
	"maps"
	"math"
	"slices"

	"github.com/cockroachdb/pebble/v2/vfs"
)

// A manifest is a list of changes, each of which leaves the store with what it held after one of its batches. So a manifest that
// ends early is that of the store at an earlier time, as long as its tables are still there. It is of use when the latest of them
// are damaged: the log has what the state has lost since.

// maxEarlier bounds how far Earlier goes back.
const maxEarlier = 20

// Versions returns read-only file systems that show the store in dir at its latest version and then at successively earlier ones. A corrupt
// WAL is truncated at the corruption.
func Versions(fs vfs.FS, dir string) (all []vfs.FS, err error) {
	names, err := fs.List(dir)
	if err != nil {
		return nil, mapError(err)
	}
	log := &corruptLog{number: math.MaxUint64}
	for _, name := range names {
		damaged := log
		if err := checkLog(fs, fs.PathJoin(dir, name)); err != nil && !errors.As(err, &damaged) {
			return nil, err
		}
		if damaged.number < log.number {
			log = damaged
		}
	}
	manifests := map[string]bool{}
	for _, name := range names {
		manifests[manifestOf(name)] = true
	}
	delete(manifests, "")
	for _, name := range slices.Backward(slices.Sorted(maps.Keys(manifests))) {
		data, _ := readManifest(fs, fs.PathJoin(dir, name)) // what is left of it may do
		for _, end := range slices.Backward(recordEnds(data)) {
			if len(all) < maxEarlier {
				all = append(all, &earlierFS{FS: fs, manifest: name, content: data[:end], log: log})
			}
		}
	}
	return all, nil
}

// earlierFS shows a store with another manifest, and with a log that ends before its damage.
type earlierFS struct {
	vfs.FS
	manifest string // its name
	content  []byte
	log      *corruptLog
}

// List lists a directory as if there were only this manifest, no marker that names another one, and no log after the damaged one.
func (fs *earlierFS) List(dir string) ([]string, error) {
	names, err := fs.FS.List(dir)
	isLater := isLogAfter(fs.log.number)
	return slices.DeleteFunc(names, func(name string) bool {
		return isLater(name) || isMarker(fs, name) || manifestOf(name) != "" && manifestOf(name) != fs.manifest
	}), err
}

// Open opens a file. The manifest and its copy have the content of that time.
func (fs *earlierFS) Open(name string, options ...vfs.OpenOption) (vfs.File, error) {
	base := fs.PathBase(name)
	number, isLog := logNumber(base)
	switch {
	case manifestOf(base) == fs.manifest:
		return vfs.NewMemFile(slices.Clone(fs.content)), nil
	case isLog && number == fs.log.number:
		data, err := readFileOf(fs.FS, name)
		return vfs.NewMemFile(data[:min(len(data), fs.log.whole)]), err
	}
	return fs.FS.Open(name, options...)
}
