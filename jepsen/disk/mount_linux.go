package disk

import (
	"context"
	"os"
	"path/filepath"
	"strconv"
	"syscall"
	"time"

	"github.com/hanwen/go-fuse/v2/fs"
	"github.com/hanwen/go-fuse/v2/fuse"
)

// Mount mounts the disk at a directory. The returned function unmounts it, and requires that no process uses it.
func (d *Disk) Mount(at string) (unmount func() error, err error) {
	syscall.ForkLock.RLock()
	defer syscall.ForkLock.RUnlock()
	forever := 24 * time.Hour // all changes go through the kernel

	server, err := fs.Mount(at, &node{disk: d, file: d.root}, &fs.Options{
		EntryTimeout: &forever, AttrTimeout: &forever, RootStableAttr: &fs.StableAttr{Ino: d.root.ino},
		MountOptions: fuse.MountOptions{DirectMountStrict: true, DisableXAttrs: true, FsName: "jepsen", Name: "jepsen", MaxWrite: 1 << 20},
	})
	if err != nil {
		return nil, err
	}
	return server.Unmount, keepDevices()
}

// keepDevices prevents later child processes from inheriting the FUSE connections. They would keep them open after this process exits, and
// pending requests would hang.
func keepDevices() error {
	const own = "/proc/self/fd"
	open, err := os.ReadDir(own)
	if err != nil {
		return err
	}

	for _, file := range open {
		if name, _ := os.Readlink(filepath.Join(own, file.Name())); name == "/dev/fuse" {
			descriptor, err := strconv.Atoi(file.Name())
			if err != nil {
				return err
			}
			syscall.CloseOnExec(descriptor)
		}
	}
	return nil
}

// node is a file as the kernel sees it.
type node struct {
	fs.Inode
	disk *Disk
	file *file
}

var _ interface {
	fs.NodeStatfser
	fs.NodeLookuper
	fs.NodeReaddirer
	fs.NodeMkdirer
	fs.NodeMknoder
	fs.NodeCreater
	fs.NodeLinker
	fs.NodeUnlinker
	fs.NodeRmdirer
	fs.NodeRenamer
	fs.NodeGetattrer
	fs.NodeSetattrer
	fs.NodeOpener
	fs.NodeReader
	fs.NodeWriter
	fs.NodeAllocater
	fs.NodeFsyncer
} = (*node)(nil)

func (n *node) lock() (unlock func()) {
	n.disk.mu.Lock()
	return n.disk.mu.Unlock
}

// Statfs reports the total and free space.
func (n *node) Statfs(_ context.Context, out *fuse.StatfsOut) syscall.Errno {
	defer n.lock()()
	out.Bsize = pageSize
	out.Frsize = pageSize
	out.NameLen = 255
	out.Blocks = uint64(n.disk.size / pageSize)
	out.Bfree = uint64(n.disk.free() / pageSize)
	out.Bavail = out.Bfree
	out.Files, out.Ffree = 1<<20, 1<<20
	return 0
}

func (n *node) attributes(out *fuse.Attr) {
	out.Ino = n.file.ino
	out.Mode = n.file.mode
	out.Size = uint64(n.file.size)
	out.Blksize = pageSize
	out.Nlink = 1
	out.Blocks = uint64(n.file.space() / 512)
}

// child is the kernel's view of a file in this directory.
func (n *node) child(ctx context.Context, f *file, out *fuse.EntryOut) *fs.Inode {
	child := &node{disk: n.disk, file: f}
	child.attributes(&out.Attr)
	return n.NewInode(ctx, child, fs.StableAttr{Mode: f.mode & syscall.S_IFMT, Ino: f.ino})
}

// add creates a file in this directory.
func (n *node) add(ctx context.Context, name string, mode uint32, out *fuse.EntryOut) (*fs.Inode, syscall.Errno) {
	defer n.lock()()
	if n.file.entries[name] != nil {
		return nil, syscall.EEXIST
	}
	f := n.disk.create(mode, mode&syscall.S_IFMT == syscall.S_IFDIR)
	n.file.entries[name] = f
	return n.child(ctx, f, out), 0
}

// Lookup finds a file in this directory.
func (n *node) Lookup(ctx context.Context, name string, out *fuse.EntryOut) (*fs.Inode, syscall.Errno) {
	defer n.lock()()
	f := n.file.entries[name]
	if f == nil {
		return nil, syscall.ENOENT
	}
	return n.child(ctx, f, out), 0
}

// Readdir lists this directory.
func (n *node) Readdir(context.Context) (fs.DirStream, syscall.Errno) {
	defer n.lock()()
	var list []fuse.DirEntry
	for _, name := range sorted(n.file.entries) {
		f := n.file.entries[name]
		list = append(list, fuse.DirEntry{Name: name, Mode: f.mode, Ino: f.ino})
	}
	return fs.NewListDirStream(list), 0
}

// Mkdir creates a directory.
func (n *node) Mkdir(ctx context.Context, name string, mode uint32, out *fuse.EntryOut) (*fs.Inode, syscall.Errno) {
	return n.add(ctx, name, mode|syscall.S_IFDIR, out)
}

// Mknod creates a socket or a file.
func (n *node) Mknod(ctx context.Context, name string, mode, _ uint32, out *fuse.EntryOut) (*fs.Inode, syscall.Errno) {
	return n.add(ctx, name, mode, out)
}

// Create creates and opens a file.
func (n *node) Create(
	ctx context.Context, name string, _, mode uint32, out *fuse.EntryOut,
) (*fs.Inode, fs.FileHandle, uint32, syscall.Errno) {
	inode, errno := n.add(ctx, name, mode|syscall.S_IFREG, out)
	return inode, nil, fuse.FOPEN_KEEP_CACHE, errno
}

// Link creates a hard link.
func (n *node) Link(ctx context.Context, target fs.InodeEmbedder, name string, out *fuse.EntryOut) (*fs.Inode, syscall.Errno) {
	defer n.lock()()
	f := target.(*node).file
	n.file.entries[name] = f
	return n.child(ctx, f, out), 0
}

// Unlink removes a directory entry.
func (n *node) Unlink(_ context.Context, name string) syscall.Errno {
	defer n.lock()()
	delete(n.file.entries, name)
	return 0
}

// Rmdir removes an empty directory.
func (n *node) Rmdir(_ context.Context, name string) syscall.Errno {
	defer n.lock()()
	if len(n.file.entries[name].entries) > 0 {
		return syscall.ENOTEMPTY
	}
	delete(n.file.entries, name)
	return 0
}

// Rename renames a file, replacing any existing target.
func (n *node) Rename(_ context.Context, name string, to fs.InodeEmbedder, newName string, flags uint32) syscall.Errno {
	if flags != 0 {
		return syscall.EINVAL
	}
	defer n.lock()()
	f := n.file.entries[name]
	there := to.(*node).file.entries
	if old := there[newName]; old != nil && len(old.entries) > 0 {
		return syscall.ENOTEMPTY
	}
	delete(n.file.entries, name)
	there[newName] = f
	return 0
}

// Getattr returns the file's attributes.
func (n *node) Getattr(_ context.Context, _ fs.FileHandle, out *fuse.AttrOut) syscall.Errno {
	defer n.lock()()
	n.attributes(&out.Attr)
	return 0
}

// Setattr changes size and mode.
func (n *node) Setattr(_ context.Context, _ fs.FileHandle, in *fuse.SetAttrIn, out *fuse.AttrOut) syscall.Errno {
	defer n.lock()()
	if size, ok := in.GetSize(); ok {
		n.file.truncate(int64(size))
	}
	if mode, ok := in.GetMode(); ok {
		n.file.mode = n.file.mode&syscall.S_IFMT | mode&^syscall.S_IFMT
	}
	n.attributes(&out.Attr)
	return 0
}

// Open opens a file.
func (n *node) Open(context.Context, uint32) (fs.FileHandle, uint32, syscall.Errno) {
	return nil, fuse.FOPEN_KEEP_CACHE, 0
}

// Read reads from an offset.
func (n *node) Read(_ context.Context, _ fs.FileHandle, b []byte, from int64) (fuse.ReadResult, syscall.Errno) {
	defer n.lock()()
	return fuse.ReadResultData(b[:n.file.read(b, from)]), 0
}

// Write writes at an offset, unless the disk is full.
func (n *node) Write(_ context.Context, _ fs.FileHandle, b []byte, to int64) (uint32, syscall.Errno) {
	n.disk.wait()
	defer n.lock()()
	if end := to + int64(len(b)); end > n.file.space() && end-n.file.space() > n.disk.free() {
		return 0, syscall.ENOSPC
	}
	n.file.write(b, to)
	return uint32(len(b)), 0
}

// keepSize is the mode of an allocation that does not change the file's size.
const keepSize = 1

// Allocate preallocates space for a file.
func (n *node) Allocate(_ context.Context, _ fs.FileHandle, from, length uint64, mode uint32) syscall.Errno {
	if mode&^keepSize != 0 {
		return syscall.EOPNOTSUPP
	}
	defer n.lock()()
	end := int64(from + length)
	if end-n.file.space() > n.disk.free() {
		return syscall.ENOSPC
	}
	n.file.reserved = max(n.file.reserved, end)
	if mode != keepSize {
		n.file.size = max(n.file.size, end)
	}
	return 0
}

// Fsync makes a file's or a directory's contents durable.
func (n *node) Fsync(context.Context, fs.FileHandle, uint32) syscall.Errno {
	n.disk.wait()
	defer n.lock()()
	n.file.sync()
	return 0
}
