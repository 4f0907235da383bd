package world

import (
	"sqsd/model"
	"sqsd/node/replica"
	nodesettings "sqsd/node/settings"
	"sqsd/sim/internal/engine"
)

// Some runs end with an operator who omits --access, --account, --region and --encryption-keys on every node, so that no majority can
// outvote the mistake. The cluster must keep those settings.
//
// Blind spot: the nodes change their flags without restarting, so none fails to start.

const probeOmittedFlags replica.Probe = "scenario: all nodes omit their flags"

var omittedFlagsWorkload = workload{end: runOmittedFlagsScenario, probes: rarities{probeOmittedFlags: {Default: 60}}}

// omitFlags gives the settings that can be unset a default that differs from the cluster's value.
func omitFlags(own *nodesettings.Local) {
	own.Unset = []string{nodesettings.AccessFlag, nodesettings.AccountFlag, nodesettings.RegionFlag}
	own.Access = nodesettings.Unsigned
	own.Account = otherAccount
	own.Region = otherRegion
}

func runOmittedFlagsScenario(w *World) {
	const percent = 25
	if !w.plan.scenarios || w.plan.hasFailoverPhase() || !w.stream("omitted flags").Chance(percent) {
		return
	}

	nodes := w.cluster()
	for _, p := range nodes {
		if !p.open || p.hasMistake(allMistakes) {
			return
		}
	}

	want := w.plan.rightSettings()
	for _, p := range nodes {
		p.settings.mistakes |= noKeys
		p.daemon.Settings.Configure(func(own *nodesettings.Local) {
			p.loadSettings(own)
			omitFlags(own)
		})
	}
	w.causes.update() // a health check may come before the next sample
	w.Until(w.Now()+voteTime, nil)

	for _, p := range nodes {
		got := p.daemon.Settings.View()
		if got.Account != want.Account || got.Region != want.Region || got.Access != want.Access || got.ActiveKey != want.ActiveKey {
			engine.Violate(model.OneBadNode, "", "without flags, the nodes change to --account %s, --region %s, --access %v and the key %s",
				got.Account, got.Region, got.Access, got.ActiveKey)
		}
		p.settings.mistakes = 0
		p.daemon.Settings.Configure(func(own *nodesettings.Local) {
			own.Unset = nil
			p.loadSettings(own)
		})
	}
	w.balancer.awaitReady()
	w.probe(probeOmittedFlags)
}
