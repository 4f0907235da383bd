package settings

import (
	"errors"
	"slices"
)

var (
	errLacksProfile = errors.New("this node lacks a profile of the cluster: give it the --credentials file of its peers")
	errForwarded    = errors.New("this node rejects proxied requests: give it the --trust-forwarded setting of its peers")
)

// Ready returns why clients should use another node because of this node's settings, or nil.
func (a *Agreement) Ready() error {
	switch v := a.View(); {
	case !v.Confirmed:
		return v.Unconfirmed()
	case v.missingKey != nil:
		return v.missingKey
	case a.hasSubstitute.Load(): // every node may lack a different profile, and one of them must stay ready
		return v.rejects
	}
	return nil
}

// whyRejects returns why the node with this vote rejects requests that the cluster's settings allow, or nil.
func (v *View) whyRejects(vote Values) error {
	lacks := func(profile string) bool {
		name := profilesName + "/" + profile
		return v.agreed[name] == present && vote[name] == ""
	}
	switch own := v.with(vote); {
	case slices.ContainsFunc(v.Profiles, lacks):
		return errLacksProfile
	case v.agreed[forwardedName] != "" && own.TrustForwarded != v.TrustForwarded && max(own.Access, v.Access) == Enforced:
		return errForwarded
	}
	return nil
}

// findSubstitute records whether a reachable peer's settings let it serve every request. A vote may be outdated, but the node that changed
// last has current ones, so the nodes never all defer to each other.
func (a *Agreement) findSubstitute() {
	v, found := a.View(), false
	for _, id := range a.round.reached {
		if vote := a.latest[id]; v.rejects != nil && vote.isComplete() && v.whyRejects(vote) == nil {
			found = found || v.ActiveKey == NoKey || slices.Contains(v.with(vote).Keys, v.ActiveKey)
		}
	}
	a.hasSubstitute.Store(found)
}
