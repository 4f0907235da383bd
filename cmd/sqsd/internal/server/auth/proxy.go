package auth

import (
	"context"

	"sqsd/node/access/iam"
	"sqsd/node/codec"
	"sqsd/wire"
)

const sourceIP = "aws:SourceIp"

// lacksAddress reports whether a proxy hides the address of a caller to whom policies apply.
func lacksAddress(by *wire.Caller) bool { return by.Access != nil && !by.Access.Address.IsValid() }

// explainProxy adds the remedy to the denial of a caller whose address is hidden.
func explainProxy(denied *wire.Error) *wire.Error {
	return wire.Errorf(denied.Code, "%s. A proxy hides the client's address. If a policy tests %s, start sqsd with --trust-forwarded, "+
		"or with --trust-forwarded=false to test the proxy's address: see docs/reference/settings.md", denied.Text, sourceIP)
}

// leaderMayMisjudge reports whether a leader of release 0.8.0 could allow a request that policies deny. It takes a hidden address for one
// outside every range.
func (a *Authorizer) leaderMayMisjudge(ctx context.Context, by *wire.Caller, need iam.Permission) bool {
	format := a.cfg().Format
	if !lacksAddress(by) || format == nil || format() >= codec.FormatHiddenAddresses {
		return false
	}
	return a.permit(ctx, by, need) != nil
}
