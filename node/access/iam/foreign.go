package iam

import (
	"cmp"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/go-json-experiment/json"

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
			lists = append(lists, nameList{words: d.Statement[i].Resource})
		}
		if err := a.checkLocal(lists); err != nil {
			return fmt.Errorf("statement %s: %w", s.name, err)
		}
	}
	return nil
}

// checkLocal reports the first foreign name whose list lacks its local counterpart.
func (a Account) checkLocal(lists []nameList) error {
	for _, list := range lists {
		for _, word := range list.words {
			if err := a.checkName(word, list); err != nil {
				return err
			}
		}
	}
	return nil
}

// checkName fails if a name is foreign, and its list lacks its local counterpart.
func (a Account) checkName(word wire.PolicyWord, list nameList) error {
	local := a.localizeIn(list, string(word))
	if a.namesLocally(list, local) {
		return nil
	}

	why := "belongs to another account or region"
	if plainRole(string(word)) != string(word) {
		why = "names a role's path or session"
	}
	return fmt.Errorf("%s %s, so it never matches: write %s", wire.Clip(string(word)), why, wire.Clip(local))
}

// CheckMoved fails if a name in a restriction never matches, although it could in the policy's original account. text is original with
// some names replaced. An empty account or region of from stands for any. ofQueue is set for a resource-based policy.
func (a Account) CheckMoved(text string, from Account, original string, ofQueue bool) error {
	before := from.checkNames(original, ofQueue)
	for i, err := range a.checkNames(text, ofQueue) {
		if err != nil && (i >= len(before) || before[i] == nil) {
			return err
		}
	}
	return nil
}

// checkNames returns the result of checkName for each name in the restrictions of a stored policy, in order.
func (a Account) checkNames(text string, ofQueue bool) (results []error) {
	_, statements, _ := splitPolicy(text) // a policy that cannot be parsed denies everything
	for i, raw := range statements {
		var c wire.PolicyStatement
		var s statement
		if json.Unmarshal(raw, &c) != nil || s.setActions(&c, ofQueue) != nil || len(s.actions) == 0 {
			continue
		}

		for _, list := range namesIn(restrictions(&c)) {
			for _, word := range list.words {
				err := a.checkName(word, list)
				if err != nil {
					err = fmt.Errorf("statement %s: %w", cmp.Or(c.Sid, strconv.Itoa(i+1)), err)
				}
				results = append(results, err)
			}
		}
	}
	return results
}

// updateRestrictions moves a Deny, or the exceptions of an Allow, from a former account and region to the current ones, so that a change of
// those grants nothing. It returns a warning if it has moved a name, because backups do not record the former ones.
func (a Account) updateRestrictions(c *wire.PolicyStatement) (warning error) {
	if c.Effect != "Deny" {
		c = restrictions(c) // it shares the lists
	}

	for _, list := range namesIn(c) {
		for i, word := range list.words {
			if !a.wasLocal(string(word)) {
				continue
			}
			if local := wire.PolicyWord(a.localizeIn(list, string(word))); !slices.Contains(list.words, local) {
				list.words[i] = local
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

// nameList is the value of an element or of a condition key.
type nameList struct {
	words  []wire.PolicyWord
	isText bool // a String operator compares them, so a * can span several parts of an ARN
}

// namesIn returns the lists of a statement that can name an account or a region.
func namesIn(c *wire.PolicyStatement) []nameList {
	lists := []nameList{{words: c.Resource}, {words: c.NotResource}}
	if principals := cmp.Or(c.Principal, c.NotPrincipal); principals != nil {
		lists = append(lists, nameList{words: (*principals)["AWS"]})
	}
	for _, operator := range slices.Sorted(maps.Keys(c.Condition)) {
		for _, key := range slices.Sorted(maps.Keys(c.Condition[operator])) {
			lists = append(lists, nameList{c.Condition[operator][key], strings.Contains(operator, "String")})
		}
	}
	return lists
}

// namesLocally reports whether a list includes the local counterpart of some value.
func (a Account) namesLocally(list nameList, local string) bool {
	return slices.ContainsFunc(plain(list.words), func(pattern string) bool {
		return like(wire.RootARN(pattern), wire.RootARN(local)) && a.localizeIn(list, pattern) == pattern
	})
}

// localizeIn is localize for a word of a list. It keeps a text such as arn:aws:sns:*:news, whose parts have no known position.
func (a Account) localizeIn(list nameList, word string) string {
	if list.isText && strings.Count(word, ":") < 5 && strings.Contains(strings.TrimRight(word, "*"), "*") {
		return word
	}
	return a.localize(word)
}

// localize moves an account ID, or the ARN of a queue, topic or principal, to this account. It returns any other text unchanged.
// As in setResources, an ARN may lack its last parts, and its service may be a pattern.
func (a Account) localize(word string) string {
	if wire.IsAccount(word) {
		return cmp.Or(a.ID, word)
	}

	part := strings.SplitN(plainRole(word), ":", 6)
	if len(part) < 3 || part[0] != "arn" || !(like(part[2], "sqs") || like(part[2], "sns") || like(part[2], "iam")) {
		return word
	}
	for i, own := range [...]string{1: "aws", 3: a.Region, 4: a.ID} {
		if i >= len(part) || own == "" || part[i] == "" || like(part[i], own) {
			continue
		}
		if i == len(part)-1 && strings.HasSuffix(part[i], "*") {
			own += ":*" // a final * also covers the missing parts
		}
		part[i] = own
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
