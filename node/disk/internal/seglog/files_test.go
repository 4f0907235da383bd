package seglog

import (
	"errors"
	"fmt"
	"maps"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"
)

// limitedFS fails like a process that has run out of file descriptors.
type limitedFS struct {
	vfs.FS
	left *atomic.Int32
}

type limitedFile struct {
	vfs.File
	left *atomic.Int32
}

func (fs limitedFS) count(f vfs.File, err error) (vfs.File, error) {
	if err == nil && fs.left.Add(-1) < 0 {
		return nil, errors.New("too many open files")
	}
	return limitedFile{f, fs.left}, err
}

func (fs limitedFS) Open(name string, options ...vfs.OpenOption) (vfs.File, error) {
	return fs.count(fs.FS.Open(name, options...))
}

func (fs limitedFS) OpenReadWrite(name string, c vfs.DiskWriteCategory, options ...vfs.OpenOption) (vfs.File, error) {
	return fs.count(fs.FS.OpenReadWrite(name, c, options...))
}

func (f limitedFile) Close() error {
	f.left.Add(1)
	return f.File.Close()
}

func TestLongLogKeepsFewFilesOpen(t *testing.T) {
	fs := limitedFS{vfs.NewMem(), new(atomic.Int32)}
	fs.left.Store(10)
	o := testOptions(fs)
	o.MaxOpenFiles = 4
	l, want := must(Create(o)), map[string]string{}
	for i := range 50 {
		key := fmt.Sprint(i)
		want[key] = strings.Repeat(key, testSegment)
		set(l, key, want[key])
	}
	for _, when := range []string{"before", "after"} {
		if !maps.Equal(contentOf(l), want) {
			t.Errorf("the content differs %s a restart", when)
		}
		check(l.Close())
		l = must(Open(o))
	}
	check(l.Close())
}
