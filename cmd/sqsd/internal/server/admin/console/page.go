package console

import (
	"bytes"
	"embed"
	"errors"
	"html/template"
	"io/fs"
	"net/http"
	"slices"
	"strings"

	"sqsd/cmd/sqsd/internal/server/admin"
	"sqsd/cmd/sqsd/internal/server/admin/doctor"
	"sqsd/node/replica"
	"sqsd/node/topology"
	"sqsd/wire"
)

//go:embed frame pages static
var files embed.FS

// parseTemplates returns the page templates by name, each inside the shared layout.
func parseTemplates(timeFuncs template.FuncMap) map[string]*template.Template {
	frame := template.Must(template.New("frame.html").Funcs(formatFuncs).Funcs(timeFuncs).ParseFS(files, "frame/*.html"))
	names, _ := fs.Glob(files, "pages/*.html")
	all := map[string]*template.Template{}
	for _, name := range names {
		page := template.Must(template.Must(frame.Clone()).ParseFS(files, name))
		all[strings.TrimSuffix(strings.TrimPrefix(name, "pages/"), ".html")] = page
	}
	return all
}

// page is the response to a request: a template with its data, or a redirect.
type page struct {
	template, title string
	status          int    // 200 if 0
	problem         string // the error message for the user
	notice          string // what has happened, on a page that is not the target of a redirect
	data            any
	unsaved         []namedValue          // the input of a form that cannot be shown again
	next            string                // the relative URL of a redirect
	incomplete      error                 // why the page's list may be incomplete or stale. Unlike problem, it is refreshed
	covers          []string              // problems that the page presents itself, in place of the doctor's findings
	warns           bool                  // the page also shows the findings that are not urgent
	queues          []replica.QueueStatus // the queues whose sizes the findings cover
}

// isRefresh reports whether console.js asks for the page. It uses only the live elements, so costly work for the others can be skipped.
func (v *visit) isRefresh() bool {
	return v.Method == http.MethodGet && v.Header.Get("Sqsd-Refresh") != ""
}

// failed returns a page that shows only an error.
func failed(status int, problem string) page {
	return page{template: "problem", title: "Request failed", status: status, problem: problem}
}

// withError returns the page with an error message in place of its redirect, if err is not nil. The form keeps its input.
func (p page) withError(err *wire.Error) page {
	if err != nil {
		p.status = err.Code.Status()
		p.problem = err.Text
		p.next = ""
	}
	return p
}

// asAPIError returns the first API error in err, or else treats err as the rejection of a form.
func asAPIError(err error) *wire.Error {
	if rejected, ok := errors.AsType[*wire.Error](err); ok {
		return rejected
	}
	return wire.Errorf(wire.InvalidParameterValue, "%s.", capitalize(err.Error()))
}

const grantsRemain = "grants-remain"

// notices are the banners that confirm an action. A URL carries only the key, so a link cannot inject text.
var notices = map[string]string{
	"created":          "The queue was created.",
	"deleted":          "The queue was deleted.",
	"purged":           "The queue was purged.",
	"saved":            "The changes were saved.",
	"unchanged":        "Nothing was saved, because the form has no changes.",
	"declined":         "The action was canceled, and nothing was changed.",
	"repeated":         "The form was submitted again, which had no further effect.",
	"sent":             "The message was sent.",
	"published":        "The message was published.",
	"topic-created":    "The topic was created.",
	"topic-deleted":    "The topic was deleted.",
	"subscribed":       "The queue was subscribed.",
	"unsubscribed":     "The queue was unsubscribed.",
	grantsRemain:       "A queue's access policy could not be updated, and may still allow the topic.",
	"released":         "The message is visible again.",
	"paused":           "The queue was paused.",
	"resumed":          "The queue is not paused now.",
	"left":             "Nothing was deleted: the message had already left the queue.",
	"all-left":         "Nothing was deleted: the selected messages had already left the queue.",
	"retried":          "The backoff was ended for any messages that were waiting.",
	"dropped":          "The message was deleted.",
	"discarded":        "The selected messages were deleted.",
	"partly-discarded": "The selected messages were deleted, except for some that had already left the queue.",
	"started":          "The redrive has started.",
	"canceled":         "The move task was canceled. Messages that were already moved stay in the destination queue.",
}

// view is the data of the shared layout.
type view struct {
	Title, Problem string
	Notices        []string
	Report         report
	Unsaved        []namedValue
	Template       string
	Node           topology.NodeID
	IsTest         bool
	Caller         caller
	Trouble        []doctor.Finding // urgent findings
	Later          []doctor.Finding // other findings, which the overview shows
	Quotas         []admin.Quota    // those of the findings
	Incomplete     error
	Data           any
}

func (c *Console) write(w http.ResponseWriter, v *visit, p page) {
	shown := view{
		Title: p.title, Problem: p.problem, Template: p.template, Node: c.cfg.ID,
		IsTest: c.cfg.Test != nil, Caller: v.caller, Data: p.data, Report: v.takeReport(p), Unsaved: p.unsaved, Incomplete: p.incomplete,
	}
	if p.notice != "" {
		shown.Notices = append(shown.Notices, p.notice)
	}
	for _, name := range v.URL.Query()["done"] {
		if notice, known := notices[name]; known {
			shown.Notices = append(shown.Notices, notice)
		}
	}

	if v.caller.Rights >= ReadOnly && c.cfg.Test == nil {
		quotas := v.tightQuotas()
		shown.Quotas = quotas[:min(len(quotas), maxQuotaLinks)]
		found := slices.DeleteFunc(v.findings(p.queues, quotas), func(f doctor.Finding) bool { return slices.Contains(p.covers, f.Problem) })
		shown.Trouble = doctor.Urgent(found)
		if p.warns {
			shown.Later = slices.DeleteFunc(slices.Clone(found), func(f doctor.Finding) bool { return f.Urgent })
		}
	}

	var b bytes.Buffer
	if err := c.templates[p.template].Execute(&b, shown); err != nil {
		c.cfg.Logger.Error("cannot render console page", "page", p.template, "error", err)
		http.Error(w, "This page could not be rendered. See the node's log for details.", http.StatusInternalServerError)
		return
	}

	w.Header().Set("Content-Type", "text/html; charset=utf-8")
	w.Header().Set("Cache-Control", "no-store")
	w.WriteHeader(max(p.status, http.StatusOK))
	w.Write(b.Bytes())
}
