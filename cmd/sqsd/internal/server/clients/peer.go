package clients

import (
	"context"
	"encoding/gob"
	"errors"
	"io"
	"net/http"
	"net/url"
	"strings"
	"time"

	"sqsd/node/topology"
	"sqsd/wire"
	"sqsd/wire/httpapi"
)

// PeerPath is the path of the query between nodes.
const PeerPath = "/clients"

// peerTimeout is how long a node has to respond.
const peerTimeout = 1500 * time.Millisecond

// excerpt is the part of a table that a request selects. Nodes of different releases exchange it with gob, so its field names and those
// of record must never change; fields may be added. It has ages in place of times, because the nodes' clocks may differ.
type excerpt struct {
	Records []record
	// Uptime is the age of the table, and PollsKnown the period for which it has every poll of the selected queue.
	Uptime, PollsKnown time.Duration
}

// record is an entry of an excerpt. An age of 0 means "never".
type record struct {
	User, Address, SDK, App            string
	Resource                           wire.Resource
	First, Last, LastPoll, LastFailure time.Duration
	Requests, Errors                   uint64
	Recent                             float64 // requests in the last rateWindow
	Waiting                            int
	Produces, Consumes                 bool
	Action, Failure                    string
}

// selected returns the resource that a request names, if it does not select a prefix.
func selected(req *httpapi.ClientsRequest) (_ wire.Resource, exact bool) {
	if req.Topic != "" {
		return wire.Topic(req.Topic), true
	}
	return wire.Queue(req.Queue), req.Queue != ""
}

func (t *Table) excerpt(req *httpapi.ClientsRequest) (x excerpt) {
	only, exact := selected(req)
	t.eachUser(func(name string, u *user) {
		now := t.now()
		age := func(at time.Duration) time.Duration {
			if at == 0 {
				return 0
			}
			return now - at + 1
		}

		for k, e := range u.entries {
			if (exact && k.resource == only) || (!exact && strings.HasPrefix(k.resource.Name, req.Prefix)) {
				x.Records = append(x.Records, record{
					User: name, Address: k.address, SDK: k.sdk, App: k.app, Resource: k.resource,
					First: age(e.first), Last: age(e.last), LastPoll: age(e.lastPoll), LastFailure: age(e.lastFailure),
					Requests: e.requests, Errors: e.errors, Recent: e.recent(now), Waiting: int(e.waiting),
					Produces: e.produces, Consumes: e.consumes, Action: e.action, Failure: e.failure,
				})
			}
		}
	})

	evicted := time.Duration(t.evictedPoll(req.Queue).Load())
	x.Uptime = t.now() - time.Duration(t.since.Load())
	x.PollsKnown = min(x.Uptime, t.now()-evicted)
	return x
}

// ServeHTTP responds to another node's query.
func (t *Table) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	q := r.URL.Query()
	// The peer notices an incomplete response.
	_ = gob.NewEncoder(w).Encode(t.excerpt(&httpapi.ClientsRequest{Queue: q.Get("queue"), Topic: q.Get("topic"), Prefix: q.Get("prefix")}))
}

// Network reaches the other nodes.
type Network interface {
	Reaches(topology.NodeID) bool
	Request(ctx context.Context, id topology.NodeID, path string, body io.Reader) (io.ReadCloser, error)
}

func ask(ctx context.Context, network Network, id topology.NodeID, req *httpapi.ClientsRequest) (x excerpt, err error) {
	if !network.Reaches(id) {
		return x, errors.New("the node is unreachable")
	}

	ctx, cancel := context.WithTimeout(ctx, peerTimeout)
	defer cancel()
	query := url.Values{"queue": {req.Queue}, "topic": {req.Topic}, "prefix": {req.Prefix}}
	body, err := network.Request(ctx, id, PeerPath+"?"+query.Encode(), nil)
	if err == nil {
		defer body.Close()
		err = gob.NewDecoder(body).Decode(&x)
	}
	if err != nil && ctx.Err() != nil {
		err = errors.New("the request timed out")
	}
	return x, err
}
