package auth

import "sqsd/cmd/sqsd/internal/copies"

// CopyRules returns the rules by which this node's queues accept copies from topics, given the default size limit.
func (a *Authorizer) CopyRules(maxQueueBytes uint64) copies.Rules {
	rules := copies.Rules{Policies: a.cfg().Policies, MaxQueueBytes: maxQueueBytes}
	switch {
	case a.cfg().Unsigned || a.cfg().Mode == Off:
	case a.cfg().Mode == Enforce && !a.cfg().inDoubt: // in doubt, a denied copy waits and is not refused
		rules.Enforcement = copies.Enforced
	default:
		rules.Enforcement = copies.Possible
	}
	return rules
}
