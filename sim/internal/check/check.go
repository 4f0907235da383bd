// Package check has the invariants that can be checked from the events of a run alone.
//
// Each check is one file, with a function that subscribes it to the [event.Bus]. It owns its state, reads the cluster only through
// [Cluster], and neither schedules events nor draws random numbers, so a new check changes no trace hash. It reports a violation with
// [engine.Violate], which ends the run, or through [Findings], which lets the run continue.
// Only [Findings.Tolerable] is not strict.
//
// Some checks derive facts that other checks, the faults and the clients need, such as the canonical log. Those form the [Record].
package check

import (
	"time"

	"sqsd/model"
	"sqsd/node/replica"
	"sqsd/node/topology"
	"sqsd/sim/internal/event"
	"sqsd/wire"
)

// Groups is the length of a table that is indexed by raft group: the shards and the control group.
const Groups = int(topology.ControlShard) + 1

// Probes lists the coverage probes of this package.
var Probes = []replica.Probe{
	ProbeRefusedCopy, ProbeLostWrites, ProbeLostArrival, ProbeLostMigration, ProbeRecoveredEmpty, ProbeRecoveredParent, ProbeRecoveredGroup,
	ProbeQuarantineDeleted, ProbeLateCopy, ProbeAllowedCopy, ProbeDeniedCopy, ProbeRefusedForwarded,
	ProbeRefusedTwice, ProbeStoredOverflow, ProbeJudgedAgain, ProbeRecoveredTarget,
}

// Config has the settings of a run that the checks depend on.
type Config struct {
	model.Config
	Epoch    wire.Time // the wall time at the start of the run
	Machines int       // including spares

	CallTimeout      time.Duration
	Failover         time.Duration // how long a shard may be unavailable after a fault
	MaxEntryBytes    int
	SmallQueueBytes  int
	MaxPendingCopies int // pending copies, per shard; 0 if the run cannot reach the limit
	MaxSubscribers   int // per topic
}

// Cluster is the simulator's own knowledge of a run.
type Cluster interface {
	Now() time.Duration
	// MachineOf returns the machine that has or had a node ID.
	MachineOf(id topology.NodeID) topology.NodeID
	// HasLostData reports whether a fault has made a machine forget synced writes, or a recovery has declared it lost.
	HasLostData(machine topology.NodeID) bool
	// HasForked reports whether a replica has committed entries that the simulator has made its peers forget.
	HasForked(r event.Replica) bool
	// IsRecovering reports whether the operator is running sqsd recover.
	IsRecovering() bool
	// ClockError bounds how wrong a leader's clock may be now.
	ClockError() time.Duration
	// Probe counts a hit of a coverage probe.
	Probe(replica.Probe)
}

// env is given to every check.
type env struct {
	Config
	Cluster
	on *event.Bus
}

// Record is what the checks know of the run so far. Its users must not modify it.
type Record struct {
	Log      *Log
	Members  *Members
	Registry *Registry
	Leaders  *Leaders
	Tenures  *Tenures
	Formats  *Formats
	Sizes    *Sizes
	Moves    *Moves
	FanOut   *FanOut
}

// Start subscribes all checks. Later subscribers of an event find the record up to date.
func Start(config Config, cluster Cluster, on *event.Bus, findings *Findings) *Record {
	env := &env{config, cluster, on}
	r := &Record{Log: checkLog(env, findings), Members: checkMembers(env), Leaders: checkLeaders(env), Sizes: followSizes(env)}
	r.Registry = checkRegistry(env, r.Log)
	r.Tenures = followTenures(env, r.Log)
	r.Formats = checkFormats(env, r.Registry)
	r.Moves = checkMoves(env, r.Leaders)
	r.FanOut = checkFanOut(env, r.Log, r.Leaders)

	checkRefusals(env, r.Sizes, r.FanOut)
	checkGates(env)
	checkTiming(env, r.Log)
	checkHardState(env)
	checkEntryWork(env)
	checkRollbacks(env)
	checkQuarantine(env)
	checkPromotions(env)
	checkEntrySizes(env, findings)
	checkApplyBatches(env, findings)
	return r
}

// byReplica holds a check's state for each replica, in one row of groups for each machine. Checks read it after every round of work,
// for which a map is too slow.
type byReplica[T any] []*T

// row returns the states of a machine's replicas.
func (m *byReplica[T]) row(machine topology.NodeID) []*T {
	first := int(machine) * Groups
	if missing := first + Groups - len(*m); missing > 0 {
		*m = append(*m, make([]*T, missing)...)
	}
	return (*m)[first : first+Groups]
}

// of returns the state of a replica, which starts as the zero value.
func (m *byReplica[T]) of(r event.Replica) *T {
	state := &m.row(r.Machine)[r.Shard]
	if *state == nil {
		*state = new(T)
	}
	return *state
}

func (m *byReplica[T]) reset(r event.Replica) { m.row(r.Machine)[r.Shard] = nil }

func (m *byReplica[T]) resetMachine(machine topology.NodeID) { clear(m.row(machine)) }

// Quorum returns the size of a majority. The oracle does not use the product's arithmetic, whose bugs it would share.
func Quorum(voters int) int { return voters/2 + 1 }
