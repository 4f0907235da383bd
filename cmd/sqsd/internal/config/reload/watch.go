package reload

import (
	"context"
	"fmt"
	"io/fs"
	"log/slog"
	"os"
	"slices"
	"sync/atomic"
	"time"

	"sqsd/cmd/internal/system"
	"sqsd/cmd/internal/text"
)

const (
	// every is the polling interval.
	every = time.Second
	// retryInterval is the interval between attempts to load unchanged, invalid files. They can become valid: a certificate has a start time.
	retryInterval = time.Minute
	// maxBytes bounds each file.
	maxBytes = 1 << 20
)

// File is one of a set of files that are loaded together.
type File struct {
	Name   string
	Secret bool // warn if the file is accessible to all users
}

// Read returns a file's content and adds the file to the watched set.
type Read func(File) (content string, err error)

// All returns a loader for [Watch] that passes the contents of files to use, in order.
func All(use func(contents []string) error, files ...File) func(Read) error {
	return func(read Read) error {
		contents := make([]string, len(files))
		for i, f := range files {
			var err error
			if contents[i], err = read(f); err != nil {
				return err
			}
		}
		return use(contents)
	}
}

// Watch calls use to load a set of files, and again whenever one of them changes, until ctx ends. If the first call fails, Watch returns
// its error and watches nothing. Later errors are logged; use must then keep its previous state.
func Watch(ctx context.Context, logger *slog.Logger, use func(Read) error) error {
	w := &watcher{use: use, logger: logger, requests: make(chan struct{}, 1)}
	_, group := WithGroup(ctx)
	group.add(w)
	if err := w.load(); err != nil {
		return err
	}
	go w.run(ctx)
	return nil
}

type watcher struct {
	use      func(Read) error
	logger   *slog.Logger
	requests chan struct{}          // see Group.Reload; one for each watcher, so that a hung mount delays only its own files
	invalid  atomic.Pointer[string] // see Group.Failed

	files      []File        // those of the last load
	read, seen []fs.FileInfo // their state at the last load and at the last poll; nil for a missing file
	complaint  string        // the last error logged since the last successful load
	failed     time.Time     // when the last load failed; zero if it succeeded
	again      bool          // unchanged files are being reloaded, so their warnings are already logged
}

func (w *watcher) run(ctx context.Context) {
	ticker := time.NewTicker(every)
	defer ticker.Stop()
	for {
		select {
		case <-ctx.Done():
			return
		case <-ticker.C:
			w.look()
		case <-w.requests:
			w.again = false
			if err := w.load(); err != nil {
				w.logFailure(err)
			}
		}
	}
}

// look reloads changed files once two consecutive polls agree, which skips files that are still being written. It retries invalid files
// later.
func (w *watcher) look() {
	var now []fs.FileInfo
	for _, f := range w.files {
		info, _ := os.Stat(f.Name)
		now = append(now, info)
	}

	settled := slices.EqualFunc(now, w.seen, same)
	w.seen = now
	w.again = slices.EqualFunc(now, w.read, same)
	if !settled || (w.again && (w.failed.IsZero() || time.Since(w.failed) < retryInterval)) {
		return
	}
	if err := w.load(); err != nil && !w.again && err.Error() != w.complaint {
		w.logFailure(err)
	}
}

func (w *watcher) logFailure(err error) {
	w.complaint = err.Error()
	w.logger.Error("reload failed; keeping the previous configuration", "error", err)
}

// same reports whether a file looks unchanged.
func same(a, b fs.FileInfo) bool {
	if a == nil || b == nil {
		return a == nil && b == nil
	}
	return os.SameFile(a, b) && a.Size() == b.Size() && a.ModTime().Equal(b.ModTime()) && a.Mode() == b.Mode()
}

// load loads the files. If that fails, the previously watched files stay watched.
func (w *watcher) load() error {
	before := w.files
	w.files, w.read = nil, nil
	err := w.use(w.open)
	w.failed = time.Now()
	if err == nil {
		w.complaint = ""
		w.failed = time.Time{}
	}

	for _, f := range before {
		if err != nil && !slices.Contains(w.files, f) {
			info, _ := os.Stat(f.Name)
			w.files, w.read = append(w.files, f), append(w.read, info)
		}
	}
	w.seen = w.read

	var invalid *string
	if err != nil && len(w.files) > 0 {
		invalid = new(w.files[0].Name)
	}
	w.invalid.Store(invalid)
	return err
}

// open implements Read.
func (w *watcher) open(f File) (content string, err error) {
	info, err := os.Stat(f.Name)
	w.files, w.read = append(w.files, f), append(w.read, info)
	if err != nil {
		return "", err
	}

	if !info.Mode().IsRegular() {
		return "", fmt.Errorf("%s is not a regular file", f.Name) // reading a pipe could block forever
	}
	if mode := info.Mode(); system.HasFileModes && f.Secret && !w.again && mode.Perm()&0o007 != 0 {
		w.logger.Warn("a file with secrets is accessible to all users of this machine: restrict it with chmod o=", "file", f.Name, "mode", mode)
	}
	return text.ReadCommented(f.Name, maxBytes)
}
