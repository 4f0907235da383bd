package repair

import (
	"cmp"
	"errors"
	"fmt"
	"strings"

	"github.com/cockroachdb/pebble/v2/vfs"

	"sqsd/cmd/internal/text"
	"sqsd/cmd/sqsd/internal/config/value"
	"sqsd/cmd/sqsd/internal/server/datadir"
	"sqsd/node/codec"
	"sqsd/node/disk"
	"sqsd/node/queue"
	"sqsd/node/replica"
	"sqsd/node/salvage"
	"sqsd/node/store"
	"sqsd/node/topology"
	"sqsd/node/topology/cluster"
)

// Findings is the result of checking a node's data.
type Findings struct {
	// Metadata describes what is wrong with sqsd.json; it is empty if nothing is.
	Metadata string `json:"marker,omitempty"`
	// Log and State describe corruption in each store; they are empty if there is none.
	Log   string `json:"log"`
	State string `json:"state"`
	// Unverified is "log" or "state" if that store could not be checked in full, because the other one is corrupt.
	Unverified string `json:"unverified,omitempty"`
	// Queues are the affected queues, as far as the state store is readable.
	Queues []queue.Corruption `json:"queues"`
	// Next tells the operator what to do.
	Next string `json:"next"`
}

// IsIntact reports whether the check found no corruption.
func (f *Findings) IsIntact() bool { return f.Metadata == "" && f.hasIntactStores() }

func (f *Findings) hasIntactStores() bool { return f.Log == "" && f.State == "" && len(f.Queues) == 0 }

// Verdicts describes the two stores to the operator.
func (f *Findings) Verdicts() (log, state string) {
	log, state = "intact", "intact"
	switch f.Unverified {
	case "log":
		log = "not verified, because the state is corrupt"
	case "state":
		state = "not verified, because the log is corrupt"
	}
	return cmp.Or(f.Log, log), cmp.Or(f.State, state)
}

// Check reads and verifies all data of a stopped node.
func Check(path string) (*Findings, error) {
	path = value.ResolveParents(path)
	dir, err := datadir.OpenStopped(path)
	if err != nil {
		return nil, err
	}
	defer dir.Close()

	f := &Findings{Metadata: strings.Join(dir.Defects, "; ")}
	if err := f.check(path, dir.Shards); err != nil {
		return nil, err
	}

	switch alone := dir.Cluster == (cluster.ID{}); {
	case f.IsIntact():
		f.Next = "no action is needed"
	case dir.Node == 0:
		f.Next = fmt.Sprintf(`start a cluster node with --join or --peers, and it rejoins. On a single-node server, restore a backup, or `+
			`save the readable data with "sqsd export %s FILE"`, text.ShellQuote(path))
	case f.hasIntactStores():
		f.Next = "start the server: it repairs the node metadata, and no data is lost"
	case !alone:
		f.Next = fmt.Sprintf(`start the node: it rejoins the cluster and copies the data from its peers. If they are lost, do not recover `+
			`from this node: run "sqsd export %s FILE", and import FILE into a new cluster`, text.ShellQuote(path))
	case f.Log == "":
		f.Next = "start the server: it drops the unreadable messages and serves the rest"
	default:
		f.Next = fmt.Sprintf(`restore a backup, or save the readable data with "sqsd export %s FILE": see "Data corruption" in `+
			"docs/troubleshoot/data-loss.md", text.ShellQuote(path))
	}
	return f, nil
}

// LogDamage describes corruption of the log, which [Run] cannot repair. It returns "" if there is none, or if the stores are still open.
func LogDamage(path string, shards int) string {
	var f Findings
	if f.check(path, shards) != nil {
		return ""
	}
	return f.Log
}

// check reads the stores. It returns an error if they cannot be opened for a reason other than corruption.
func (f *Findings) check(path string, shards int) error {
	log, err := openLog(path)
	if err != nil {
		f.Log = err.Error()
		f.Unverified = "state"
		return unlessCorruption(err)
	}
	defer log.Close()

	state, err := openState(vfs.Default, path)
	if err != nil {
		f.State = err.Error()
		f.Unverified = "log"
		return unlessCorruption(err)
	}
	defer state.Close()

	if err := verify(log); err != nil {
		f.Log = err.Error()
	}
	if err := verify(state); err != nil {
		f.State = err.Error()
	}

	readable := state.Readable()
	for shard := range topology.ControlShard + 1 {
		if int(shard) >= shards && !store.HasShard(log, shard) {
			continue
		}

		cfg := replica.Config{Shard: shard, Shards: shards, Format: codec.NewestFormat}
		if err := salvage.CheckLog(cfg, log); err != nil {
			f.Log = fmt.Sprintf("%s: %v", shard.Name(), err)
			f.Unverified = "state"
			continue
		}

		hit, err := salvage.CheckState(cfg, log, readable)
		f.Queues = append(f.Queues, hit...)
		if errors.Is(err, salvage.ErrLogBehind) {
			f.Log = fmt.Sprintf("%s: %v", shard.Name(), err)
			f.Unverified = "state"
		} else if err != nil {
			f.State = fmt.Sprintf("%s: %v", shard.Name(), err)
		}
	}
	return nil
}

// verifiable is either store.
type verifiable interface {
	disk.Reader
	VerifyTables() error
}

// verify reads all live values, including those in blob files, and then the rest of the sstables.
func verify(db verifiable) error {
	if err := db.Scan([]byte{0}, []byte{0xff}, func(_, _ []byte) bool { return true }); err != nil {
		return err
	}
	return db.VerifyTables()
}

func unlessCorruption(err error) error {
	if errors.Is(err, disk.ErrCorrupt) {
		return nil
	}
	return err
}
