package admin

import (
	"context"
	"math"
	"slices"
	"strings"
	"time"

	"github.com/go-json-experiment/json"
	"github.com/prometheus/client_golang/prometheus"
	dto "github.com/prometheus/client_model/go"

	"sqsd/cmd/internal/system"
	"sqsd/cmd/internal/version"
	"sqsd/cmd/sqsd/internal/auth"
	"sqsd/cmd/sqsd/internal/certs"
	"sqsd/cmd/sqsd/internal/host"
	"sqsd/node"
	"sqsd/node/queue"
)

// Report is what a node says of itself. Nodes tell it each other, so members may be added and none may change.
type Report struct {
	Version string      `json:"version"` // of the program
	Format  node.Format `json:"format"`  // the newest that it writes and reads
	Started time.Time   `json:"started"`
	Drained bool        `json:"drained"` // others lead in its place
	// ClockAhead is how far its clock is ahead of the cluster's median, in seconds.
	ClockAhead  float64 `json:"clockAheadSeconds"`
	DataSize    uint64  `json:"dataBytes,omitzero"` // what queues and logs take on the disk
	DiskFree    uint64  `json:"diskFreeBytes"`
	DiskReserve uint64  `json:"diskReserveBytes"`
	DiskShort   bool    `json:"diskShort"` // the reserve is touched
	// Messages is how many it holds; nil if it does not say.
	Messages *int `json:"messages,omitempty"`
	// SetAside is how many messages could not be read when this start made a damaged state anew, as far as that is known.
	SetAside int `json:"messagesSetAside"`
	// SlowSync is how long one in a hundred writes to the log takes at least until it is on stable storage, in seconds.
	SlowSync float64 `json:"slowSyncSeconds"`
	// Connections is how many clients may have, and Files how many files and connections the system lets the process have.
	Connections int    `json:"maxConnections"`
	Files       uint64 `json:"maxFiles"`
	// SealKeys says with which key it encrypts messages, and which ones it has; empty if it has none.
	SealKeys string `json:"sealKeys,omitempty"`
	// Access is what policies are for, and Signed says that requests must be signed; Access is empty if the node does not say.
	Access auth.Mode `json:"access,omitempty"`
	Signed bool      `json:"signed,omitzero"`
	// PolicyFaults names what cannot exist in policies of users.
	PolicyFaults string `json:"policyFaults,omitempty"`
	// CertificateExpires is when the first of its certificates ends; absent if it has none.
	CertificateExpires time.Time `json:"certificateExpires,omitzero"`
}

// report is that of this node.
func (o *Operator) report(all []node.Status) Report {
	r := Report{
		Version: version.Current().Version(), Format: o.node.Format, Started: o.started, Connections: o.node.MaxConnections,
		DataSize: o.node.DataSize(), DiskFree: o.node.Space.Free(), DiskReserve: o.node.Space.Reserve(), DiskShort: o.node.Space.Left() != node.Ample,
		ClockAhead: skewOf(all).Seconds(), SlowSync: quantile(o.syncs, 0.99),
		CertificateExpires: certs.Expires(o.node.Certificates...),
		SealKeys:           o.node.Seals.String(),
		Access:             o.node.Gate.Mode(),
		Signed:             !o.node.Unsigned,
		SetAside:           o.lost(),
		Files:              system.MaxFiles(),
		PolicyFaults:       strings.Join(o.node.Users.Faults(), "; "),
		Drained:            slices.ContainsFunc(all, func(s node.Status) bool { return s.Drained }),
	}
	if totals, err := o.node.Host.TotalsOf(host.Held); err == nil {
		r.Messages = new(int)
		for _, t := range totals {
			*r.Messages += t.Messages()
		}
	}
	return r
}

// skewOf is the clock's offset from the cluster's median, of the shard that sees most of it.
func skewOf(all []node.Status) (skew time.Duration) {
	for _, s := range all {
		if s.Skew.Abs() > skew.Abs() {
			skew = s.Skew
		}
	}
	return skew
}

// quantile is a value that a part of what a histogram has counted does not exceed; 0 if it has counted nothing. It is the lower end of
// a bucket.
func quantile(h prometheus.Histogram, part float64) (value float64) {
	var m dto.Metric
	if h.Write(&m) != nil {
		return 0
	}
	within := uint64(math.Ceil(part * float64(m.GetHistogram().GetSampleCount())))
	for _, b := range m.GetHistogram().GetBucket() {
		if b.GetCumulativeCount() >= within {
			break
		}
		value = b.GetUpperBound()
	}
	return value
}

// Question is what nodes ask each other for their reports.
const Question = "how are you?"

// surveyTime is how long nodes have to answer.
const surveyTime = time.Second

// Answer is the answer to Question; empty if the node cannot tell.
func (o *Operator) Answer() []byte {
	all, err := o.node.Host.Status()
	if err != nil {
		return nil
	}
	answer, _ := json.Marshal(o.report(all)) // a report can always be written
	return answer
}

// survey asks some nodes for their reports, and returns why others have not answered.
func (o *Operator) survey(ctx context.Context, nodes []node.NodeID) (map[node.NodeID]Report, map[node.NodeID]error) {
	ctx, cancel := context.WithTimeout(ctx, surveyTime)
	defer cancel()
	reports := map[node.NodeID]Report{}
	answers, failures := o.node.Peers.AskAll(ctx, nodes, Question)
	for id, answer := range answers {
		var r Report
		if err := json.Unmarshal(answer, &r); err != nil {
			failures[id] = err
			continue
		}
		reports[id] = r
	}
	return reports, failures
}

// SetAside tells the operator which queues were hit by damage that this start has mended.
func (o *Operator) SetAside(hit []queue.Damage) { o.hit = hit }

// lost is how many messages the damage has cost; it counts 1 for a queue of which nobody knows how many.
func (o *Operator) lost() (messages int) {
	for _, d := range o.hit {
		if d.Lost == queue.Unknown {
			d.Lost = 1
		}
		messages += d.Lost
	}
	return messages
}
