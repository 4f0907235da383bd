package iam

import (
	"cmp"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"

	"sqsd/wire"
)

// findForeign reports an ARN or ID of another account or region, as a migrated policy has them, if it disables a restriction or a whole
// identity policy. A foreign ARN that only fails to grant something is harmless: the application may still use that queue on AWS. ofQueue
// is set for a resource-based policy.
func (a Account) findForeign(d *wire.Policy, p *Policy, ofQueue bool) error {
	isIdle := !ofQueue && !slices.ContainsFunc(p.statements, func(s statement) bool { return s.coversAnything() })
	for i, s := range p.statements {
		if len(s.actions) == 0 {
			continue
		}

		lists := namesIn(restrictions(&d.Statement[i]))
		if isIdle {
			lists = append(lists, d.Statement[i].Resource)
		}
		if err := a.checkLocal(lists); err != nil {
			return fmt.Errorf("statement %s: %w", s.name, err)
		}
	}
	return nil
}

// checkLocal reports the first foreign name whose list lacks its local counterpart.
func (a Account) checkLocal(lists [][]wire.PolicyWord) error {
	for _, list := range lists {
		for _, word := range list {
			local := a.localize(string(word))
			if slices.ContainsFunc(list, func(w wire.PolicyWord) bool { return a.namesLocally(string(w), local) }) {
				continue
			}

			why := "belongs to another account or region"
			if plainRole(string(word)) != string(word) {
				why = "names a role's path or session"
			}
			return fmt.Errorf("%s %s, so it never matches: write %s", wire.Clip(string(word)), why, wire.Clip(local))
		}
	}
	return nil
}

// updateRestrictions moves a Deny, or the exceptions of an Allow, from a former account and region to the current ones, so that a change of
// those grants nothing. It returns a warning if it has moved a name, because backups do not record the former ones.
func (a Account) updateRestrictions(c *wire.PolicyStatement) (warning error) {
	if c.Effect != "Deny" {
		c = restrictions(c) // it shares the lists
	}

	for _, list := range namesIn(c) {
		for i, word := range list {
			if !a.wasLocal(string(word)) {
				continue
			}
			if local := wire.PolicyWord(a.localize(string(word))); !slices.Contains(list, local) {
				list[i] = local
				warning = cmp.Or(warning, fmt.Errorf("%s has a former account or region, so it would not match after a restore: write %s",
					wire.Clip(string(word)), wire.Clip(string(local))))
			}
		}
	}
	return warning
}

func (a Account) wasLocal(word string) bool {
	for former := range strings.FieldsSeq(a.Former) {
		id, region, _ := strings.Cut(former, ":")
		if (Account{ID: id, Region: region}).localize(word) == word {
			return true
		}
	}
	return false
}

func (s *statement) coversAnything() bool {
	q := &s.resources
	return len(s.actions) > 0 && (q.not || len(q.names[wire.QueueKind])+len(q.names[wire.TopicKind]) > 0)
}

// namesIn returns the lists of a statement that can name an account or a region.
func namesIn(c *wire.PolicyStatement) [][]wire.PolicyWord {
	lists := [][]wire.PolicyWord{c.Resource, c.NotResource}
	if principals := cmp.Or(c.Principal, c.NotPrincipal); principals != nil {
		lists = append(lists, (*principals)["AWS"])
	}
	for _, operator := range slices.Sorted(maps.Keys(c.Condition)) {
		for _, key := range slices.Sorted(maps.Keys(c.Condition[operator])) {
			lists = append(lists, c.Condition[operator][key])
		}
	}
	return lists
}

// namesLocally reports whether a pattern includes the local counterpart of some value.
func (a Account) namesLocally(pattern, local string) bool {
	return like(wire.RootARN(pattern), wire.RootARN(local)) && a.localize(pattern) == pattern
}

// localize moves an account ID, or the ARN of a queue, topic or principal, to this account. It returns any other text unchanged.
func (a Account) localize(word string) string {
	if wire.IsAccount(word) {
		return cmp.Or(a.ID, word)
	}

	part := strings.SplitN(plainRole(word), ":", 6)
	if len(part) < 6 || part[0] != "arn" || !slices.Contains([]string{"sqs", "sns", "iam"}, part[2]) {
		return word
	}
	for i, own := range [...]string{1: "aws", 3: a.Region, 4: a.ID} {
		if own != "" && part[i] != "" && !like(part[i], own) {
			part[i] = own
		}
	}
	return strings.Join(part, ":")
}

var (
	roleWithPath = regexp.MustCompile(`^(arn:[^:]*:iam::[^:]*:role/).+/([^/]+)$`)
	roleSession  = regexp.MustCompile(`^(arn:[^:]*):sts(::[^:]*):assumed-role/([^/]+)/.+$`)
)

// plainRole replaces the ARN of a role with a path, or of a session, by the only form that sqsd has. It returns other texts unchanged.
func plainRole(word string) string {
	return roleWithPath.ReplaceAllString(roleSession.ReplaceAllString(word, "$1:iam$2:role/$3"), "$1$2")
}
