package admin

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"strconv"
	"time"

	"github.com/go-json-experiment/json"

	"sqsd/node/control/membership"
	"sqsd/node/topology"
	"sqsd/node/topology/cluster"
	"sqsd/wire"
	"sqsd/wire/units"
)

// wantShards starts a shard split, as in POST /shards?number=16.
func (n *Node) wantShards(w http.ResponseWriter, r *http.Request) {
	wanted, err := strconv.Atoi(r.FormValue("number"))
	if err != nil {
		http.Error(w, fmt.Sprintf("invalid number %q: must be an integer", r.FormValue("number")), http.StatusBadRequest)
		return
	}

	err = n.Members.GrowShards(r.Context(), wanted)
	if open, ok := errors.AsType[*wire.Error](err); ok { // the group that stores the node registry may still commit it
		http.Error(w, open.Text, open.Code.Status())
	} else if err != nil {
		http.Error(w, err.Error(), http.StatusBadRequest)
	}
}

// ChangeMember applies one of [membership.Changes] to a node, and audits it as the caller of r.
func (n *Node) ChangeMember(r *http.Request, change string, id topology.NodeID, report func(text string)) error {
	err := n.Members.Change(r.Context(), change, id, report)
	n.Audit.Operator(r, fmt.Sprintf("%s %d", membership.Changes[change], id), err)
	return err
}

// changeMembers applies one of [membership.Changes] to a node, as in POST /members/remove/4?timeout=10m, and streams its progress.
func (n *Node) changeMembers(w http.ResponseWriter, r *http.Request) {
	change := r.PathValue("change")
	if membership.Changes[change] == "" {
		http.NotFound(w, r)
		return
	}

	id, err := cluster.ParseNode(r.PathValue("node"))
	if err != nil {
		http.Error(w, fmt.Sprintf("node %q %v", r.PathValue("node"), err), http.StatusBadRequest)
		return
	}
	streamProgress(w, r, func(r *http.Request, report func(text string)) error { return n.ChangeMember(r, change, id, report) })
}

// streamProgress runs a change within the request's timeout parameter. It responds with one line of JSON per progress report, and a last
// one with the outcome.
func streamProgress(w http.ResponseWriter, r *http.Request, change func(r *http.Request, report func(text string)) error) {
	text := r.FormValue("timeout")
	timeout, err := units.ParseDuration(text)
	if err != nil || timeout <= 0 {
		http.Error(w, fmt.Sprintf("invalid timeout %q: must be a positive duration, such as 10m", text), http.StatusBadRequest)
		return
	}

	ctx, cancel := context.WithTimeoutCause(r.Context(), timeout, fmt.Errorf("not complete within %v; it may still be in progress", timeout))
	defer cancel()
	conn := http.NewResponseController(w)
	conn.SetReadDeadline(time.Time{}) // progress reports may be far apart
	conn.SetWriteDeadline(time.Time{})

	write := func(news membership.Progress) {
		// A client's disconnect cancels ctx.
		json.MarshalWrite(w, news)
		w.Write([]byte{'\n'})
		conn.Flush()
	}

	last := membership.Progress{End: true}
	if err = change(r.WithContext(ctx), func(text string) { write(membership.Progress{Text: text}) }); err != nil {
		last.Error = err.Error()
	}
	write(last)
}
