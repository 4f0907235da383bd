package sim

import (
	"log/slog"
	"time"

	"sqsd/model"
	"sqsd/node"
	"sqsd/node/disk/memdisk"
	nodesettings "sqsd/node/settings"
	"sqsd/node/task"
	"sqsd/sim/internal/engine"
)

// A cluster is rolled back to release 0.4.0, its credentials file is edited, and one node is upgraded again. That node must accept the file
// that all nodes have. No simulated node votes like 0.4.0, so this trial runs one node's agreement against scripted peers.

func secondUpgradePhase(w *World) {
	if !w.plan.editsProfiles {
		return
	}

	nodes := []node.NodeID{1, 2, 3, 4, 5}[:engine.NewRandom(w.plan.environment(), "second upgrade").Between(2, 5)]
	log := memdisk.Open(func(func()) {}).Log
	start := func(file fileVersion, peersAreOld bool) *nodesettings.View {
		var responses []func()
		a := nodesettings.New(w.plan.rightSettings(), stoppedClock{}, slog.New(slog.DiscardHandler))
		a.Configure(func(own *nodesettings.Local) { own.SetProfiles(file.profiles()) })
		vote := a.Respond(nodesettings.Message{})
		if peersAreOld {
			vote = nodesettings.Message{Vote: nodesettings.LegacyVote([]byte(`{"access":"enforce"}`))}
		}

		err := a.Open(nodesettings.Config{
			Self: 1, Log: log, Wake: func() {}, Nodes: func() (all, reached []node.NodeID) { return nodes, nodes[1:] },
			Ask: func(to node.NodeID, round uint64, _ nodesettings.Message) {
				responses = append(responses, func() { a.Receive(to, round, vote) })
			},
		})

		if err != nil {
			panic(err)
		}
		a.Poll(false)
		for ; len(responses) > 0; responses = responses[1:] {
			responses[0]()
		}
		return a.View()
	}

	start(firstFile, false)
	if !grantAllows(start(finalFile, true).Grants()[rotatedKey], "SendMessage") {
		engine.Violate(model.Live, "", "after a rollback, the first upgraded node of %d rejects a secret that all nodes have", len(nodes))
	}
}

// stoppedClock is all that an agreement needs of a runtime while no client waits for it.
type stoppedClock struct{ task.Runtime }

func (stoppedClock) Elapsed() time.Duration     { return 0 }
func (stoppedClock) Read(b []byte) (int, error) { return len(b), nil }
