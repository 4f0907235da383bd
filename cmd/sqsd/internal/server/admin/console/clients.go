package console

import (
	"cmp"
	"context"
	"net/url"
	"strings"

	"sqsd/cmd/sqsd/internal/server/clients"
	"sqsd/wire"
	"sqsd/wire/httpapi"
)

// inlineClients is the number of clients on the page of a queue or topic.
const inlineClients = 10

// clientList is a table of clients, or the reason why there is none.
type clientList struct {
	*clients.Report
	*httpapi.ClientsRequest
	Problem string
}

// IsPrefix reports whether the list spans queues and topics.
func (l *clientList) IsPrefix() bool { return l.Queue == "" && l.Topic == "" }

// Headline says when the queue was last polled, or what period the list covers.
func (l *clientList) Headline() string { return l.Summary(span) }

// All returns the address of the page with the whole list.
func (l *clientList) All() string {
	if l.Topic != "" {
		return "clients?topic=" + url.QueryEscape(l.Topic)
	}
	return "clients?queue=" + url.QueryEscape(l.Queue)
}

// clientsOf returns the busiest clients of a queue or topic, or nil if the caller may not see them.
func (v *visit) clientsOf(req *httpapi.ClientsRequest) *clientList {
	ctx, cancel := context.WithTimeout(v.Context(), leaderTimeout)
	defer cancel()
	req.Caller = v.caller.Caller
	report, err := v.cfg.Clients.List(ctx, req)

	switch {
	case err == nil:
		report.Limit(inlineClients)
		return &clientList{Report: report, ClientsRequest: req}
	case err.Code == wire.AccessDenied:
		return nil
	}
	return &clientList{ClientsRequest: req, Problem: explainTimeout(ctx, err).Text}
}

// showClients lists the clients of a queue, a topic or a prefix.
func showClients(v *visit) page {
	req := &httpapi.ClientsRequest{
		Caller: v.caller.Caller, Queue: v.FormValue("queue"), Topic: v.FormValue("topic"),
		Prefix: strings.TrimSuffix(strings.TrimSpace(v.FormValue("prefix")), "*"),
	}
	report, err := v.cfg.Clients.List(v.Context(), req)
	title := "Clients of " + cmp.Or(req.Queue, req.Topic, req.Prefix+"*")
	return page{template: "clients", title: title, data: &clientList{Report: report, ClientsRequest: req}}.withError(err)
}
