package console

import (
	"slices"
	"testing"

	"sqsd/cmd/sqsd/internal/auth/users"
)

func TestSavingAUserKeepsAllPoliciesWithTheSameName(t *testing.T) {
	had := []users.Policy{{Name: "p.json", Text: "allow"}, {Name: "p.json", Text: "deny"}}
	got := chosen(had, []string{"p.json", "p.json", "producer"}, nil)
	if want := append(had, users.Policy{Name: "producer"}); !slices.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
}
