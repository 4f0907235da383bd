package iam

import (
	"testing"

	"sqsd/wire"
)

func TestConditionOnAHiddenAddressNeverAllowsAndAlwaysDenies(t *testing.T) {
	send := &Request{Permission: Permission{Action: "SendMessage", Name: "jobs"}, By: &wire.Access{}}
	for _, operator := range []string{"IpAddress", "NotIpAddress", "IpAddressIfExists", "ForAnyValue:NotIpAddress", "ForAllValues:IpAddress"} {
		condition := `"` + operator + `":{"aws:SourceIp":"10.0.0.0/8"}`
		if got := policy(t, allowIf(condition), home.QueuePolicy).Evaluate(send).Effect; got != ImplicitDeny {
			t.Errorf("an Allow with %s has the effect %d", operator, got)
		}
		if got := policy(t, denyIf(condition), home.QueuePolicy).Evaluate(send).Effect; got != Deny {
			t.Errorf("a Deny with %s has the effect %d", operator, got)
		}
	}
}

func TestHiddenAddressIsNotAbsent(t *testing.T) {
	send := &Request{Permission: Permission{Action: "SendMessage", Name: "jobs"}, By: &wire.Access{}}
	for isNull, want := range map[string]Effect{"true": ImplicitDeny, "false": Allow} {
		if got := policy(t, allowIf(`"Null":{"aws:SourceIp":"`+isNull+`"}`), home.QueuePolicy).Evaluate(send).Effect; got != want {
			t.Errorf("Null %s has the effect %d, want %d", isNull, got, want)
		}
	}
}
