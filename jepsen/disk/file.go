package disk

import (
	"maps"
	"math/rand/v2"
)

const pageSize = 4096

// file is a file or a directory.
type file struct {
	ino  uint64
	mode uint32
	// entries is nil unless the file is a directory.
	entries, syncedEntries map[string]*file

	pages    map[int64][]byte // absent pages read as zeros
	size     int64
	reserved int64 // preallocated space

	// unsynced has the last synced content of each page that was written since, or nil for a new page.
	unsynced           map[int64][]byte
	syncedSize         int64
	reservedWhenSynced int64
}

func newFile(ino uint64, mode uint32, isDirectory bool) *file {
	f := &file{ino: ino, mode: mode}
	if isDirectory {
		f.entries = map[string]*file{}
	} else {
		f.pages = map[int64][]byte{}
		f.unsynced = map[int64][]byte{}
	}
	return f
}

// space returns the disk space that the file uses.
func (f *file) space() int64 { return max(f.reserved, (f.size+pageSize-1)/pageSize*pageSize) }

// read fills b from an offset, and returns the number of bytes read.
func (f *file) read(b []byte, from int64) int {
	n := int(max(0, min(int64(len(b)), f.size-from)))
	for done := 0; done < n; {
		at := from + int64(done)
		page := f.pages[at/pageSize]
		part := b[done:min(n, done+int(pageSize-at%pageSize))]
		if page == nil {
			clear(part)
		} else {
			copy(part, page[at%pageSize:])
		}
		done += len(part)
	}
	return n
}

func (f *file) write(b []byte, to int64) {
	for done := 0; done < len(b); {
		at := to + int64(done)
		done += copy(f.change(at / pageSize)[at%pageSize:], b[done:])
	}
	f.size = max(f.size, to+int64(len(b)))
}

// change returns a writable page.
func (f *file) change(number int64) []byte {
	page := f.pages[number]
	if _, changed := f.unsynced[number]; changed && page != nil {
		return page
	} else if !changed {
		f.unsynced[number] = page
	}

	page = append(make([]byte, 0, pageSize), page...)[:pageSize]
	f.pages[number] = page
	return page
}

func (f *file) truncate(size int64) {
	if size < f.size {
		if size%pageSize != 0 {
			clear(f.change(size / pageSize)[size%pageSize:])
		}
		for number, page := range f.pages {
			if number*pageSize >= size {
				if _, changed := f.unsynced[number]; !changed {
					f.unsynced[number] = page
				}
				delete(f.pages, number)
			}
		}
		f.reserved = min(f.reserved, size)
	}
	f.size = size
}

// sync makes the file's contents durable.
func (f *file) sync() {
	f.syncedEntries = maps.Clone(f.entries)
	clear(f.unsynced)
	f.syncedSize, f.reservedWhenSynced = f.size, f.reserved
}

// crash randomly drops or keeps the unsynced changes of this file and of each file below it.
func (f *file) crash(random *rand.Rand, seen map[*file]bool) {
	if seen[f] {
		return
	}
	seen[f] = true
	if random.IntN(2) == 0 {
		f.revert()
	}
	f.sync()

	for _, name := range sorted(f.entries) {
		f.entries[name].crash(random, seen)
	}
}

// revert restores the last synced state.
func (f *file) revert() {
	if f.entries != nil {
		f.entries = maps.Clone(f.syncedEntries)
		if f.entries == nil {
			f.entries = map[string]*file{}
		}
		return
	}

	for number, page := range f.unsynced {
		if page == nil {
			delete(f.pages, number)
		} else {
			f.pages[number] = page
		}
	}
	f.size, f.reserved = f.syncedSize, f.reservedWhenSynced
}
