package world

import (
	"slices"
	"time"

	"sqsd/model"
	"sqsd/node/replica"
	nodesettings "sqsd/node/settings"
	"sqsd/sim/internal/engine"
)

// Some runs end with an edit of the credentials file, the queue file and --access that a minority misses, because it is down. It returns
// with stale files and a stale record of the cluster's settings, and must never act on either. Several such nodes first reach only each
// other, and may create missing queues meanwhile (G15).

const (
	probeStaleFiles    replica.Probe = "scenario: node returns with stale files"
	probeStaleMinority replica.Probe = "scenario: stale nodes reach only each other"
)

var staleFilesWorkload = workload{
	end:    runStaleFilesScenario,
	probes: rarities{probeStaleFiles: {Default: 60}, probeStaleMinority: {Default: 300, Placement: 60}},
}

var (
	oldFiles = editedFiles{[]string{"contractor:1", "reports:1"}, "old", nodesettings.Audited}
	newFiles = editedFiles{[]string{"reports:2"}, "new", nodesettings.Enforced} // one profile is removed, and one restricted
)

func runStaleFilesScenario(w *World) {
	nodes := w.cluster()
	if !w.plan.scenarios || w.plan.hasFailoverPhase() || len(nodes) < 3 {
		return
	}

	w.stream("stale files").Shuffle(len(nodes), func(i, j int) { nodes[i], nodes[j] = nodes[j], nodes[i] })
	stale, minority := nodes[0], nodes[:(len(nodes)-1)/2]
	stale.editFiles(oldFiles)
	if w.Until(w.Now()+time.Second, func() bool { return stale.daemon.Settings.View().IsQueueFileAgreed() }) {
		engine.Violate(model.OneBadNode, "", "node %d may change existing queues by a queue file that no other node has", stale.id)
	}
	editAllFiles(w, nodes, oldFiles)

	for _, p := range minority {
		p.stop(func() {})
		w.Until(w.Now()+recoveryTime, func() bool { return !p.alive })
	}
	editAllFiles(w, nodes[len(minority):], newFiles)
	if len(minority) > 1 {
		startPartitioned(w, minority)
	} else {
		stale.start()
	}

	deadline := w.Now() + recoveryTime
	serves := func() bool { return stale.open && stale.daemon.Settings.View().Confirmed }
	if w.Until(deadline, serves) && stale.daemon.Settings.View().EntryAccess() < newFiles.access {
		engine.Violate(model.OneBadNode, "", "node %d serves with --access %v, which the cluster has replaced", stale.id, oldFiles.access)
	}
	if len(minority) == 1 && serves() { // any peer that has confirmed its record has the edit
		stale.checkIgnoresQueueFile()
	}

	w.expectWithin(deadline-w.Now(), stale.trustsItsProfiles, "node %d does not serve %v after its start with stale files", stale.id,
		recoveryTime)

	stale.checkIgnores(oldFiles)
	w.Until(w.Now()+time.Second, nil) // its own vote has been counted by then
	stale.checkIgnores(oldFiles)
	w.probe(probeStaleFiles)
}

// startPartitioned starts nodes with stale files, and lets them reach only each other for a while.
func startPartitioned(w *World, stale []*process) {
	w.injectUnscripted(FaultEvent{Kind: faultPartition, Node: stale[0].id, Side: machineIDs(stale[1:]), Duration: 2 * voteTime})
	startAll(stale)
	w.probe(probeStaleMinority)
}

func (p *process) trustsItsProfiles() bool {
	return p.open && p.daemon.Settings.View().Confirmed && p.daemon.Settings.View().CheckCurrent("contractor") == nil
}

func (p *process) editFiles(f editedFiles) {
	p.settings.files = f
	p.daemon.Settings.Configure(p.loadSettings)
}

// editAllFiles edits the files of a majority, and waits until the edit has taken effect on those nodes.
func editAllFiles(w *World, nodes []*process, f editedFiles) {
	for _, p := range nodes {
		p.editFiles(f)
	}
	for _, p := range nodes {
		usesFiles := func() bool { return p.daemon.Settings.View().MayApplyQueueFile(true) }
		w.expectWithin(recoveryTime, usesFiles, "node %d does not use its files %v after a majority got them", p.id, recoveryTime)
	}
}

func (p *process) checkIgnores(stale editedFiles) {
	v := p.daemon.Settings.View()
	for _, profile := range stale.profiles {
		if slices.Contains(v.ValidProfiles(), profile) {
			engine.Violate(model.OneBadNode, "", "node %d accepts the profile %s, which the cluster no longer has", p.id, profile)
		}
	}
	p.checkIgnoresQueueFile()
}

func (p *process) checkIgnoresQueueFile() {
	if p.daemon.Settings.View().MayApplyQueueFile(false) {
		engine.Violate(model.OneBadNode, "", "node %d applies a queue file that the cluster has replaced", p.id)
	}
}
