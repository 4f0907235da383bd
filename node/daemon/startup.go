package daemon

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"sync/atomic"
	"time"

	"sqsd/node/control/survey"
	"sqsd/node/control/verdict"
	"sqsd/node/task"
)

// A rollout stops the next node as soon as this one is ready, so a cluster node first catches up. It does so once per start: a node that
// falls behind later still forwards requests, and stays in its load balancer.

const (
	// The pause between two checks doubles from firstStartupPause. It ends at surveyPause after a survey, and else at localPause.
	firstStartupPause, localPause, surveyPause = 25 * time.Millisecond, 100 * time.Millisecond, 750 * time.Millisecond
	// connectTime is how long a node may look for its peers and leaders before a survey is worth its cost.
	connectTime = 3 * time.Second
	// stalledAfter is how long a node may be unready with nothing to catch up on before its service manager stops waiting.
	stalledAfter = 5 * time.Second
)

var errCatchingUp = errors.New("this node is catching up")

// startup is the state of that wait.
type startup struct {
	caughtUp atomic.Bool
	stalled  atomic.Bool           // the node waits for other nodes to start, or for an operator
	progress atomic.Pointer[error] // wraps errCatchingUp; nil before the first survey
}

// checkCaughtUp returns an error until the node has caught up after its start.
func (d *Daemon) checkCaughtUp() error {
	if d.cfg.Address == "" || d.health.startup.caughtUp.Load() {
		return nil
	}
	return *cmp.Or(d.health.startup.progress.Load(), &errCatchingUp)
}

// Starting returns why a service manager should keep waiting for an open node, or nil. Unlike [Daemon.Ready], it does not wait for
// absent peers, because an operator may start them only after this start has returned.
func (d *Daemon) Starting() error {
	if d.health.startup.stalled.Load() {
		return nil
	}
	return d.checkCaughtUp()
}

// awaitCatchUp runs until the node has caught up, and has no other reason to be unready.
func (d *Daemon) awaitCatchUp(ctx context.Context) {
	state := &d.health.startup
	gate := verdict.Gate{Collector: d.Members.Collector(survey.Detailed)}
	gate.Former = slices.Concat(d.Metadata.FormerIDs, d.Metadata.Predecessors)

	isLeaving := func() bool { return d.stored.get().Leaving && len(d.Peers.Known()) > 1 } // the last node cannot leave
	canServe := func() bool {
		groups, err := d.Host.GroupStatus()
		if err == nil {
			_, err = d.serve(groups)
		}
		return err == nil && !isLeaving()
	}

	began := d.rt.Elapsed()
	activeAt := began
	for pause := firstStartupPause; task.Sleep(ctx, d.rt, pause) == nil && d.running.Err() == nil; {
		gate.ObserveDisk(d.disk.Space(), isLeaving())
		serves := canServe()
		if !serves && (d.rt.Elapsed() < began+connectTime || state.stalled.Load()) {
			gate.Reset()
			pause = task.Backoff(pause, localPause)
			continue
		}

		hold := gate.Check(ctx)
		d.traceHold(hold, serves)
		switch {
		case hold.Reason == "" && serves && canServe():
			state.caughtUp.Store(true)
			return
		case hold.Active:
			activeAt = d.rt.Elapsed()
		case (!serves || gate.Outage) && d.rt.Elapsed() > activeAt+stalledAfter:
			state.stalled.Store(true)
		}

		if hold.Reason != "" {
			state.progress.Store(new(fmt.Errorf("%w: %s", errCatchingUp, hold.Reason)))
		}
		pause = task.Backoff(pause, surveyPause)
	}
}
