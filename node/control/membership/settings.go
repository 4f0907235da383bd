package membership

import (
	"sqsd/node/control/survey"
	"sqsd/node/settings"
	"sqsd/node/topology"
)

// Votes on settings use the reconciler's frames. A valid frame has a request or a response, whose content a vote ignores.

// AskForVote implements settings.Config.Ask.
func (r *Reconciler) AskForVote(to topology.NodeID, round uint64, m settings.Message) {
	r.send(to, message{ID: round, Request: &request{Desired: look}, Settings: &m})
}

// deliverSettings handles a message that belongs to the agreement, and reports whether it did.
func (r *Reconciler) deliverSettings(from topology.NodeID, m message) bool {
	switch a := r.cfg.Settings; {
	case m.Settings != nil && m.Request != nil:
		r.send(from, message{ID: m.ID, Response: &response{State: done}, Settings: new(a.Respond(*m.Settings))})
	case m.Settings != nil:
		a.Receive(from, m.ID, *m.Settings)
	default:
		return false
	}
	return true
}

// Electorate implements settings.Config.Nodes.
func (r *Reconciler) Electorate() (all, reached []topology.NodeID) {
	l := r.local()
	return l.Electorate(), survey.Filter(l.Reached, func(id topology.NodeID) bool { return id != l.Self })
}
