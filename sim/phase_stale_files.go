package sim

import (
	"slices"
	"time"

	"sqsd/model"
	"sqsd/node"
	nodesettings "sqsd/node/settings"
	"sqsd/sim/internal/engine"
)

// Some runs end with an edit of the credentials file and the queue file that one node misses, because it is down. It returns with stale
// files and a stale record of the cluster's settings, and must never act on either.

const probeStaleFiles node.Probe = "trial: node returns with stale files"

// editedFiles is what an operator has added to a node's files.
type editedFiles struct {
	profiles  []string // each is an access key, a colon and a hash
	queueFile string
}

var (
	oldFiles = editedFiles{[]string{"contractor:1", "reports:1"}, "old"}
	newFiles = editedFiles{[]string{"reports:2"}, "new"} // one profile is removed, and one restricted
)

func (f editedFiles) addTo(s *nodesettings.Settings) {
	s.Profiles, s.QueueFile = slices.Sorted(slices.Values(slices.Concat(s.Profiles, f.profiles))), f.queueFile
}

func staleFilesPhase(w *World) {
	nodes := w.cluster()
	if !w.plan.trials || w.plan.hasFailoverPhase() || len(nodes) < 3 {
		return
	}
	stale := oneOf(engine.NewRandom(w.plan.environment(), "stale files"), nodes...)
	stale.editFiles(oldFiles)
	if w.Until(w.Now()+time.Second, func() bool { return stale.daemon.Settings.View().IsQueueFileAgreed() }) {
		engine.Violate(model.OneBadNode, "", "node %d may change existing queues by a queue file that no other node has", stale.id)
	}
	editAllFiles(w, nodes, oldFiles)

	stale.stop(func() {})
	w.Until(w.Now()+recoveryTime, func() bool { return !stale.alive })
	editAllFiles(w, slices.DeleteFunc(nodes, func(p *process) bool { return p == stale }), newFiles)
	stale.start()
	if !w.Until(w.Now()+recoveryTime, func() bool { return stale.open && stale.daemon.Settings.View().Confirmed }) {
		engine.Violate(model.Live, "", "node %d does not serve %v after its start with stale files", stale.id, recoveryTime)
	}
	stale.checkIgnores(oldFiles)
	w.Until(w.Now()+time.Second, nil) // its own vote has been counted by then
	stale.checkIgnores(oldFiles)
	w.probe(probeStaleFiles)
}

func (p *process) editFiles(f editedFiles) {
	p.settings.files = f
	p.daemon.Settings.Configure(func(own *nodesettings.Local) { own.Settings = p.ownSettings() })
}

// editAllFiles edits the files of a majority, and waits until the edit has taken effect on those nodes.
func editAllFiles(w *World, nodes []*process, f editedFiles) {
	for _, p := range nodes {
		p.editFiles(f)
	}
	for _, p := range nodes {
		if !w.Until(w.Now()+recoveryTime, func() bool { return p.daemon.Settings.View().MayApplyQueueFile(true) }) {
			engine.Violate(model.Live, "", "node %d does not use its files %v after a majority got them", p.id, recoveryTime)
		}
	}
}

func (p *process) checkIgnores(stale editedFiles) {
	v := p.daemon.Settings.View()
	for _, profile := range stale.profiles {
		if slices.Contains(v.ValidProfiles(), profile) {
			engine.Violate(model.OneBadNode, "", "node %d accepts the profile %s, which the cluster no longer has", p.id, profile)
		}
	}
	if v.MayApplyQueueFile(false) {
		engine.Violate(model.OneBadNode, "", "node %d applies a queue file that the cluster has replaced", p.id)
	}
}
