// Package repository stores incremental backups, and turns each of them into an ordinary backup file again.
//
//	00000042-20260301T090000Z.point   a restore point: one backup
//	9f…-3.pack                        chunks that one backup has added
//
// A chunk is some lines, compressed with zstd; a reference to it has its checksum. A point lists the chunks of its index. The index is the
// increment that the cluster sent (see package delta), in which each series refers to the chunks that hold its records.
//
// Files never change. A point refers to packs and never to another point, so there is no chain, and any point can be deleted. It is written
// after its packs and deleted before them, so an interruption leaves only packs that nothing refers to.
//
// The caller must run one [Add] or [Prune] at a time, and no Prune beside a reader.
package repository

import (
	"bytes"
	"cmp"
	"crypto/sha256"
	"errors"
	"fmt"
	"maps"
	"regexp"
	"slices"

	"github.com/go-json-experiment/json"

	"sqsd/node/backup"
)

// Storage is a flat directory.
type Storage interface {
	// List returns the sizes of all regular files, except those that are still being written.
	List() (map[string]int64, error)
	ReadAt(name string, p []byte, offset int64) error
	// Write creates a file atomically and durably. It does not retain data.
	Write(name string, data []byte) error
	// Delete removes files durably. It fails for a file that was renamed since List, which may be a point that is now pinned.
	Delete(names []string) error
}

// format is the version of a point and of all that it refers to.
const format = 1

// Magic starts the file of a point, in every format.
const Magic = `{"pointFormat":`

// Points are numbered, so that a wrong clock cannot reorder them. A point under any other name is pinned: it never expires.
// All other files in the directory are left alone.
var (
	pointName      = regexp.MustCompile(`^\d{8}-\d{8}T\d{6}Z\.point$`)
	anyPointName   = regexp.MustCompile(`^[^.].*\.point$`)
	fullBackupName = regexp.MustCompile(`\.jsonl(\.\w+)?$`)
	packName       = regexp.MustCompile(`^[0-9a-f]{32}-\d+\.pack$`)
)

// Point is a backup in a repository. Its file is a line of JSON, followed by a line with its SHA-256.
type Point struct {
	Format  int              `json:"pointFormat"`
	Name    string           `json:"-"`
	Header  backup.Header    `json:"header"`
	Summary backup.Summary   `json:"summary"` // of the increment
	Added   int64            `json:"added"`   // the bytes of its new packs
	Packs   map[string]int64 `json:"packs"`   // the sizes of all packs that it needs
	Index   []chunk          `json:"index"`
	Topics  int              `json:"-"` // set only by [Add]
}

func (p *Point) encode() ([]byte, error) {
	text, err := json.Marshal(p, json.Deterministic(true))
	return fmt.Appendf(text, "\n%x\n", sha256.Sum256(text)), err
}

var (
	errNotAPoint = errors.New("the file is not a restore point")
	errChecksum  = errors.New("the restore point is corrupt: its checksum does not match")
)

// ParsePoint decodes the file of a point.
func ParsePoint(file []byte) (*Point, error) {
	var p Point
	if !bytes.HasPrefix(file, []byte(Magic)) {
		return nil, errNotAPoint
	}

	text, sum, _ := bytes.Cut(file, []byte("\n"))
	if fmt.Sprintf("%x", sha256.Sum256(bytes.TrimSpace(text))) != string(bytes.TrimSpace(sum)) {
		return nil, errChecksum
	}

	if err := json.Unmarshal(text, &p); p.Format != format {
		return nil, fmt.Errorf("unknown restore point format %d: use a newer sqsd", p.Format)
	} else if err != nil {
		return nil, err
	}
	return &p, nil
}

// Listing is the files of a repository at one time.
type Listing struct {
	Points  []string // oldest first
	Pinned  []string
	storage Storage
	sizes   map[string]int64
}

// List lists a repository.
func List(s Storage) (*Listing, error) {
	sizes, err := s.List()
	l := &Listing{storage: s, sizes: sizes}
	hasPacks := len(l.matching(packName)) > 0

	for _, name := range slices.Sorted(maps.Keys(sizes)) {
		switch {
		case pointName.MatchString(name):
			l.Points = append(l.Points, name)
		case anyPointName.MatchString(name): // even if its start is damaged
			l.Pinned = append(l.Pinned, name)
		case !packName.MatchString(name) && sizes[name] >= int64(len(Magic)):
			// An unreadable file may be a point too. Full backups often share the directory, and must not stop pruning.
			isPoint, err := IsPoint(s, name)
			mayBePoint := err != nil && hasPacks && !fullBackupName.MatchString(name)
			if isPoint || mayBePoint {
				l.Pinned = append(l.Pinned, name)
			}
		}
	}

	return l, err
}

// FullBackups returns the sizes of the single-file backups that share the repository's directory, by name.
func (l *Listing) FullBackups() map[string]int64 {
	sizes := maps.Clone(l.sizes)
	maps.DeleteFunc(sizes, func(name string, _ int64) bool {
		return !fullBackupName.MatchString(name) || slices.Contains(l.Pinned, name)
	})
	return sizes
}

// IsPoint reports whether a file starts with [Magic].
func IsPoint(s Storage, name string) (bool, error) {
	head := make([]byte, len(Magic))
	err := s.ReadAt(name, head, 0)
	return err == nil && string(head) == Magic, err
}

func (l *Listing) matching(pattern *regexp.Regexp) []string {
	return slices.DeleteFunc(slices.Sorted(maps.Keys(l.sizes)), func(name string) bool { return !pattern.MatchString(name) })
}

// Point reads a point.
func (l *Listing) Point(name string) (*Point, error) {
	if is, err := IsPoint(l.storage, name); !is { // it may be a foreign file of any size
		return nil, fmt.Errorf("%s: %w", name, cmp.Or(err, errNotAPoint))
	}

	file := make([]byte, l.sizes[name])
	err := l.storage.ReadAt(name, file, 0)
	p, invalid := ParsePoint(file)
	if err = cmp.Or(err, invalid); err != nil {
		return nil, fmt.Errorf("%s: %w", name, err)
	}

	p.Name = name
	return p, nil
}
