package admin

import (
	"net/http"
	"time"

	"sqsd/cmd/sqsd/internal/server/admin/triage"
	"sqsd/cmd/sqsd/internal/server/auth/audit"
	"sqsd/node/replica"
	"sqsd/wire"
	"sqsd/wire/httpapi"
)

const (
	// UndeleteStep is how long an undelete works before it reports its progress.
	UndeleteStep = time.Second
	// maxPreviewTime leaves a preview enough of writeTimeout for its response.
	maxPreviewTime = writeTimeout / 2
)

// Kept describes the deleted messages that a queue keeps.
type Kept struct {
	Messages uint64 `json:"keptMessages,omitzero"`
	Size     uint64 `json:"keptBytes,omitzero"`
	// Evicted counts those that were erased early to free space, the latest EvictedAge seconds ago.
	Evicted    uint64  `json:"keptEvicted,omitzero"`
	EvictedAge float64 `json:"keptEvictedAgeSeconds,omitzero"`
}

func keptOf(q *replica.QueueStatus, now time.Time) Kept {
	k := Kept{Messages: q.Kept, Size: q.KeptBytes, Evicted: q.KeptEvicted}
	if k.Evicted > 0 {
		k.EvictedAge = max(0, now.Sub(time.UnixMilli(int64(q.KeptEvictedAt))).Seconds())
	}
	return k
}

// peekDeleted lists the deleted messages that a queue keeps.
func (n *Node) peekDeleted(r *http.Request) (*Peeked, error) {
	period, rejected := triage.ParsePeriod(r.FormValue("since"), r.FormValue("until"), n.Now())
	if rejected != nil {
		return nil, rejected
	}

	req := &wire.PeekRequest{}
	period.Restrict(req)
	return n.peekWith(r, req)
}

// previewUndelete selects kept messages, and changes nothing.
func (n *Node) previewUndelete(r *http.Request) (*triage.Preview, error) {
	period, rejected := triage.ParseFixedPeriod(r.FormValue("since"), r.FormValue("until"), n.Now())
	if rejected != nil {
		return nil, rejected
	}
	query := triage.KeptQuery{Period: period, Find: r.FormValue("find"), IDs: r.Form["id"]}

	queue := triage.Keeper{Name: r.PathValue("name")}
	queue.Attributes, rejected = wire.ReadAttributes(r.Context(), n.Authorizer, wire.Queue(queue.Name))
	if rejected != nil {
		return nil, rejected
	}

	preview, rejected := n.do(r).PreviewUndelete(queue, query, n.Now(), time.Now().Add(maxPreviewTime))
	if rejected != nil {
		return nil, rejected
	}
	n.Audit.Request(r, &httpapi.Observed{Caller: audit.Operator, Action: "PeekDeleted", Queue: queue.Name})
	return preview, nil
}

// undelete restores the selection of a preview, or as much of it as one step can.
func (n *Node) undelete(r *http.Request) (triage.Progress, error) {
	s, err := readSelection[triage.KeptSelection](r)
	if err != nil {
		return triage.Progress{}, err
	}
	step, rejected := n.do(r).Undelete(r.PathValue("name"), s, time.Now().Add(UndeleteStep))
	return step, n.auditSelection(r, "UndeleteMessages", step.Restored, rejected)
}
