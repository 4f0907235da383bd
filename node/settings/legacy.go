package settings

import (
	"maps"
	"strings"

	"github.com/go-json-experiment/json"

	"sqsd/node/topology"
)

// LegacyVote derives the vote of a release up to 0.4.0 from its report, so that the first node of a rolling upgrade is outvoted too. Such a
// node has no value for the settings that it does not report.
func LegacyVote(report []byte) Values {
	var r struct {
		Namespace struct {
			Account string `json:"account"`
			Region  string `json:"region"`
		} `json:"namespace"`
		Access string `json:"access"`
		Signed bool   `json:"signed"`
		Keys   string `json:"sealKeys"` // "ACTIVE of [FIRST SECOND]"
	}

	if json.Unmarshal(report, &r) != nil {
		return Values{}
	}

	s := Settings{Account: r.Namespace.Account, Region: r.Namespace.Region, Access: AccessOf(r.Access, r.Signed), ActiveKey: NoKey}
	active, list, _ := strings.Cut(r.Keys, " of ")
	s.Keys = strings.Fields(strings.Trim(list, "[]"))
	if len(s.Keys) > 0 {
		s.ActiveKey = active
		s.DedupKey = s.Keys[0]
	}

	vote := s.values()
	maps.DeleteFunc(vote, func(name, _ string) bool { return !isLegacyName(name) })
	return vote
}

// isLegacyName reports whether a release up to 0.4.0 votes on a name.
func isLegacyName(name string) bool {
	return name == "account" || name == "region" || name == "access" || strings.HasPrefix(name, "encryption-keys:")
}

// lacksModernMajority reports whether so many nodes run such a release that the others are no majority.
func lacksModernMajority(votes []Values, nodes int) bool {
	modern := nodes
	for _, v := range votes {
		if len(v) > 0 && !v.isComplete() {
			modern--
		}
	}
	return modern < topology.Quorum(nodes)
}
