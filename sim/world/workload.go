package world

import (
	"maps"

	"sqsd/sim/internal/engine"
)

// workload is the part of one feature or scenario in a run. Its functions are called in the order of the fields, and any of them may be
// nil. It keeps its state in its subscriptions, or in one field of the [World] if other code needs it.
type workload struct {
	// draw adds the feature to a plan whose cluster, clients and fault kinds are decided. stream names its random stream.
	draw   func(*Plan, engine.Random)
	stream string

	setUp    stage // creates the state and subscribes to events; no machine exists yet
	start    stage // the chaos phase begins
	healed   stage // all faults have ended, and the clients are still running
	stopped  stage // the clients have stopped; the run ends after this stage if a majority has lost its data
	finish   stage // waits for admin commands in progress
	check    stage // all nodes are ready and no request is in flight; the queues still hold messages
	draining stage // the replicas have converged, and the drain of the queues begins
	resting  stage // the queues are drained and the replicas have converged again; the checks at rest follow
	end      stage // the queues are drained and the cluster is at rest; it may be left damaged

	isolated isolated // a scenario with its own replicas; see run_isolated.go

	probes rarities
}

type stage func(*World)

// workloads is the order within each stage, and therefore that of subscribers and of simultaneous events. Reordering it changes the runs.
// This table is the only code outside the scenarios that may name one.
var workloads = []workload{
	leaderZoneWorkload, leaderZoneEditWorkload, loadWorkload, topicWorkload, limitWorkload, clientWorkload, backoffWorkload,
	faultWorkload, {start: startInspections}, readingWorkload, slowNodeWorkload, dataLossWorkload, absenceWorkload, fullDiskWorkload,
	upgradeLossWorkload,
	{stream: "uptimes", draw: func(p *Plan, r engine.Random) { p.clock.uptimes = r.Chance(70) }},
	{stream: "fault schedule", draw: (*Plan).drawSchedule},
	repairWorkload, splitWorkload, bootstrapWorkload, keyWorkload, operatorWorkload, adminScenarioWorkload,
	backupWorkload, importWorkload, disasterWorkload, repeatedImportWorkload,
	activityWorkload, healthWorkload, hookWorkload,

	credentialsWorkload, longDelayWorkload, crossingWorkload, chainWorkload, slowReadWorkload, followerWorkload, keptWorkload,

	// These only observe.
	{setUp: countProbes}, {setUp: checkReleases}, {setUp: checkAvailability}, {setUp: checkEffectTimes}, {setUp: checkQuorums},
	retryWorkload, readinessWorkload, invariantWorkload,
	{setUp: checkSoleVoters}, {setUp: checkQuiescence}, {setUp: checkVoters}, {setUp: checkRemovals}, {setUp: checkRecoveries},
	{setUp: checkRestarts}, {setUp: checkFallbacks}, {setUp: checkCreditTaken}, catchUpWorkload,

	// These need a cluster that the others have finished with.
	outageWorkload, rejoinWorkload, commandsAtRestWorkload,
	{end: runImportScenario}, roleWorkload, failoverWorkload, omittedFlagsWorkload, staleFilesWorkload,

	// These do not use the cluster.
	clockWorkload, {isolated: isolated{"first-upgrade", runFirstUpgradeScenarios}}, {isolated: isolated{"snapshots", runSnapshotScenarios}},
	targetsWorkload, timedWorkload, coldWorkload, accessWorkload, tenantWorkload, teamsWorkload,
}

// runStage runs one stage of all workloads.
func (w *World) runStage(of func(workload) stage) {
	for _, l := range workloads {
		if run := of(l); run != nil {
			run(w)
		}
	}
}

var workloadProbes = func() rarities {
	all := rarities{}
	for _, l := range workloads {
		maps.Copy(all, l.probes)
	}
	return all
}()
