package datadir

import (
	"crypto/rand"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"

	"github.com/cockroachdb/pebble/v2/vfs"

	"sqsd/cmd/internal/text"
	"sqsd/node/daemon"
	"sqsd/node/disk/pebbledisk"
	"sqsd/node/topology"
	"sqsd/node/topology/cluster"
)

// SocketName is the name of the admin socket. A node that waits to join has it before it has metadata.
const SocketName = "admin.sock"

const lockName = "LOCK"

// Claim is the identity that a node's settings specify.
type Claim struct {
	Node   topology.NodeID // 0 if not given
	Shards int             // 0 if not given
	Peers  cluster.Peers   // bootstrap members; empty if not given
	// Address is the node's peer address. It is empty for a single-node server.
	Address string
}

// Dir is a locked data directory.
type Dir struct {
	Metadata
	// Defects describes what [Open] or [OpenStopped] has found wrong with the node metadata. A start repairs all of it, unless
	// Node is 0.
	Defects []string
	// DeletedBallast is true if [Open] has found the disk full, and has deleted the ballast file.
	DeletedBallast bool

	live    *liveFS
	path    string
	lock    io.Closer
	editing sync.Mutex // serializes changes of the metadata file
	stored  Metadata   // the latest content of that file
}

// Open locks the directory, and creates it if necessary. It commits staged metadata that an earlier process left behind.
func Open(path string) (*Dir, error) {
	if err := pebbledisk.MakeDir(vfs.Default, path); err != nil {
		return nil, fmt.Errorf("cannot create data directory %q: %w", path, explainMkdir(err))
	}

	lock, err := pebbledisk.LockDir(vfs.Default, path)
	if errors.Is(err, pebbledisk.ErrLocked) {
		return nil, fmt.Errorf("data directory %q is in use by another sqsd: stop that process or choose another --data-dir", path)
	}
	if err != nil {
		return nil, fmt.Errorf("cannot lock data directory %q: %w", path, err)
	}

	d := &Dir{path: path, lock: lock, live: newLiveFS()}
	err = d.freeBallast() // first, because a rejoin and the repair of the metadata need space too
	if err == nil {
		err = d.resumeCommit()
	}
	if err != nil {
		return nil, errors.Join(err, lock.Close())
	}
	return d, nil
}

// readMetadata tolerates any editor's encoding, because a startup error can tell the operator to recreate the file.
func readMetadata(dir string) ([]byte, error) {
	content, err := text.ReadFile(filepath.Join(dir, metadataName), 1<<20)
	return []byte(content), err
}

// OpenStopped locks the existing directory of a stopped node, whichever node owns it. If both the metadata and the log are lost, the
// owner is unknown: Node is 0, and Shards is an estimate that suffices to read the state store.
func OpenStopped(path string) (*Dir, error) {
	if _, err := readMetadata(path); pebbledisk.IsDenied(err) {
		return nil, fmt.Errorf("cannot read data directory %q: %w", path, err)
	} else if !isDataDir(path) {
		return nil, fmt.Errorf("%q is not a data directory: %w", path, err)
	}

	lock, err := pebbledisk.LockDir(vfs.Default, path)
	if errors.Is(err, pebbledisk.ErrLocked) {
		return nil, fmt.Errorf("data directory %q is in use: stop the server first", path)
	}
	if err != nil {
		return nil, fmt.Errorf("cannot lock data directory %q: %w", path, err)
	}

	d := &Dir{path: path, lock: lock}
	err = d.Inspect(func(e daemon.MetadataEvidence) (err error) {
		var defect error
		if d.Metadata, defect, err = e.Resolve(); defect != nil {
			d.Defects = append(d.Defects, defect.Error())
		}
		d.checkStaged(e)
		return err
	})

	if found := (*metadataError)(nil); errors.Is(err, errLogLost) && errors.As(err, &found) {
		d.Shards = max(1, found.shards.Max)
		d.Defects = append(d.Defects, found.Error())
		err = nil
	} else if errors.Is(err, ErrCorrupt) {
		err = AdviseCorrupt(err, path)
	}
	if err != nil {
		return nil, errors.Join(err, lock.Close())
	}
	return d, nil
}

// Close unlocks the directory.
func (d *Dir) Close() error { return d.lock.Close() }

// Claim verifies that the directory belongs to the node, or writes the metadata if the directory is new.
func (d *Dir) Claim(c Claim) error {
	data, err := readMetadata(d.path)
	if errors.Is(err, fs.ErrNotExist) {
		if err := d.checkEmpty(); err != nil {
			return err
		}
		switch {
		case len(c.Peers) > 0:
		case c.Address != "":
			return fmt.Errorf("data directory %q %w", d.path, daemon.ErrNew)
		case c.Node != 0: // the operator intends a cluster, and would get a single-node server
			return fmt.Errorf("data directory %q is new, and --id %d is given without --peers: add --peers to start a cluster; "+
				"omit --id to join one with --join or to run a single-node server", d.path, c.Node)
		}
		return d.setMetadata(newMetadata(c))
	}
	if err != nil {
		return fmt.Errorf("data directory %q: %w", d.path, err)
	}

	m, err := daemon.DecodeMetadata(data)
	if err != nil {
		return fmt.Errorf("data directory %q: %w", d.path, err)
	}
	d.Metadata = m
	d.stored = m

	grows := d.Cluster == (cluster.ID{}) && slices.Equal(c.Peers.IDs(), d.BootstrapMembers)
	if err := d.compare(c, grows); err != nil || !grows {
		return err
	}
	m.Peers = c.Peers
	m.Cluster = cluster.New(c.Peers, m.Shards).Unique(rand.Reader).WithLineageOf(m.Server)
	return d.setMetadata(m)
}

// compare rejects settings that differ from the metadata. With grows, a single-node server becomes a cluster of one node.
func (d *Dir) compare(c Claim, grows bool) error {
	var differences []string
	differ := func(name string, was, is any) {
		differences = append(differences, fmt.Sprintf("%s was \"%v\" and is now \"%v\"", name, was, is))
	}

	if c.Node != 0 && c.Node != d.Node && !slices.Contains(d.FormerIDs, c.Node) {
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

// systemFiles are the names without a leading dot, in lower case, that appear in a directory which its user considers empty.
var systemFiles = []string{
	"lost+found", "aquota.user", "aquota.group", // Linux
	"icon\r",                                                                // macOS
	"desktop.ini", "thumbs.db", "$recycle.bin", "system volume information", // Windows
	"@eadir", "#recycle", "#snapshot", "@recycle", "~snapshot", // file servers
}

// isSystemFile reports whether an entry of the directory belongs to the operating system, the volume or a tool. sqsd never touches it.
func isSystemFile(name string) bool {
	return strings.HasPrefix(name, ".") || slices.Contains(systemFiles, strings.ToLower(name))
}

// checkEmpty rejects a directory that holds anything but a partially initialized data directory.
func (d *Dir) checkEmpty() error {
	entries, err := os.ReadDir(d.path)
	if err != nil {
		return fmt.Errorf("data directory %q: %w", d.path, err)
	}

	own := []string{lockName, SocketName, metadataName + ".new", nextName, nextName + ".new", QuarantineDir}
	for _, e := range entries {
		if !slices.Contains(own, e.Name()) && !isSystemFile(e.Name()) {
			return fmt.Errorf("data directory %q contains %q but no %s, so it does not belong to sqsd: choose another --data-dir",
				d.path, e.Name(), metadataName)
		}
	}
	return nil
}

// setMetadata replaces the metadata atomically and durably.
func (d *Dir) setMetadata(m Metadata) error {
	if err := d.write(metadataName, m); err != nil {
		return fmt.Errorf("data directory %q: %w", d.path, err)
	}
	d.Metadata = m
	d.stored = m
	return nil
}

// write writes metadata to a file.
func (d *Dir) write(file string, m Metadata) error {
	return WriteFile(filepath.Join(d.path, file), 0o644, Bytes(m.Encode()))
}

// WriteFile atomically and durably replaces a file with the output of write.
func WriteFile(name string, mode os.FileMode, write func(io.Writer) error) error {
	part := name + ".new"
	os.Remove(part) // a leftover file may have wider permissions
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

// Bytes returns a function for [WriteFile] that writes data.
func Bytes(data []byte) func(io.Writer) error {
	return func(w io.Writer) error {
		_, err := w.Write(data)
		return err
	}
}
