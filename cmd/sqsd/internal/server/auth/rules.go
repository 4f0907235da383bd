package auth

import "sqsd/cmd/sqsd/internal/delivery"

// DeliveryRules returns the rules by which this node's queues accept copies from topics, given the default size limit.
func (a *Authorizer) DeliveryRules(maxQueueBytes uint64) delivery.Rules {
	rules := delivery.Rules{Policies: a.cfg().Policies, MaxQueueBytes: maxQueueBytes}
	switch {
	case a.cfg().Unsigned || a.cfg().Mode == Off:
	case a.cfg().Mode == Enforce && !a.cfg().inDoubt: // in doubt, a denied copy waits and is not refused
		rules.Enforcement = delivery.Enforced
	default:
		rules.Enforcement = delivery.Possible
	}
	return rules
}
