package iam

import (
	"slices"
	"strings"
	"testing"

	"sqsd/wire"
)

var builtInAccount = Account{ID: "000000000000", Region: "us-east-1"}

// allowed returns the actions that a policy allows on a queue or topic.
func allowed(t *testing.T, name, text string) (all []string) {
	var u User
	if err := builtInAccount.Attach(&u, name, text); err != nil || u.Warning != nil {
		t.Fatalf("%s: error %v, warning %v", name, err, u.Warning)
	}
	for _, action := range slices.Concat(permissions, topicPermissions) {
		if u.Evaluate(&Request{Permission: Permission{Action: action, Name: "x"}, By: &wire.Access{}}).Effect == Allow {
			all = append(all, action)
		}
	}
	return all
}

func TestBuiltInPolicyAllowsOnlyItsOwnService(t *testing.T) {
	for name, actions := range builtInPolicies {
		got := allowed(t, name, "")
		isForeign := func(action string) bool { return strings.HasPrefix(action, sns) != strings.HasPrefix(name, sns) }
		if !slices.Equal(got, actions) || slices.ContainsFunc(got, isForeign) {
			t.Errorf("%s allows %v", name, got)
		}
	}
}

func TestStoredTextOfABuiltInPolicyIsEquivalent(t *testing.T) {
	released := []string{"readonly", "producer", "consumer", "operator"}
	for name, actions := range builtInPolicies {
		if slices.Contains(released, name) {
			continue
		}
		if got := allowed(t, "unknown to this node", BuiltInText(name)); !slices.Equal(got, actions) {
			t.Errorf("the text of %s allows %v", name, got)
		}
	}
}
