package volume

import (
	"cmp"
	"errors"
	"io"
	"os"
	"os/exec"
	"runtime"
	"slices"
	"sync/atomic"
	"time"
	"unsafe"

	"golang.org/x/sys/unix"
)

// EmulatorCommand is the argument with which a volume starts this executable. The program must then call [Emulate].
const EmulatorCommand = "emulate-volume"

// The emulator inherits these files.
const (
	fuseFD = 3 + iota
	controlFD
	imageFD
	changesFD
)

const (
	pageSize   = 4096
	maxRequest = 256 << 10 // the bytes that count as one I/O operation
	queueDepth = 64
)

// control is the memory that a volume shares with its emulator.
type control struct {
	iops, bytesPerSecond, latency  atomic.Int64
	reads, writes, bytesRead, late atomic.Int64
}

func mapControl(fd int) ([]byte, error) {
	return unix.Mmap(fd, 0, pageSize, unix.PROT_READ|unix.PROT_WRITE, unix.MAP_SHARED)
}

// startEmulator starts a process, because one that served its own mount could deadlock when it exits.
func startEmulator(fuse, control, image, changes *os.File) (*exec.Cmd, error) {
	cmd := exec.Command("/proc/self/exe", EmulatorCommand)
	cmd.ExtraFiles = []*os.File{fuse, control, image, changes}
	cmd.Stderr = os.Stderr
	cmd.SysProcAttr = &unix.SysProcAttr{Setsid: true} // the unmount after Ctrl-C needs the emulator

	started := make(chan error)
	go func() {
		// A device does not wait for a busy CPU. The emulator inherits these settings from this thread, which ends with the goroutine.
		// They are optional: without them, Usage.Late is higher.
		runtime.LockOSThread()
		_ = unix.Prctl(unix.PR_SET_TIMERSLACK, 1, 0, 0, 0)
		_ = unix.SchedSetAttr(0, &unix.SchedAttr{Policy: unix.SCHED_RR, Priority: 1}, 0)
		started <- cmd.Start()
	}()
	return cmd, <-started
}

type emulator struct {
	control  *control
	blocks   overlay
	throttle throttle
	started  time.Time
	pending  []transfer // in order of due time
	request  []byte
	response []byte
}

// transfer is a read or write whose response is delayed.
type transfer struct {
	transferRequest
	due time.Duration
}

// Emulate serves the backing file of one volume until the kernel releases it.
func Emulate() error {
	image := os.NewFile(imageFD, "image")
	changes := os.NewFile(changesFD, "changes")
	size, err1 := image.Seek(0, io.SeekEnd)
	shared, err2 := mapControl(controlFD)
	err := errors.Join(err1, err2, unix.SetNonblock(fuseFD, true))
	if err != nil {
		return err
	}

	e := emulator{blocks: overlay{image, changes, make([]bool, size/sectorSize)}, started: time.Now(),
		request: make([]byte, maxRequest+pageSize), response: make([]byte, maxRequest+pageSize)}
	e.control, _ = view[control](shared)

	for err == nil {
		err = e.step()
	}
	if errors.Is(err, unix.ENODEV) || errors.Is(err, unix.ECONNABORTED) { // unmounted before or during a read
		return nil
	}
	return err
}

// step completes one transfer, or serves one request, or waits until either is possible.
func (e *emulator) step() error {
	wait := time.Second
	if len(e.pending) > 0 {
		next := e.pending[0]
		wait = next.due - time.Since(e.started)
		if wait <= 0 {
			e.pending = slices.Delete(e.pending, 0, 1)
			e.control.late.Add(int64(-wait))
			return e.complete(next)
		}
	}

	if !awaitRequest(wait) {
		return nil
	}
	switch _, err := unix.Read(fuseFD, e.request); err {
	case nil:
		return e.serve()
	case unix.EAGAIN, unix.EINTR:
		return nil
	default:
		return err
	}
}

// awaitRequest uses the kernel's timer, because Go's round up to a millisecond. The raw call keeps the runtime from waking other threads.
func awaitRequest(limit time.Duration) bool {
	poll := unix.PollFd{Fd: fuseFD, Events: unix.POLLIN}
	timeout := unix.NsecToTimespec(int64(limit))
	_, _, _ = unix.RawSyscall6(unix.SYS_PPOLL, uintptr(unsafe.Pointer(&poll)), 1, uintptr(unsafe.Pointer(&timeout)), 0, 0, 0)
	return poll.Revents != 0
}

func (e *emulator) serve() error {
	header, _ := view[requestHeader](e.request)
	_, body := view[responseHeader](e.response)
	var size int

	switch header.opcode {
	case opRead, opWrite:
		return e.begin(view[transferRequest](e.request))
	case opFallocate: // the loop device discards or zeroes blocks
		request, _ := view[fallocateRequest](e.request)
		if err := e.blocks.zero(request.offset, request.size); err != nil {
			return err
		}
	case opInit:
		size = put(body, initResponse{major: 7, minor: 36, flags: initAsyncRead | initBigWrites | initAsyncDirectIO | initMaxPages,
			maxBackground: 8 * queueDepth, congestion: 8 * queueDepth, maxWrite: maxRequest, maxPages: maxRequest / pageSize})
	case opGetattr:
		size = put(body, attrResponse{validSeconds: 1 << 20, inode: 1, size: int64(len(e.blocks.changed)) * sectorSize,
			mode: unix.S_IFREG | 0o600, links: 1})
	case opOpen:
		size = put(body, openResponse{flags: openDirectIO | openParallelWrites})
	case opStatfs:
		size = put(body, statfsResponse{blockSize: pageSize})
	case opForget, opBatchForget, opInterrupt:
		return nil // these have no response
	default:
		return e.respond(header.id, unix.ENOSYS, 0)
	}

	return e.respond(header.id, 0, size)
}

func (e *emulator) begin(request *transferRequest, data []byte) error {
	limits := Limits{e.control.iops.Load(), e.control.bytesPerSecond.Load(), time.Duration(e.control.latency.Load())}
	due := e.throttle.due(limits, time.Since(e.started), int64(request.size))

	i, _ := slices.BinarySearchFunc(e.pending, due, func(t transfer, due time.Duration) int { return cmp.Compare(t.due, due) })
	e.pending = slices.Insert(e.pending, i, transfer{*request, due})
	if request.opcode == opWrite {
		return e.blocks.write(data[:request.size], request.offset)
	}
	return nil
}

func (e *emulator) complete(t transfer) error {
	_, body := view[responseHeader](e.response)
	if t.opcode == opWrite {
		e.control.writes.Add(1)
		return e.respond(t.id, 0, put(body, writeResponse{size: t.size}))
	}

	e.control.reads.Add(1)
	e.control.bytesRead.Add(int64(t.size))
	if err := e.blocks.read(body[:t.size], t.offset); err != nil {
		return err
	}
	return e.respond(t.id, 0, int(t.size))
}

// respond sends e.response, which already has a body of the given size.
func (e *emulator) respond(id uint64, status unix.Errno, size int) error {
	size += int(unsafe.Sizeof(responseHeader{}))
	put(e.response, responseHeader{uint32(size), -int32(status), id})
	if _, err := unix.Write(fuseFD, e.response[:size]); err != unix.ENOENT { // which means that the request was aborted
		return err
	}
	return nil
}
