package volume

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"time"

	"golang.org/x/sys/unix"

	"sqsd/jepsen/harness"
)

// Volume is a mounted file system on an emulated device. It starts without limits. The caller must close it, also after an error.
type Volume struct {
	Cleanup
	Dir         string // the mount point
	EmulatorPID int

	device  string
	control *control
}

// Format creates a file system in an image, and mounts it at a new directory.
func Format(dir string, image *os.File) (*Volume, error) {
	v := &Volume{Dir: dir}
	if err := v.attach(image, image); err != nil {
		return v, err
	}
	// Lazy initialization would write during the measurement.
	if _, err := harness.Output("mkfs.ext4", "-q", "-O", "has_journal", "-E", "lazy_itable_init=0", v.device); err != nil {
		return v, err
	}
	return v, v.mount()
}

// Clone mounts the file system in an image at a new directory. The image stays unchanged.
func Clone(dir string, image *os.File) (*Volume, error) {
	v := &Volume{Dir: dir}
	size, err := image.Seek(0, io.SeekEnd)
	if err != nil {
		return v, err
	}

	changes, err := NewImage("", size)
	if err != nil {
		return v, err
	}
	defer changes.Close()

	if err := v.attach(image, changes); err != nil {
		return v, err
	}
	return v, v.mount()
}

// attach starts the emulator, and puts a loop device on its file.
func (v *Volume) attach(image, changes *os.File) error {
	controlFile, err := NewImage("", pageSize)
	if err != nil {
		return err
	}
	defer controlFile.Close()
	shared, err := mapControl(int(controlFile.Fd()))
	if err != nil {
		return err
	}
	v.Defer(func() error { return unix.Munmap(shared) })
	v.control, _ = view[control](shared)

	backing := v.Dir + ".blocks"
	if err := os.WriteFile(backing, nil, 0o600); err != nil {
		return err
	}
	defer os.Remove(backing)

	fuse, err := os.OpenFile("/dev/fuse", os.O_RDWR, 0)
	if err != nil {
		return err
	}
	options := fmt.Sprintf("fd=%d,rootmode=%o,user_id=%d,group_id=%d", fuse.Fd(), unix.S_IFREG, os.Getuid(), os.Getgid())
	if err := unix.Mount("sqsbench", backing, "fuse", 0, options); err != nil {
		return errors.Join(fmt.Errorf("mount %s: %w", backing, err), fuse.Close())
	}
	defer unix.Unmount(backing, unix.MNT_DETACH) // from then on, only the loop device keeps the mount and its emulator alive

	cmd, err := startEmulator(fuse, controlFile, image, changes)
	fuse.Close()
	if err != nil {
		return err
	}
	v.EmulatorPID = cmd.Process.Pid
	v.Defer(func() error {
		defer time.AfterFunc(releaseTimeout, func() { _ = cmd.Process.Kill() }).Stop()
		return cmd.Wait()
	})

	if err := v.addDevice(); err != nil {
		return fmt.Errorf("create a loop device: %w", err)
	}
	return v.configureDevice(backing)
}

// addDevice creates a loop device instead of taking a free one, which would keep the queue settings afterwards.
func (v *Volume) addDevice() error {
	devices, err := os.Open("/dev/loop-control")
	if err != nil {
		return err
	}
	v.Defer(devices.Close)

	const anyNumber = ^uintptr(0)
	number, _, errno := unix.Syscall(unix.SYS_IOCTL, devices.Fd(), unix.LOOP_CTL_ADD, anyNumber)
	if errno != 0 {
		return errno
	}
	v.device = fmt.Sprint("/dev/loop", number)
	v.Defer(release(v.device, func() error { return unix.IoctlSetInt(int(devices.Fd()), unix.LOOP_CTL_REMOVE, int(number)) }))
	return nil
}

func (v *Volume) configureDevice(backing string) error {
	file, err := os.OpenFile(backing, os.O_RDWR, 0)
	if err != nil {
		return err
	}
	defer file.Close()

	device, err := os.OpenFile(v.device, os.O_RDWR, 0)
	if err != nil {
		return err
	}
	v.Defer(device.Close)

	// Without direct I/O, the device would serve one request at a time.
	config := unix.LoopConfig{Fd: uint32(file.Fd()), Size: sectorSize}
	config.Info.Flags = unix.LO_FLAGS_DIRECT_IO | unix.LO_FLAGS_AUTOCLEAR
	if err := unix.IoctlLoopConfigure(int(device.Fd()), &config); err != nil {
		return fmt.Errorf("configure %s: %w", v.device, err)
	}

	queue := filepath.Join("/sys/block", filepath.Base(v.device), "queue")
	return errors.Join(set(queue, "scheduler", "none"), set(queue, "write_cache", "write through"), set(queue, "rotational", 0),
		set(queue, "max_sectors_kb", maxRequest>>10), set(queue, "read_ahead_kb", 128), set(queue, "nr_requests", queueDepth))
}

func (v *Volume) mount() error {
	if err := os.Mkdir(v.Dir, 0o700); err != nil {
		return err
	}
	v.Defer(func() error { return os.Remove(v.Dir) })

	if err := unix.Mount(v.device, v.Dir, "ext4", 0, ""); err != nil {
		return fmt.Errorf("mount %s: %w", v.device, err)
	}
	v.Defer(release(v.Dir, func() error {
		v.Limit(Limits{})
		return unix.Unmount(v.Dir, 0)
	}))
	return nil
}

// Limit sets the limits of later requests.
func (v *Volume) Limit(l Limits) {
	v.control.latency.Store(int64(l.Latency))
	v.control.bytesPerSecond.Store(l.BytesPerSecond)
	v.control.iops.Store(l.IOPS)
}

// Evict removes the volume's files from the page cache.
func (v *Volume) Evict() error {
	return filepath.WalkDir(v.Dir, func(path string, entry fs.DirEntry, err error) error {
		if err == nil && entry.Type().IsRegular() {
			var file *os.File
			if file, err = os.Open(path); err == nil {
				err = errors.Join(file.Sync(), unix.Fadvise(int(file.Fd()), 0, 0, unix.FADV_DONTNEED), file.Close())
			}
		}
		if errors.Is(err, fs.ErrNotExist) { // the server has deleted the file meanwhile
			return nil
		}
		return err
	})
}

// Trim releases the space that deleted files occupy in the image.
func (v *Volume) Trim() error {
	_, err := harness.Output("fstrim", v.Dir)
	return err
}

const releaseTimeout = 10 * time.Second

// release returns a cleanup step that retries while the kernel still uses the named resource.
func release(name string, try func() error) func() error {
	return func() error {
		for start := time.Now(); ; time.Sleep(harness.PollInterval) {
			err := try()
			if err == nil {
				return nil
			}
			if !errors.Is(err, unix.EBUSY) || time.Since(start) > releaseTimeout {
				return fmt.Errorf("release %s: %w", name, err)
			}
		}
	}
}

// set writes a kernel setting.
func set(dir, name string, value any) error {
	return os.WriteFile(filepath.Join(dir, name), fmt.Append(nil, value), 0)
}
