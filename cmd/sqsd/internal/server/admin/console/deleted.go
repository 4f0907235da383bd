package console

import (
	"html/template"
	"maps"
	"net/http"
	"net/url"
	"strconv"
	"strings"

	"sqsd/cmd/sqsd/internal/server/admin"
	"sqsd/cmd/sqsd/internal/server/admin/triage"
	"sqsd/wire"
)

// keptFilter is the fields that select kept messages, as the user has typed them.
type keptFilter struct{ Since, Until, Find, ID string }

func (v *visit) keptFilter() keptFilter {
	field := func(name string) string { return strings.TrimSpace(v.FormValue(name)) }
	return keptFilter{field("since"), field("until"), field("find"), field("id")}
}

// IsEmpty reports whether no field is set.
func (f keptFilter) IsEmpty() bool { return f == keptFilter{} }

// String encodes the fields for a URL.
func (f keptFilter) String() string {
	query := url.Values{"since": {f.Since}, "until": {f.Until}, "find": {f.Find}, "id": {f.ID}}
	maps.DeleteFunc(query, func(_ string, values []string) bool { return values[0] == "" })
	return query.Encode()
}

// within returns the filter with another range.
func (f keptFilter) within(p triage.Period) keptFilter {
	return keptFilter{triage.FormatTime(p.Since), triage.FormatTime(p.Until), f.Find, f.ID}
}

// Address returns the URL of a page of a queue with these fields.
func (f keptFilter) Address(path, queue string) template.URL {
	return template.URL(strings.TrimSuffix(path+"?name="+url.QueryEscape(queue)+"&"+f.String(), "&"))
}

// onKept is like onQueue for the pages that show kept messages.
func onKept(render func(*visit, *queueHead) page) func(*visit) page {
	return onQueue("deleted", func(v *visit, h *queueHead) page {
		if !h.May("PeekDeleted") {
			return failed(http.StatusForbidden,
				"You do not have permission to view deleted messages: that needs sqs:StartMessageMoveTask and sqs:ReceiveMessage.")
		}
		return render(v, h)
	})
}

func (v *visit) keeper(queue string) (triage.Keeper, *wire.Error) {
	resp, err := v.do(&wire.GetQueueAttributesRequest{QueueRef: ref(queue)})
	if err != nil {
		return triage.Keeper{}, err
	}
	return triage.Keeper{Name: queue, Attributes: resp.(*wire.GetQueueAttributesResponse).Attributes}, nil
}

// deletedPage lists the messages that a queue keeps after their delete.
type deletedPage struct {
	queueHead
	Keeper  triage.Keeper
	Filter  keptFilter
	Found   *messageList // nil if the range is invalid
	Matches keptFilter   // selects the matches for an undelete
	period  triage.Period
}

func showDeleted(v *visit, h *queueHead) page {
	keeper, err := v.keeper(h.Name)
	if err != nil {
		return queueErrorPage(err)
	}

	d := &deletedPage{queueHead: *h, Keeper: keeper, Filter: v.keptFilter()}
	d.Filter.ID = "" // the search text finds IDs
	p := page{template: "deleted", title: h.Name, data: d}
	now := v.cfg.Now()
	d.period, err = triage.ParsePeriod(d.Filter.Since, d.Filter.Until, now)
	if err != nil || (!d.Filter.IsEmpty() && v.isRefresh()) {
		return p.withError(err)
	}

	after := parseListView(v.Form).After
	d.Found = &messageList{listView: listView{Find: d.Filter.Find, After: after}, queue: h.Name, Seen: after}
	if err := v.fill(d.Found, triage.Do(v.do).PeekDeleted(h.Name, d.period)); err != nil {
		d.Found.Problem = err.Text
	}

	ended := d.period // an undelete's range must end in the past
	if !ended.IsEmpty() && (ended.Until.IsZero() || ended.Until.After(now)) {
		ended.Until = now
	}
	d.Matches = d.Filter.within(ended)
	return p
}

// From returns the URL of the list that starts after a position. Its range is fixed, so that it does not move between pages.
func (d *deletedPage) From(position uint64) template.URL {
	address := d.Filter.within(d.period).Address("deleted", d.Name)
	return template.URL(withParam(string(address), "after", strconv.FormatUint(position, 10)))
}

func showDeletedMessage(v *visit, h *queueHead) page {
	m, err := v.message(triage.Do(v.do).PeekDeleted(h.Name, triage.Period{}))
	switch {
	case err != nil:
		return queueErrorPage(err)
	case m == nil:
		return failed(http.StatusNotFound, "This message is no longer kept: it was restored or erased.")
	}

	decoded, _ := triage.Filter{}.Match(m)
	return page{template: "message", title: h.Name, data: &messagePage{*h, v.newMessage(&decoded)}}
}

// keptLoss returns a sentence about the kept messages that a purge or the deletion of a queue erases, with a leading space, or "".
func (v *visit) keptLoss(queue string) string {
	all, _ := v.watch.queues.get(v.Context())
	i, found := admin.FindQueue(all, queue)
	if !found || all[i].Kept == 0 {
		return ""
	}
	return " So will " + plural(int(all[i].Kept), "kept message", "kept messages") + ", which could otherwise be restored."
}

// keptUnder counts the kept messages of the queues under each quota, by its prefix.
func (v *visit) keptUnder(quotas []admin.Quota) map[string]uint64 {
	all, _ := v.watch.queues.get(v.Context()) // the layout reports unreachable shards
	kept := map[string]uint64{}
	for _, q := range quotas {
		for i, _ := admin.FindQueue(all, q.Prefix); i < len(all) && strings.HasPrefix(all[i].Name, q.Prefix); i++ {
			kept[q.Prefix] += all[i].Kept
		}
	}
	return kept
}
