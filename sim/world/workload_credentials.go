package world

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"sqsd/model"
	"sqsd/node/access/iam"
	"sqsd/node/replica"
	nodesettings "sqsd/node/settings"
	"sqsd/sim/internal/engine"
	"sqsd/wire"
)

// Ordinary operation: the operator edits the credentials file node by node during the chaos phase, and corrects the edit on the way. Every
// version lets the same keys send, so a node that admits a request must let them all. The edit excuses nothing. At the end one node has the
// first version, and must grant nothing that the others have withdrawn.
//
// Blind spots: requests carry no signatures. With faults, no request waits for a current record.

var credentialsWorkload = workload{
	stream: "credentials",
	draw:   func(p *Plan, r engine.Random) { p.editsProfiles = r.Chance(30) },
	start:  func(w *World) { w.settings.edit.start(w) },
	check:  func(w *World) { w.settings.edit.finish(w) },
	probes: rarities{probeCredentialsEdit: common},
}

const probeCredentialsEdit replica.Probe = "ordinary: rolling edit of credentials"

// fileVersion is a version of the credentials file.
type fileVersion int

const (
	firstFile fileVersion = iota
	draftFile
	finalFile
)

// The access keys of the file are named for what the edit does to their profiles.
const (
	editedPrefix = "edit-"
	widenedKey   = editedPrefix + "widened"
	narrowedKey  = editedPrefix + "narrowed"
	renamedKey   = editedPrefix + "renamed"
	rewrittenKey = editedPrefix + "rewritten" // its policy file differs in every version
	rotatedKey   = editedPrefix + "rotated"
	removedKey   = editedPrefix + "removed"
	addedKey     = editedPrefix + "added"
)

// onlyIn has the action that each version alone allows to rewrittenKey.
var onlyIn = []string{firstFile: "PurgeQueue", draftFile: "DeleteQueue", finalFile: "TagQueue"}

func (v fileVersion) profiles() []nodesettings.Profile {
	profile := func(key, name, secret string, policies ...nodesettings.Policy) nodesettings.Profile {
		return nodesettings.Profile{AccessKey: key, Secret: secret, Rights: nodesettings.Rights{Name: name, Policies: policies}}
	}

	producer, consumer := nodesettings.Policy{Name: "producer"}, nodesettings.Policy{Name: "consumer"}
	rewritten := profile(rewrittenKey, "a", "s", nodesettings.Policy{
		Name: "a.json", Text: fmt.Sprintf(`{"Statement":{"Effect":"Allow","Action":["sqs:SendMessage","sqs:%s"],"Resource":"*"}}`, onlyIn[v]),
	})
	if v == firstFile {
		return []nodesettings.Profile{
			rewritten, profile(widenedKey, "b", "s", producer), profile(narrowedKey, "c", "s", producer, consumer),
			profile(renamedKey, "d", "s", producer), profile(rotatedKey, "e", "s", producer), profile(removedKey, "f", "s", producer),
		}
	}
	return []nodesettings.Profile{
		rewritten, profile(widenedKey, "b", "s", producer, consumer), profile(narrowedKey, "c", "s", producer),
		profile(renamedKey, "new", "s", producer), profile(rotatedKey, "e", "new", producer), profile(addedKey, "g", "s", producer),
	}
}

func withoutEditedProfiles(s nodesettings.Settings) nodesettings.Settings {
	s.Profiles = slices.DeleteFunc(slices.Clone(s.Profiles), func(p string) bool { return strings.HasPrefix(p, editedPrefix) })
	return s
}

// credentialsEdit is the state of the operation.
type credentialsEdit struct {
	files   map[*process]fileVersion
	checked map[*process]*nodesettings.View // views are immutable, so each needs one check
}

func (e *credentialsEdit) fileOf(p *process) []nodesettings.Profile {
	if !p.world.plan.editsProfiles {
		return nil
	}
	return e.files[p].profiles()
}

func (e *credentialsEdit) start(w *World) {
	if !w.plan.editsProfiles {
		return
	}

	e.files = map[*process]fileVersion{}
	e.checked = map[*process]*nodesettings.View{}
	r := w.stream("credentials edit")
	for _, p := range w.processes {
		for _, version := range []fileVersion{draftFile, finalFile} {
			w.After(r.Duration(0, w.plan.Chaos), func() {
				if !w.clients.stopped && version > e.files[p] {
					e.write(p, version)
					w.probe(probeCredentialsEdit)
				}
			})
		}
	}
}

func (e *credentialsEdit) write(p *process, version fileVersion) {
	e.files[p] = version
	if p.alive && p.daemon != nil {
		p.daemon.Settings.Configure(p.loadSettings)
	}
}

// authorize does for a client's request what the front end would do for the keys that may send in every version.
func (e *credentialsEdit) authorize(ctx context.Context, p *process) *wire.Error {
	if e.files == nil {
		return nil
	}
	if p.world.plan.faultFree {
		if err := p.daemon.Settings.AwaitCurrent(ctx, widenedKey); err != nil {
			return err
		}
	}
	e.checkServes(p)
	return nil
}

func (e *credentialsEdit) checkServes(p *process) {
	v := p.daemon.Settings.View()
	if e.checked[p] == v {
		return
	}

	e.checked[p] = v
	grants := v.Grants()
	for _, key := range []string{widenedKey, narrowedKey, renamedKey, rewrittenKey} {
		if !grantAllows(grants[key], "SendMessage") {
			engine.Violate(model.Live, "", "node %d rejects a send with the access key %s, which every version of the file allows", p.id, key)
		}
	}
}

func grantAllows(g nodesettings.Grant, action string) bool {
	return g.User.Evaluate(&iam.Request{Permission: iam.Permission{Action: action, Name: "q"}, By: &wire.Access{}}).Effect == iam.Allow
}

// finish leaves one node with the first version while the others are split between the later ones, and then completes the edit.
func (e *credentialsEdit) finish(w *World) {
	if e.files == nil {
		return
	}

	if nodes := w.cluster(); len(nodes) >= 3 {
		awaitVotes(w) // the split below must leave no version a majority

		e.writeAll(w, func(*process) fileVersion { return firstFile }) // faults may have kept the cluster from ever agreeing on it
		e.writeAll(w, func(p *process) fileVersion {
			if i := slices.Index(nodes, p); i > 0 {
				return draftFile + fileVersion(i%2)
			}
			return firstFile
		})
		checkWithdrawn(nodes[0])
	}

	e.writeAll(w, func(*process) fileVersion { return finalFile })
}

// awaitVotes checks that every running node gets a vote on settings. A replaced node that has returned has none until its peers know that.
func awaitVotes(w *World) {
	deadline := w.Now() + recoveryTime
	for _, p := range w.sound() {
		for _, q := range w.sound() {
			counts := func() bool {
				voters, _ := p.daemon.Members.Electorate()
				return slices.Contains(voters, q.metadata.Node)
			}
			w.expectWithin(deadline-w.Now(), counts, "node %d gives node %d no vote on settings, %v after all were ready", p.id, q.id, recoveryTime)
		}
	}
}

func (e *credentialsEdit) writeAll(w *World, version func(*process) fileVersion) {
	for _, p := range w.processes {
		e.write(p, version(p))
	}
	w.Until(w.Now()+voteTime, nil)
	for _, p := range w.cluster() {
		if p.open && p.daemon.Settings.View().Confirmed {
			e.checkServes(p)
		}
	}
}

func checkWithdrawn(stale *process) {
	if !stale.open {
		return
	}

	grants := stale.daemon.Settings.View().Grants()
	check := func(key, action string) {
		if grantAllows(grants[key], action) {
			engine.Violate(model.OneBadNode, "", "node %d allows %s to the access key %s, but no majority does", stale.id, action, key)
		}
	}

	check(narrowedKey, "ReceiveMessage")
	check(rotatedKey, "SendMessage")
	check(removedKey, "SendMessage")
	for _, action := range onlyIn {
		check(rewrittenKey, action)
	}
}
