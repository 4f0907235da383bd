package volume

import (
	"os"
	"time"

	"golang.org/x/sync/errgroup"
	"golang.org/x/sys/unix"
)

// Usage counts the work of a device.
type Usage struct {
	Reads, Writes, BytesRead int64
	// Late is the total time by which the emulator missed the due times of these requests.
	Late time.Duration
}

// TakeUsage returns the usage since the previous call.
func (v *Volume) TakeUsage() Usage {
	c := v.control
	return Usage{c.reads.Swap(0), c.writes.Swap(0), c.bytesRead.Swap(0), time.Duration(c.late.Swap(0))}
}

// Probe reads the device with concurrent readers, bypassing the page cache, and returns the reads per second.
func (v *Volume) Probe(readers int, duration time.Duration) (float64, error) {
	device, err := os.OpenFile(v.device, os.O_RDONLY|unix.O_DIRECT, 0)
	if err != nil {
		return 0, err
	}
	defer device.Close()

	aligned, err := unix.Mmap(-1, 0, pageSize, unix.PROT_READ|unix.PROT_WRITE, unix.MAP_PRIVATE|unix.MAP_ANON)
	if err != nil {
		return 0, err
	}
	defer unix.Munmap(aligned)

	v.TakeUsage()
	start := time.Now()
	var group errgroup.Group
	for range readers {
		group.Go(func() (err error) {
			for err == nil && time.Since(start) < duration {
				_, err = device.ReadAt(aligned, 0)
			}
			return err
		})
	}

	err = group.Wait()
	return float64(v.TakeUsage().Reads) / time.Since(start).Seconds(), err
}
