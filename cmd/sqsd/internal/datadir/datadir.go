package datadir

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/cockroachdb/pebble/v2/vfs"

	"sqsd/cmd/internal/text"
	"sqsd/cmd/sqsd/internal/cluster"
	"sqsd/node"
	"sqsd/node/disk/pebbledisk"
)

const lockName = "LOCK"

// Claim is who a node says it is.
type Claim struct {
	Node   node.NodeID   // 0 if not given
	Shards int           // 0 if not given
	Peers  cluster.Peers // with which it starts a cluster; empty if not given
	// Address is where the other nodes of its cluster reach it. It is empty for a node alone.
	Address string
}

// Dir is a locked data directory.
type Dir struct {
	Marker
	path string
	lock io.Closer
}

// Open locks the directory, and makes it if there is none. If the server has ended while a new marker was put in place, Open
// completes that.
func Open(path string) (*Dir, error) {
	if err := pebbledisk.MakeDir(vfs.Default, path); err != nil {
		return nil, fmt.Errorf("cannot create data directory %q: %w", path, err)
	}
	lock, err := vfs.Default.Lock(filepath.Join(path, lockName))
	if err != nil {
		if errors.Is(err, fs.ErrPermission) {
			return nil, fmt.Errorf("data directory %q is not writable: %w", path, err)
		}
		return nil, fmt.Errorf("data directory %q is in use by another sqsd: stop that process or choose another --data-dir", path)
	}
	d := &Dir{path: path, lock: lock}
	if err := d.Complete(); err != nil {
		return nil, errors.Join(err, lock.Close())
	}
	return d, nil
}

// readMarker reads what a person may have written: failures of a start say how.
func readMarker(dir string) ([]byte, error) {
	content, err := text.ReadFile(filepath.Join(dir, markerName), 1<<20)
	return []byte(content), err
}

// Visit locks the directory of a node that does not run, whoever that is.
func Visit(path string) (*Dir, error) {
	data, err := readMarker(path)
	if err != nil {
		return nil, fmt.Errorf("%q is not a data directory: %w", path, err)
	}
	m, err := parseMarker(data)
	if err != nil {
		return nil, fmt.Errorf("data directory %q: %s %w", path, markerName, err)
	}
	lock, err := vfs.Default.Lock(filepath.Join(path, lockName))
	if err != nil {
		return nil, fmt.Errorf("data directory %q is in use: stop the server first (%w)", path, err)
	}
	return &Dir{Marker: m, path: path, lock: lock}, nil
}

// Close lets others use the directory.
func (d *Dir) Close() error { return d.lock.Close() }

// ErrNew says that the directory is new, and that the node has to get a number before it can begin there.
var ErrNew = errors.New("is new")

// Claim checks that the directory belongs to a node, or makes it the node's if it is new.
func (d *Dir) Claim(c Claim) error {
	data, err := readMarker(d.path)
	if errors.Is(err, fs.ErrNotExist) {
		if err := d.checkEmpty(); err != nil {
			return err
		}
		switch {
		case len(c.Peers) > 0:
		case c.Address != "":
			return fmt.Errorf("data directory %q %w", d.path, ErrNew)
		case c.Node != 0: // somebody means a cluster, and would get a server alone
			return fmt.Errorf("data directory %q is new, and --id %d is given without --peers: add --peers to start a cluster; "+
				"omit --id to join one with --join or to run a single-node server", d.path, c.Node)
		}
		return d.mark(newMarker(c))
	}
	if err != nil {
		return fmt.Errorf("data directory %q: %w", d.path, err)
	}
	m, err := parseMarker(data)
	if err != nil {
		return fmt.Errorf("data directory %q: %s %w", d.path, markerName, err)
	}
	d.Marker = m
	grows := d.Cluster == (cluster.ID{}) && slices.Equal(c.Peers.IDs(), d.Founders)
	if err := d.compare(c, grows); err != nil || !grows {
		return err
	}
	m.Peers, m.Cluster = c.Peers, cluster.New(c.Peers, m.Shards)
	return d.mark(m)
}

// compare refuses a node that is not the one that the directory was created for. A node alone may grow: it becomes a cluster of one node.
func (d *Dir) compare(c Claim, grows bool) error {
	var differences []string
	differ := func(name string, was, is any) {
		differences = append(differences, fmt.Sprintf("%s was \"%v\" and is now \"%v\"", name, was, is))
	}
	if c.Node != 0 && !d.is(c.Node) {
		differ("--id", d.Node, c.Node)
	}
	if c.Shards != 0 && c.Shards != d.Shards {
		differ("--shards", d.Shards, c.Shards)
	}
	switch alone := d.Cluster == (cluster.ID{}); {
	case alone && c.Address != "" && !grows:
		differences = append(differences, fmt.Sprintf("it belongs to a single-node server, which can only become the first "+
			"node of a cluster (--peers %d=host:port), for other nodes to join", d.Node))
	case !alone && c.Address == "":
		differences = append(differences, "it belongs to a cluster node, but --peer-address is missing")
	}
	if len(differences) == 0 {
		return nil
	}
	return fmt.Errorf("data directory %q was created with different settings: %s: use the original settings or another --data-dir",
		d.path, strings.Join(differences, ", "))
}

// checkEmpty refuses a directory that holds something other than the beginnings of a data directory.
func (d *Dir) checkEmpty() error {
	entries, err := os.ReadDir(d.path)
	if err != nil {
		return fmt.Errorf("data directory %q: %w", d.path, err)
	}
	for _, e := range entries {
		switch e.Name() {
		case lockName, markerName + ".new", nextName + ".new", "lost+found":
		default:
			return fmt.Errorf("data directory %q contains %q but no %s, so it does not belong to sqsd: choose another --data-dir",
				d.path, e.Name(), markerName)
		}
	}
	return nil
}

// mark writes the marker so that it is there whole or as it was, and stays.
func (d *Dir) mark(m Marker) error {
	if err := d.write(markerName, m); err != nil {
		return fmt.Errorf("data directory %q: %w", d.path, err)
	}
	d.Marker = m
	return nil
}

// write writes a marker to a file.
func (d *Dir) write(file string, m Marker) error {
	data, err := m.encode()
	if err == nil {
		err = WriteFile(filepath.Join(d.path, file), 0o644, Bytes(data))
	}
	return err
}

// WriteFile makes a file of what write writes, so that it is there whole or as it was, and stays.
func WriteFile(name string, mode os.FileMode, write func(io.Writer) error) error {
	part := name + ".new"
	os.Remove(part) // one that is there may be open to others
	f, err := os.OpenFile(part, os.O_WRONLY|os.O_CREATE|os.O_EXCL, mode)
	if err != nil {
		return err
	}
	if err = write(f); err == nil {
		err = f.Sync()
	}
	if err = errors.Join(err, f.Close()); err == nil {
		err = os.Rename(part, name)
	}
	if err != nil {
		os.Remove(part)
		return err
	}
	return pebbledisk.SyncDir(vfs.Default, filepath.Dir(name))
}

// Bytes is for a file that has these.
func Bytes(data []byte) func(io.Writer) error {
	return func(w io.Writer) error {
		_, err := w.Write(data)
		return err
	}
}
