package clients

import (
	"context"
	"slices"
	"strings"
	"sync"
	"time"

	"sqsd/node/topology"
	"sqsd/wire"
	"sqsd/wire/httpapi"
)

// Authorizer decides whose clients a caller may see.
type Authorizer interface {
	// Restricts reports whether a policy can deny the caller anything.
	Restricts(*wire.Caller) bool
	// PermitClients returns an error unless the caller may see the clients of a resource.
	PermitClients(context.Context, *wire.Caller, wire.Resource) *wire.Error
	// FilterClients deletes the resources whose clients the caller may not see.
	FilterClients(context.Context, *wire.Caller, map[wire.Resource]bool) *wire.Error
}

// Lister reports the clients of a whole cluster.
type Lister struct {
	*Table
	authorizer Authorizer
	network    Network
	others     func() []topology.NodeID
	// These limit concurrent listings, each of which scans every node's table. That of a prefix may also hold copies of them.
	// A team's listing of a prefix also reads policies, and must not delay the operator's.
	nameSlots, prefixSlots, operatorSlots chan struct{}
}

// NewLister returns a lister for the node that has the table. others returns the cluster's other nodes.
func NewLister(table *Table, authorizer Authorizer, network Network, others func() []topology.NodeID) *Lister {
	return &Lister{table, authorizer, network, others, make(chan struct{}, 8), make(chan struct{}, 2), make(chan struct{}, 1)}
}

// listTimeout bounds a listing, including its wait for others and for the policies of a prefix.
const listTimeout = 20 * time.Second

// List returns the selected clients that the request's caller may see.
func (l *Lister) List(ctx context.Context, req *httpapi.ClientsRequest) (*Report, *wire.Error) {
	if err := validate(req); err != nil {
		return nil, err
	}

	ctx, cancel := context.WithTimeout(ctx, listTimeout)
	defer cancel()

	resource, exact := selected(req)
	slots := l.prefixSlots
	if !l.authorizer.Restricts(req.By()) {
		slots = l.operatorSlots
	}
	if exact {
		if err := l.authorizer.PermitClients(ctx, req.By(), resource); err != nil {
			return nil, err
		}
		slots = l.nameSlots
	}

	select {
	case slots <- struct{}{}:
		defer func() { <-slots }()
	case <-ctx.Done():
		return nil, wire.ReasonSearchLimit.Err()
	}

	all, missing := l.gather(ctx, req)
	if exact {
		return newReport(req, all, missing, time.Now()), nil
	}

	now := time.Now()
	visible := map[wire.Resource]bool{}
	for i := range all.Records {
		visible[all.Records[i].Resource] = true
	}
	if err := l.authorizer.FilterClients(ctx, req.By(), visible); err != nil {
		return nil, err
	}
	all.Records = slices.DeleteFunc(all.Records, func(r record) bool { return !visible[r.Resource] })
	return newReport(req, all, missing, now), nil
}

// Respond is [Lister.List] for [httpapi.Config].
func (l *Lister) Respond(ctx context.Context, req *httpapi.ClientsRequest) (wire.Response, *wire.Error) {
	return l.List(ctx, req)
}

func validate(req *httpapi.ClientsRequest) *wire.Error {
	switch name := req.Queue + req.Topic + req.Prefix; {
	case name != req.Queue && name != req.Topic && name != req.Prefix:
		return wire.Errorf(wire.InvalidParameterValue, "Give only one of a queue, a topic and a prefix.")
	case len(name) > wire.MaxTopicNameLength || strings.Trim(name, nameCharacters) != "":
		return wire.Errorf(wire.InvalidParameterValue,
			"%q is not a name or the start of one: it can have up to %d letters, digits, hyphens, underscores and periods.",
			wire.Clip(name), wire.MaxTopicNameLength)
	}
	return nil
}

const nameCharacters = "0123456789abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ-_."

// gather joins the excerpts of all nodes that respond.
func (l *Lister) gather(ctx context.Context, req *httpapi.ClientsRequest) (all excerpt, missing []MissingNode) {
	others := slices.Sorted(slices.Values(l.others()))
	excerpts, errs := make([]excerpt, len(others)), make([]error, len(others))
	var asked sync.WaitGroup
	for i, id := range others {
		asked.Go(func() { excerpts[i], errs[i] = ask(ctx, l.network, id, req) })
	}

	all = l.excerpt(req)
	asked.Wait()
	for i, x := range excerpts {
		if errs[i] != nil {
			missing = append(missing, MissingNode{others[i], errs[i].Error()})
			continue
		}
		all = excerpt{append(all.Records, x.Records...), min(all.Uptime, x.Uptime), min(all.PollsKnown, x.PollsKnown)}
	}
	return all, missing
}
