// Package outfile writes to a path that a user supplied, and respects what is already there:
//
//   - A regular file, or a path that does not exist, is replaced atomically with mode 0600. A failed write leaves the old contents.
//   - A symlink is followed, even if it dangles, and is itself left in place.
//   - Standard output ("-"), a pipe, a device or an inherited descriptor (/dev/fd/N) receives the data as a stream.
package outfile

import (
	"bufio"
	"cmp"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"runtime"

	"sqsd/cmd/internal/system"
)

// File is a destination named on the command line.
type File struct {
	Name       string
	Stdout     io.Writer // the destination for "-"
	NoTerminal bool      // reject a terminal, because the data is large or secret
	// MayReplace, if set, gets the contents of a regular file that is not empty, before anything is written. An error keeps that file.
	MayReplace func(old io.Reader) error
}

// Replace writes content to a path, and creates its directory if necessary.
func Replace(name string, content []byte) error {
	if err := os.MkdirAll(filepath.Dir(name), 0o755); err != nil {
		return err
	}
	return File{Name: name, Stdout: os.Stdout}.Write(func(w io.Writer) error {
		_, err := w.Write(content)
		return err
	})
}

// IsStdout reports whether the file is standard output, as "-" or under another name such as /dev/stdout.
// The caller must then print its own messages elsewhere.
func (f File) IsStdout() bool {
	stdout, isFile := f.Stdout.(*os.File)
	if f.Name == "-" || !isFile {
		return f.Name == "-"
	}
	named, _ := os.Stat(f.Name)
	open, _ := stdout.Stat()
	return os.SameFile(named, open) // false if either is nil
}

// String names the file in messages.
func (f File) String() string {
	if f.Name == "-" {
		return "standard output"
	}
	return f.Name
}

// Write opens the file and calls write to produce its contents. Opening a named pipe blocks until the pipe has a reader.
func (f File) Write(write func(io.Writer) error) error {
	if f.IsStdout() {
		return f.stream(f.Stdout, write)
	}

	flags := os.O_WRONLY
	switch info, err := os.Stat(f.Name); {
	case err != nil && !errors.Is(err, fs.ErrNotExist):
		return err
	case err != nil || info.Mode().IsRegular():
		dir, base, err := resolve(f.Name)
		if err != nil {
			return fmt.Errorf("cannot write %s: %w", f, err)
		}
		if dir != descriptorDir() {
			return f.replace(dir, base, write)
		}
		flags |= os.O_APPEND // the shell has opened the file, and has truncated it unless the user wrote >>
	}

	out, err := os.OpenFile(f.Name, flags, 0)
	if err != nil {
		return err
	}
	return errors.Join(f.stream(out, write), out.Close())
}

// descriptorDir is the directory that lists this process's open descriptors, or "" if the system has none.
func descriptorDir() string {
	dir, _ := filepath.EvalSymlinks("/dev/fd")
	return dir
}

// maxLinks bounds a chain of symlinks, as the kernel does.
const maxLinks = 40

// resolve follows symlinks to a directory entry, which need not exist. It stops at a descriptor, whose link target is not a usable path.
func resolve(name string) (dir, base string, err error) {
	for range maxLinks {
		dir, base = filepath.Split(name)
		if dir, err = filepath.EvalSymlinks(cmp.Or(dir, ".")); err != nil {
			return "", "", err
		}

		name, err = os.Readlink(filepath.Join(dir, base))
		if err != nil || dir == descriptorDir() {
			return dir, base, nil
		}
		if !filepath.IsAbs(name) {
			name = dir + string(filepath.Separator) + name // Join would drop "link/.." without following the link
		}
	}
	return "", "", errors.New("too many levels of symbolic links")
}

// replace writes a temporary file in dir and renames it to base once it is durable.
func (f File) replace(dir, base string, write func(io.Writer) error) error {
	if err := f.checkReplace(filepath.Join(dir, base)); err != nil {
		return err
	}

	temp, err := os.CreateTemp(dir, ".sqsd-*.tmp")
	if err != nil {
		return fmt.Errorf("cannot write %s: %w", f, err)
	}

	if err = errors.Join(f.stream(temp, write), temp.Close()); err == nil {
		err = os.Rename(temp.Name(), filepath.Join(dir, base))
	}
	if err != nil {
		os.Remove(temp.Name())
		return err
	}

	if runtime.GOOS == "windows" { // which cannot sync a directory
		return nil
	}
	parent, err := os.Open(dir)
	if err != nil {
		return err
	}
	return errors.Join(parent.Sync(), parent.Close())
}

func (f File) checkReplace(path string) error {
	if info, err := os.Stat(path); f.MayReplace == nil || err != nil || info.Size() == 0 {
		return nil
	}

	old, err := os.Open(path)
	if err != nil {
		return f.Keep(fmt.Errorf("it cannot be read (%w)", err))
	}
	defer old.Close()

	if err := f.MayReplace(old); err != nil {
		return f.Keep(err)
	}
	return nil
}

// Keep returns the error of a command that refuses to replace the file.
func (f File) Keep(why error) error {
	return fmt.Errorf("%s was not replaced, because %w: write to another file, or move this one away", f, why)
}

// stream writes the contents to out, and syncs them if out is a regular file.
func (f File) stream(out io.Writer, write func(io.Writer) error) error {
	if f.NoTerminal && system.IsTerminal(out) {
		return fmt.Errorf("%s is a terminal: redirect it, or specify a file", f)
	}

	buffered := bufio.NewWriter(out)
	err := write(buffered)
	if failed := buffered.Flush(); failed != nil { // Flush repeats the first write error, which is the cause of err
		return fmt.Errorf("cannot write %s: %w", f, failed)
	}

	if file, isFile := out.(*os.File); isFile && err == nil {
		if info, err := file.Stat(); err == nil && info.Mode().IsRegular() {
			return file.Sync()
		}
	}
	return err
}
