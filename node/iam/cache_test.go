package iam

import (
	"fmt"
	"testing"
)

func TestCacheHoldsABoundedNumberOfPolicies(t *testing.T) {
	c := NewCache(Account{})
	for i := range 3 * maxPolicies {
		c.Policy(fmt.Sprintf(`{"Id": "%d", "Statement": []}`, i))
		if len(c.policies) > maxPolicies+1 {
			t.Fatalf("the cache holds %d policies, want at most %d and the empty one", len(c.policies), maxPolicies)
		}
	}
}
