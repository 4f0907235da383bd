package console

import (
	"context"
	"crypto/rand"
	"maps"
	"net/http"
	"sync/atomic"
	"time"

	"sqsd/cmd/sqsd/internal/server/admin"
	"sqsd/cmd/sqsd/internal/server/admin/triage"
	"sqsd/wire"
)

// maxRestores limits concurrent undeletes. They have their own slots, so that searches cannot interrupt them.
const maxRestores = 4

// undeleteRun is the state of a confirmed undelete. A large one outlasts its request, and a page follows it.
type undeleteRun struct {
	triage.Progress
	Count   int         // of the previewed messages
	More    bool        // the preview ran out of time, so the run restores only the first matches
	Filter  keptFilter  // selects those that are still kept, and none that has been restored and deleted again
	Failure *wire.Error // why it has stopped early
}

// IsActive reports whether the undelete goes on.
func (r *undeleteRun) IsActive() bool { return r.Rest != nil && r.Failure == nil }

// startUndelete restores the first page of a selection, continues in the background, and returns the address that shows the progress. If it
// fails before it has restored anything, it returns the error instead.
func (v *visit) startUndelete(queue string, run undeleteRun) (string, *wire.Error) {
	if v.restores.Acquire(v.Context()) != nil {
		return "", wire.Errorf(wire.RequestThrottled, "This node is running %d undeletes already. Try again when one has finished.", maxRestores)
	}
	r := v.Clone(context.WithoutCancel(v.Context()))
	run = v.advance(r, queue, run, 0)
	if run.Failure != nil && run.Restored == 0 {
		v.restores.Release()
		return "", run.Failure
	}

	latest := new(atomic.Pointer[undeleteRun])
	latest.Store(&run)
	id := rand.Text()
	v.undeletes.loadOrStore(v.undeleteKey(queue, id), latest, time.Now())
	go func() {
		defer v.restores.Release()
		for latest.Load().IsActive() {
			latest.Store(new(v.advance(r, queue, *latest.Load(), admin.UndeleteStep)))
		}
	}()
	return "undeleted?name=" + queue + "&run=" + id, nil
}

// advance returns the state after a step of some length. It authenticates the request again, so an undelete ends with its session.
func (c *Console) advance(r *http.Request, queue string, run undeleteRun, length time.Duration) undeleteRun {
	ctx, cancel := context.WithTimeout(r.Context(), submissionTimeout)
	defer cancel()
	r = r.WithContext(ctx)
	v := &visit{Request: r, Console: c, unconfirmed: c.checkConfirmed(r), caller: c.caller(r)}
	if v.caller.Rights == None {
		run.Failure = wire.Errorf(wire.AccessDenied, "The session that started it has ended.")
		return run
	}

	step, err := triage.Do(v.do).Undelete(queue, *run.Rest, time.Now().Add(length))
	run.Refused = maps.Clone(run.Refused) // a page may be reading the previous state
	run.Add(step)
	run.Failure = err
	return run
}

// undeleteKey ties an undelete to its queue and its caller.
func (v *visit) undeleteKey(queue, id string) string {
	return queue + " " + id + " " + v.caller.Identity
}

// undeletedPage shows the progress or the result of an undelete.
type undeletedPage struct {
	queueHead
	Run *undeleteRun
}

func showUndeleted(v *visit, h *queueHead) page {
	latest, found := v.undeletes.load(v.undeleteKey(h.Name, v.FormValue("run")), time.Now())
	if !found {
		return failed(http.StatusNotFound, "This node does not know this undelete: it started over an hour ago, elsewhere or before a restart. "+
			"Preview the same range again to see which messages are still deleted.")
	}
	return page{template: "undeleted", title: h.Name, data: &undeletedPage{*h, latest.Load()}}
}
