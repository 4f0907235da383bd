package settings

// Ready returns why clients should use another node because of this node's settings, or nil.
//
// Different profiles or --trust-forwarded are no reason, although the node may then reject some requests. The first node of a rollout that
// changes them differs until the second has restarted, which waits for the first to be ready.
func (a *Agreement) Ready() error {
	v := a.View()
	if !v.Confirmed {
		return v.Unconfirmed()
	}
	return v.missingKey
}
