package tree

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"unicode"

	"sqsd/cmd/internal/text"
)

// Loader holds what a queue file and its includes share: the budget, the warnings and the faults.
type Loader struct {
	// Warnings and Faults start with a file name and a line.
	Warnings, Faults []string
	recorded         map[string]bool
	used             budget
	main             *File
}

// File is the text of a queue file or of an include, with LF line endings.
type File struct {
	Name, Content string
	// Duplicates describes the repeated keys that [File.Parse] has found. The last value of such a key is in the tree.
	Duplicates []*Error
	loader     *Loader
}

// At returns the position of a line.
func (f *File) At(line int) Pos { return Pos{f, line} }

// lineOf returns the position of a byte offset. It takes linear time, so it is for errors only.
func (f *File) lineOf(offset int) Pos {
	return f.At(1 + strings.Count(f.Content[:min(offset, len(f.Content))], "\n"))
}

// Main returns the queue file itself, given its content.
func (l *Loader) Main(name, content string) (_ *File, err error) {
	l.recorded = map[string]bool{}
	l.main, err = l.newFile(name, content)
	return l.main, err
}

func (l *Loader) newFile(name, content string) (*File, error) {
	f := &File{Name: name, Content: text.LineEnds(content), loader: l}
	f.At(1).charge(&l.used.sourceBytes, len(content), MaxSourceBytes, "bytes together with its includes")
	for i, r := range f.Content {
		if unicode.IsControl(r) && r != '\n' && r != '\t' {
			return nil, f.lineOf(i).Errorf("remove the control character %U", r)
		}
	}
	return f, nil
}

// ErrNotIncluded is wrapped by the errors of [Pos.Include] for a file that is missing or must not be read.
var ErrNotIncluded = errors.New("is not read")

// Include reads a file that the line at p refers to. A relative path starts at the directory of from.
//
// A queue file must not be able to copy the machine's secrets into a queue's name or tags, or to block on a device. So Include reads only
// regular files with one of the given extensions, and only inside the project directory, also when it follows symbolic links.
func (p Pos) Include(from *File, path string, extensions ...string) (*File, error) {
	l := p.file.loader
	p.charge(&l.used.includes, 1, maxIncludes, "includes")

	name := filepath.FromSlash(strings.ReplaceAll(path, `\`, "/"))
	if !filepath.IsAbs(name) {
		name = filepath.Join(filepath.Dir(from.Name), name)
	}
	if !slices.Contains(extensions, strings.ToLower(filepath.Ext(name))) {
		return nil, fmt.Errorf("%w: its extension is not one of %s", ErrNotIncluded, strings.Join(extensions, ", "))
	}

	file, err := openInside(projectDir(l.main.Name), name)
	if err != nil {
		if cause, ok := errors.AsType[*fs.PathError](err); ok {
			err = cause.Err
		}
		return nil, fmt.Errorf("%w: %w", ErrNotIncluded, err)
	}
	defer file.Close()

	content, err := text.Read(file, MaxSourceBytes)
	if err != nil {
		return nil, p.Errorf("%s %v", path, err)
	}
	return l.newFile(name, content)
}

// projectDir returns the root of the Git work tree that contains the queue file, or else the file's own directory.
func projectDir(queueFile string) string {
	own, _ := filepath.Abs(filepath.Dir(queueFile)) // on failure, opening the directory fails too
	for dir := own; dir != filepath.Dir(dir); dir = filepath.Dir(dir) {
		if _, err := os.Lstat(filepath.Join(dir, ".git")); err == nil {
			return dir
		}
	}
	return own
}

func openInside(dir, name string) (*os.File, error) {
	name, err := filepath.Abs(name)
	if err != nil {
		return nil, err
	}
	if name, err = filepath.Rel(dir, name); err != nil || !filepath.IsLocal(name) {
		return nil, fmt.Errorf("it is outside the project directory %s", dir)
	}

	root, err := os.OpenRoot(dir)
	if err != nil {
		return nil, err
	}
	defer root.Close()
	if info, err := root.Stat(name); err == nil && !info.Mode().IsRegular() {
		return nil, errors.New("it is not a regular file")
	}
	return root.Open(name)
}

// Parse reads the file as JSON if it is valid JSON, and otherwise as YAML. It returns nil for a file without a value.
func (f *File) Parse() (*Value, error) {
	notJSON := f.checkJSON()
	if notJSON == nil {
		return f.parseJSON(), nil
	}

	v, err := f.parseYAML()
	if start := strings.TrimSpace(f.Content); !strings.EqualFold(filepath.Ext(f.Name), ".json") || start == "" || start[0] == '-' {
		return v, err
	}

	if err != nil || v.Kind() == Scalar {
		return nil, notJSON
	}
	notJSON.at.Warnf("reading the file as YAML: %s", notJSON.text)
	return v, nil
}

// WarnDuplicates records a warning for each repeated key.
func (f *File) WarnDuplicates() {
	for _, e := range f.Duplicates {
		e.at.Warnf("%s: using the last value", e.text)
	}
}

// maxDuplicates is how many repeated keys of a file are reported.
const maxDuplicates = 100

// define sets a key of a parsed mapping.
func (f *File) define(m *Value, key Key, value *Value) {
	if i := m.find(key.Name); i >= 0 && len(f.Duplicates) < maxDuplicates {
		reason := message("key %q is already defined on line %d", key.Name, m.entries[i].Line)
		f.Duplicates = append(f.Duplicates, &Error{at: key.Pos, text: reason})
	}
	m.Set(key, value)
}
