package console

import (
	"net"
	"net/http"
	"net/url"
	"strings"

	"sqsd/cmd/sqsd/internal/config/value"
	"sqsd/cmd/sqsd/internal/server/admin"
	"sqsd/cmd/sqsd/internal/server/admin/triage"
	"sqsd/node/replica"
	"sqsd/node/topology/cluster"
	"sqsd/wire"
	"sqsd/wire/httpapi"
)

// queueHead is the header that all pages of a queue share.
type queueHead struct {
	replica.QueueStatus
	FIFO    bool
	Sources []string // queues that use it as their dead-letter queue
	Tab     string   // the active tab
	rights  rights   // the caller's
	Pause   pauseView
	List    listView // the page of messages that is shown, or from which the user has come

	Subscriptions     []topicLink // of this queue
	TopicSources      []topicLink // subscriptions that use it as their dead-letter queue
	IsDeadLetterQueue bool        // even if the caller may not see the source
	getsRawCopies     bool        // from a topic, or as the dead letters of a subscribed queue
}

// May reports whether the caller may perform an action on the queue.
func (h *queueHead) May(action string) bool { return h.rights(action, h.Name) }

// listAfter returns the address of the page of messages from which the user has come, with the notice of an action.
func (h *queueHead) listAfter(done string) string {
	return withParam(h.List.address(h.Name), "done", done)
}

// IDAdvice explains why a filter with an ID may find nothing in the queue, or returns "".
func (h *queueHead) IDAdvice(find, ids string) string {
	filter, _ := triage.NewFilter(find, strings.Fields(ids), "")
	if !h.getsRawCopies || !filter.SeeksID() {
		return ""
	}
	return capitalize(triage.RawCopyAdvice) + "."
}

// Messages returns the number of messages in all states.
func (h *queueHead) Messages() int { return h.Visible + h.InFlight + h.Delayed }

// KeptMessages returns the number of deleted messages that can be restored.
func (h *queueHead) KeptMessages() int { return int(h.Kept) }

// Delivery returns the queue's delivery settings, and why it does not deliver.
func (h *queueHead) Delivery() admin.Delivery {
	return admin.DeliveryOf(&h.QueueStatus, h.Pause.Paused)
}

// TagFaults explains the settings that are not in effect, by tag.
func (h *queueHead) TagFaults() map[string]string { return admin.TagFaults(&h.QueueStatus) }

// UnknownTagText describes the queue's UnknownTag.
func (h *queueHead) UnknownTagText() string { return value.UnknownTag(h.UnknownTag) }

// head finds the queue that a request names. If the cached listing lacks the queue, it checks with GetQueueUrl.
func (v *visit) head(tab string) (*queueHead, *wire.Error) {
	name := v.FormValue("name")
	all, _ := v.watch.queues.get(v.Context())
	rights, err := v.rightsOn(name)
	if err != nil {
		return nil, err
	}

	back, _ := url.ParseQuery(v.URL.Query().Get("list")) // a malformed part is ignored
	h := &queueHead{FIFO: wire.IsFIFO(name), Tab: tab, rights: rights, List: parseListView(back)}
	own := all
	if v.Method == http.MethodPost { // an action must not be judged by a cached state
		own, _ = v.cfg.Catalog.NamedQueues(v.Context(), []string{name})
	}
	if i, found := admin.FindQueue(own, name); found {
		h.QueueStatus = own[i]
	} else if _, err := v.do(&wire.GetQueueURLRequest{QueueName: name}); err != nil {
		return nil, err
	}
	h.Name = name
	if !h.May("GetQueueAttributes") {
		return nil, wire.Errorf(wire.AccessDenied, "You do not have permission to view this queue: that needs sqs:GetQueueAttributes.")
	}

	for i := range all {
		if all[i].DeadLetterQueue == name {
			h.Sources = append(h.Sources, all[i].Name)
		}
	}
	h.IsDeadLetterQueue = len(h.Sources) > 0

	if tab == "queue" || tab == "pause" || h.PauseEnd != 0 {
		h.Oldest = v.watch.oldest([]*replica.QueueStatus{&h.QueueStatus})[0]
	}
	h.Pause = v.pauseOf(&h.QueueStatus, h.Oldest)
	v.linkTopics(h)
	return h, nil
}

// ref addresses a queue.
func ref(name string) wire.QueueRef { return wire.QueueRef{QueueURL: name, Name: name} }

// onQueue renders a page of the queue that a request names.
func onQueue(tab string, render func(*visit, *queueHead) page) func(*visit) page {
	return func(v *visit) page {
		h, err := v.head(tab)
		if err != nil {
			return queueErrorPage(err)
		}
		return render(v, h)
	}
}

// queueErrorPage returns the error page for a queue that cannot be shown.
func queueErrorPage(err *wire.Error) page {
	if err.Code == wire.QueueDoesNotExist || err.Code == wire.InvalidParameterValue {
		return failed(http.StatusNotFound, "The queue does not exist. It may have been deleted.")
	}
	return failed(err.Code.Status(), err.Text)
}

// queuePage shows a queue's messages and activity.
type queuePage struct {
	queueHead
	URL      string
	Size     admin.Queue // see [admin.SizeOf]
	Charts   []chart
	Clients  *clientList
	Messages *messageList // nil if the caller may not read them

	DeadLetterFault string
}

func showQueue(v *visit, h *queueHead) page {
	h.List = parseListView(v.Form)
	q := &queuePage{queueHead: *h, Charts: queueCharts(v.watch.trend(wire.Queue(h.Name)), &h.QueueStatus)}
	if h.May("ReceiveMessage") {
		q.Messages = v.messages(h)
	}
	q.Clients = v.clientsOf(&httpapi.ClientsRequest{Queue: h.Name})
	q.URL = v.queueURL(h.Name)
	q.Size = admin.SizeOf(&h.QueueStatus, v.cfg.MaxQueueBytes())
	q.DeadLetterFault = q.Size.DeadLetterFault(v.findSize)
	return page{template: "queue", title: h.Name, data: q}
}

// findSize returns the size of a queue, even if the caller may not see it, or nil.
func (v *visit) findSize(name string) *admin.Queue {
	all, _ := v.watch.queues.get(v.Context())
	i, found := admin.FindQueue(all, name)
	if !found {
		return nil
	}
	return new(admin.SizeOf(&all[i], v.cfg.MaxQueueBytes()))
}

// queueURL returns the URL that clients use for a queue, or "" in test mode. Without --public-url, a node that listens on all interfaces
// knows only its loopback address, so the host name by which the caller reached the console replaces it.
func (v *visit) queueURL(name string) string {
	base, err := url.Parse(v.cfg.Endpoint.URL)
	if err != nil || base.Host == "" {
		return ""
	}

	isOwnLoopback := base.Host == v.cfg.Endpoint.Address && cluster.IsLoopback(base.Hostname())
	if reached := (&url.URL{Host: v.Host}).Hostname(); isOwnLoopback && !cluster.IsLoopback(reached) {
		base.Host = net.JoinHostPort(reached, base.Port())
	}
	return wire.QueueURL(strings.TrimSuffix(base.String(), "/"), v.cfg.Authorizer.Account().ID, name)
}

// retryNow ends the wait of a queue's messages in backoff.
func retryNow(v *visit, h *queueHead) page {
	if v.Method != http.MethodPost {
		return showQueue(v, h)
	}
	_, err := v.do(&wire.SetQueueAttributesRequest{QueueRef: ref(h.Name), Attributes: wire.Pairs{{Name: wire.AttrRetryNow, Value: "true"}}})
	p := page{template: "problem", title: h.Name, next: "queue?done=retried&name=" + h.Name}
	return p.withError(err)
}

// queueCharts returns the charts of a queue's backlog and rates. The current backlog replaces the latest sample, which may be seconds old.
func queueCharts(samples []sample, now *replica.QueueStatus) []chart {
	rates := newChart("Messages per second", rateText,
		queueSent.rates("sent", samples), queueReceived.rates("received", samples), queueDeleted.rates("deleted", samples))
	if len(samples) > 0 {
		samples[len(samples)-1].of = queueCounts(now)
	}
	states := newChart("Messages", func(n float64) string { return count(int(n)) },
		queueVisible.levels("visible", samples), queueInFlight.levels("in flight", samples), queueDelayed.levels("delayed", samples))
	return []chart{states, rates}
}
