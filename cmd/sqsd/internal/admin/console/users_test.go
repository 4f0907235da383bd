package console

import (
	"slices"
	"testing"

	"sqsd/cmd/sqsd/internal/auth/users"
)

func TestSavingAUserKeepsAllPoliciesWithTheSameName(t *testing.T) {
	had := []users.Policy{{Name: "p.json", Text: "allow"}, {Name: "p.json", Text: "deny"}}
	all := &users.Document{Users: []*users.User{{Name: "other", Policies: had[:1]}, {Name: "shop", Policies: had}}}
	got := chosen(all, "shop", []string{"p.json", "p.json", "producer"})
	if want := append(had, users.Policy{Name: "producer"}); !slices.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
}
