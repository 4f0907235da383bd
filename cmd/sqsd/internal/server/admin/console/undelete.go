package console

import (
	"cmp"
	"net/http"
	"strconv"
	"time"

	"sqsd/cmd/sqsd/internal/server/admin/triage"
	"sqsd/wire"
)

// undeletePage is the form that previews and restores kept messages.
type undeletePage struct {
	queueHead
	Keeper  triage.Keeper
	Filter  keptFilter
	Preview *triage.Preview // nil without a valid filter
}

func undelete(v *visit, h *queueHead) page {
	keeper, err := v.keeper(h.Name)
	if err != nil {
		return queueErrorPage(err)
	}

	f := &undeletePage{queueHead: *h, Keeper: keeper, Filter: v.keptFilter()}
	p := page{template: "undelete", title: h.Name, data: f}
	switch what := v.PostFormValue("what"); {
	case what == "pause":
		err = v.setPause(h.Name, "true")
		p.next = withParam(string(f.Filter.Address("undelete", h.Name)), "done", "paused")
	case what == "restore" && v.PostFormValue("previewed") != f.Filter.String():
		p.notice = filterChangedText
	case what == "restore":
		p.next, err = v.restorePreviewed(f)
	case v.Method != http.MethodPost && (f.Filter.IsEmpty() || v.isRefresh()):
		return p
	}
	if (p.next != "" && err == nil) || v.missingConfirmation != nil {
		return p
	}

	var rejected *wire.Error
	f.Preview, rejected = v.previewUndelete(keeper, f.Filter)
	return p.withError(rejected).withError(err)
}

func (v *visit) previewUndelete(keeper triage.Keeper, f keptFilter) (*triage.Preview, *wire.Error) {
	now := v.cfg.Now()
	period, err := triage.ParseFixedPeriod(f.Since, f.Until, now)
	if err != nil {
		return nil, err
	}
	ids, err := splitSelection(f.ID)
	if err != nil {
		return nil, err
	}
	query := triage.KeptQuery{Period: period, Find: f.Find, IDs: ids}

	if err := v.scans.Acquire(v.Context()); err != nil {
		return nil, err
	}
	defer v.scans.Release()
	return triage.Do(v.do).PreviewUndelete(keeper, query, now, time.Now().Add(scanTimeout))
}

// restorePreviewed starts the undelete of the messages that the form's preview showed, and returns the address of its result.
func (v *visit) restorePreviewed(f *undeletePage) (string, *wire.Error) {
	if v.caller.IsReadOnly() {
		return "", wire.Errorf(wire.AccessDenied, readOnlyText)
	}
	run, err := v.previewedRun(f.Filter)
	if err != nil {
		return "", err
	}

	effect := plural(run.Count, "message", "messages") + " will be restored to queue " + f.Name + ", and delivered again."
	if err := v.confirm(confirmationOf(wire.Queue(f.Name), "Restore messages", effect)); err != nil {
		return "", err
	}
	return v.startUndelete(f.Name, run)
}

// previewedRun reads a preview from the form's hidden fields. The times of its first and last message replace the typed range, whose start
// may be relative. Package triage rejects malformed positions.
func (v *visit) previewedRun(typed keptFilter) (run undeleteRun, err *wire.Error) {
	run.Filter = keptFilter{v.PostFormValue("previewed-first"), v.PostFormValue("previewed-last"), typed.Find, typed.ID}
	run.Count, _ = strconv.Atoi(v.PostFormValue("previewed-count"))

	s := &triage.KeptSelection{KeptQuery: triage.KeptQuery{Find: typed.Find}}
	s.After, _ = strconv.ParseUint(v.PostFormValue("previewed-after"), 10, 63)
	s.Through, _ = strconv.ParseUint(v.PostFormValue("previewed-through"), 10, 63)
	run.Rest = s
	if s.IDs, err = splitSelection(typed.ID); err != nil {
		return run, err
	}
	s.Period, err = triage.ParsePeriod(run.Filter.Since, run.Filter.Until, v.cfg.Now())

	run.More = v.PostFormValue("previewed-more") == "true"
	if run.More { // the filter must also select what the preview did not reach
		run.Filter.Until = cmp.Or(typed.Until, triage.FormatTime(v.cfg.Now()))
	}
	return run, err
}
