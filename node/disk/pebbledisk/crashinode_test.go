package pebbledisk

import (
	"maps"
	"path"
	"slices"
)

// inode is a file or directory of a crashFS. It holds the durable state and the ordered list of changes since the last sync.
type inode struct {
	data   []byte  // synced file data
	writes []write // unsynced writes
	size   int     // file size, including unsynced writes

	synced  map[string]*inode // synced directory entries; nil for a file
	now     map[string]*inode // current entries: synced with changes applied
	changes []change          // unsynced directory operations
}

type write struct {
	at    int
	bytes []byte
}

// change is the set of directory entries that one operation updates atomically.
type change []entry

// entry binds a name to an inode. A nil inode removes the name.
type entry struct {
	name  string
	inode *inode
}

func newDir() *inode { return &inode{synced: map[string]*inode{}, now: map[string]*inode{}} }

// enter updates directory entries. A crash preserves either all of these updates or none.
func (n *inode) enter(entries ...entry) {
	c := change(entries)
	n.changes = append(n.changes, c)
	c.apply(n.now)
}

func (c change) apply(entries map[string]*inode) {
	for _, e := range c {
		if e.inode == nil {
			delete(entries, e.name)
		} else {
			entries[e.name] = e.inode
		}
	}
}

func (e entry) String() string {
	if e.inode == nil {
		return "no " + e.name
	}
	return e.name
}

func (n *inode) write(at int, p []byte) {
	n.writes = append(n.writes, write{at, slices.Clone(p)})
	n.size = max(n.size, at+len(p))
}

func (n *inode) sync() {
	for _, w := range n.writes {
		n.data = put(n.data, w.at, w.bytes)
	}
	n.synced = maps.Clone(n.now)
	n.writes, n.changes = nil, nil
}

// content returns the file data, including unsynced writes.
func (n *inode) content() []byte {
	data := slices.Clone(n.data)
	for _, w := range n.writes {
		data = put(data, w.at, w.bytes)
	}
	return data
}

// put writes p into data at offset at, extending data with zeros if necessary.
func put(data []byte, at int, p []byte) []byte {
	if end := at + len(p); end > len(data) {
		data = slices.Grow(data, end-len(data))
		clear(data[len(data):end])
		data = data[:end]
	}
	copy(data[at:], p)
	return data
}

// each calls f for every file in the tree at n, in sorted order.
func (n *inode) each(at string, f func(at string, n *inode)) {
	for _, name := range slices.Sorted(maps.Keys(n.now)) {
		if child := n.now[name]; child.now != nil {
			child.each(path.Join(at, name), f)
		} else {
			f(path.Join(at, name), child)
		}
	}
}
