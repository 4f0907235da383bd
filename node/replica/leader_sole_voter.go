package replica

// mayLeadAbandonedCopy reports whether this replica is a sole voter whose shard may have been recovered elsewhere while its node was down.
// Any other leader has met a peer, and would have been fenced in the handshake.
func (r *Replica) mayLeadAbandonedCopy() bool {
	return r.members.IsOnly(r.cfg.Node) && r.cfg.MayBeFenced != nil && r.cfg.MayBeFenced()
}

// resumeSoleVoter lets a leader serve once that doubt has ended, which no log entry announces. It is called at every tick.
func (r *Replica) resumeSoleVoter() {
	if r.lead.leading && !r.lead.ready && r.members.IsOnly(r.cfg.Node) && r.applied.Index == r.log.Last() && len(r.unsynced.writes) == 0 {
		r.afterApply()
	}
}
