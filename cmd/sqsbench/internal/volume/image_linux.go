package volume

import (
	"errors"
	"os"

	"golang.org/x/sys/unix"
)

// NewImage creates a sparse file for the blocks of a volume: at a path, or in memory if the path is empty.
func NewImage(path string, size int64) (image *os.File, err error) {
	if path == "" {
		var fd int
		fd, err = unix.MemfdCreate("volume", unix.MFD_CLOEXEC)
		image = os.NewFile(uintptr(fd), "volume")
	} else {
		image, err = os.Create(path)
	}
	if err != nil {
		return nil, err
	}

	if err := image.Truncate(size); err != nil {
		return nil, errors.Join(err, image.Close())
	}
	return image, nil
}

// Preload writes an image back and reads it into the page cache, so that the machine's own disk stays out of the measurements.
func Preload(image *os.File) error {
	null, err := os.OpenFile(os.DevNull, os.O_WRONLY, 0)
	if err != nil {
		return err
	}
	defer null.Close()

	for at, end := int64(0), int64(0); err == nil; {
		if at < end {
			_, err = unix.Sendfile(int(null.Fd()), int(image.Fd()), &at, int(min(end-at, 1<<30)))
		} else if at, err = image.Seek(at, unix.SEEK_DATA); err == nil {
			end, err = image.Seek(at, unix.SEEK_HOLE)
		}
	}

	if errors.Is(err, unix.ENXIO) { // no more data
		return image.Sync()
	}
	return err
}

const sectorSize = 512

// overlay is a copy-on-write view of an image. Offsets and sizes are whole sectors. Both files may be the same.
type overlay struct {
	image, changes *os.File
	changed        []bool // by sector
}

func (o *overlay) read(data []byte, offset int64) error {
	for len(data) > 0 {
		sectors := o.changed[offset/sectorSize:]
		size := sectorSize
		for size < len(data) && sectors[size/sectorSize] == sectors[0] {
			size += sectorSize
		}

		source := o.image
		if sectors[0] {
			source = o.changes
		}
		if _, err := source.ReadAt(data[:size], offset); err != nil {
			return err
		}
		data = data[size:]
		offset += int64(size)
	}
	return nil
}

func (o *overlay) write(data []byte, offset int64) error {
	o.markChanged(offset, int64(len(data)))
	_, err := o.changes.WriteAt(data, offset)
	return err
}

func (o *overlay) zero(offset, size int64) error {
	o.markChanged(offset, size)
	return unix.Fallocate(int(o.changes.Fd()), unix.FALLOC_FL_PUNCH_HOLE|unix.FALLOC_FL_KEEP_SIZE, offset, size)
}

func (o *overlay) markChanged(offset, size int64) {
	for i := range size / sectorSize {
		o.changed[offset/sectorSize+i] = true
	}
}
