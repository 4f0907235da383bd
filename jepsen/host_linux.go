package jepsen

import (
	"encoding/binary"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"time"

	"sqsd/jepsen/disk"
)

// diskSize is the size of a host's disk. The node's reserve is a quarter of it, and its ballast an eighth.
const diskSize = 4 << 30

// Host is a node on its own emulated machine, with an address, and a disk and a clock that can fail.
type Host struct {
	*Node
	disk    *disk.Disk
	at      string // where the disk is mounted
	clock   string // the file with the node's clock offset
	unmount func() error
	logRead int64 // how much of the log SafetyAlarms has seen

	// busy is held by the fault that has stopped the node, or is about to.
	busy     sync.Mutex
	program  string
	cluster  []string // the flags for bootstrapping or joining
	settings []string // all other flags
	number   int      // the last known node ID; only membership faults use it
}

// NewHosts creates a network's hosts, each with a bootstrap member of one cluster, and starts nothing. It mounts their disks in dir, and
// their logs go to logDir.
func NewHosts(network *Network, program, dir, logDir string, settings ...string) (hosts []*Host, err error) {
	var peers []string
	for i := 1; i <= network.hosts; i++ {
		peers = append(peers, fmt.Sprintf("%d=%s", i, peerAddress(i)))
	}
	for i := 1; i <= network.hosts; i++ {
		name := fmt.Sprint(i)
		h := &Host{
			disk: disk.New(diskSize), at: filepath.Join(dir, name), clock: filepath.Join(dir, "clock"+name), program: program,
			cluster: []string{"--id", name, "--peers", strings.Join(peers, ",")},
		}
		h.settings = append([]string{"--insecure-peers", "--data-dir", h.data(), "--listen", Address(i) + ":80", "--open-access"}, settings...)
		h.Node = &Node{
			ID: i, Endpoint: "http://" + Address(i) + ":80", Process: NewProcess("", nil, filepath.Join(logDir, "node"+name+".log")),
		}
		h.arrange()
		if err := errors.Join(os.Mkdir(h.at, 0o755), h.mount(), h.SetClock(0)); err != nil {
			return nil, err
		}
		hosts = append(hosts, h)
	}
	return hosts, nil
}

func peerAddress(host int) string { return Address(host) + ":7000" }

func (h *Host) data() string { return filepath.Join(h.at, "data") }

// arrange applies the current binary and flags to the node's next start.
func (h *Host) arrange() {
	h.SetCommand(On(h.ID, "env", slices.Concat([]string{clockVariable + "=" + h.clock, h.program}, h.cluster, h.settings)...))
}

func (h *Host) mount() (err error) {
	if h.unmount, err = h.disk.Mount(h.at); err != nil {
		err = fmt.Errorf("cannot mount FUSE: %w", err)
	}
	return err
}

// LosePower kills the node and drops a random part of its unsynced writes.
func (h *Host) LosePower(random *rand.Rand) error {
	if err := errors.Join(h.Kill(), h.unmount()); err != nil {
		return err
	}
	h.disk.LoseUnsynced(random)
	return h.mount()
}

// SetClock sets the node's clock offset.
func (h *Host) SetClock(ahead time.Duration) error {
	file, err := os.OpenFile(h.clock, os.O_CREATE|os.O_WRONLY, 0o644)
	if err != nil {
		return err
	}
	_, err = file.Write(binary.NativeEndian.AppendUint64(nil, uint64(ahead.Milliseconds())))
	return errors.Join(err, file.Close())
}
