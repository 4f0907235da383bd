package admin

import (
	"strings"
	"testing"

	"github.com/go-json-experiment/json"

	"sqsd/cmd/sqsd/internal/server/encrypt"
)

func TestStatusWithoutNamesLeavesTheOriginalIntact(t *testing.T) {
	full := Status{Nodes: []NodeStatus{{}, {Report: &Report{
		Overload: &Overload{Heaviest: []string{"queue acme"}}, DecryptFailure: &DecryptFailure{Queue: "acme"},
		MissingKeys: []encrypt.MissingKey{{Queue: "acme"}}, PolicyFaults: "shop: invalid resource acme", QueueFileFaults: []string{"acme"},
	}}}}

	for want, s := range map[int]Status{0: full.WithoutNames(), 5: full} {
		text, err := json.Marshal(s)
		if got := strings.Count(string(text), "acme"); err != nil || got != want {
			t.Errorf("got %d names, want %d: %s, %v", got, want, text, err)
		}
	}
}
