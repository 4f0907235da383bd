package wire

import (
	"slices"
	"strings"

	"github.com/go-json-experiment/json"
	"github.com/go-json-experiment/json/jsontext"
)

// IsStoredPolicy says whether version 0.1.0 took a text as a policy. Log entries of format 1 depend on it, and what was stored then stays
// in force.
func IsStoredPolicy(value string) bool {
	var document struct{ Statement jsontext.Value }
	if len(value) > MaxPolicyBytes || json.Unmarshal([]byte(value), &document) != nil {
		return false
	}
	var statements []policyStatement
	switch document.Statement.Kind() {
	case '{':
		statements = make([]policyStatement, 1)
		if json.Unmarshal(document.Statement, &statements[0]) != nil {
			return false
		}
	case '[':
		if json.Unmarshal(document.Statement, &statements) != nil {
			return false
		}
	}
	if len(statements) == 0 || len(statements) > MaxPolicyStatements {
		return false
	}
	principals, conditions := 0, 0
	for i := range statements {
		s := &statements[i]
		principals += count(s.Principal) + count(s.NotPrincipal)
		for _, keys := range s.Condition {
			conditions += len(keys)
		}
		if s.Effect != "Allow" && s.Effect != "Deny" || count(s.Action)+count(s.NotAction) > MaxStatementActions ||
			!isPrincipal(s.Principal) || !isPrincipal(s.NotPrincipal) {
			return false
		}
	}
	return principals <= MaxPolicyPrincipals && conditions <= MaxPolicyConditions
}

// policyStatement is the part of a policy's statement that has limits.
type policyStatement struct {
	Effect                                     string
	Action, NotAction, Principal, NotPrincipal any
	Condition                                  map[string]map[string]any // by operator and key
}

// isPrincipal says that a part of a statement is absent, everybody, or names principals by kind.
func isPrincipal(part any) bool {
	kinds, ok := part.(map[string]any)
	if !ok {
		return part == nil || part == "*"
	}
	for kind, names := range kinds {
		if !slices.Contains(principalKinds, kind) {
			return false
		}
		list, ok := names.([]any)
		if !ok {
			list = []any{names}
		}
		for _, name := range list {
			text, ok := name.(string)
			if !ok || kind == "AWS" && !isAWSPrincipal(text) {
				return false
			}
		}
	}
	return len(kinds) > 0
}

// isAWSPrincipal says that a text is everybody, an account, or an ARN of IAM or STS. Whether it exists is not known here.
func isAWSPrincipal(text string) bool {
	part := strings.SplitN(text, ":", 6)
	return text == "*" || IsAccount(text) || len(part) == 6 && part[0] == "arn" && IsWord(part[1]) &&
		(part[2] == "iam" || part[2] == "sts") && part[3] == "" && IsAccount(part[4]) && part[5] != ""
}

// count is how many elements a part of a statement has: a scalar is one, a list as many as it has, a map the sum of
// its members'.
func count(part any) int {
	switch part := part.(type) {
	case nil:
		return 0
	case []any:
		return len(part)
	case map[string]any:
		n := 0
		for _, member := range part {
			n += count(member)
		}
		return n
	}
	return 1
}

// SamePolicyText reports whether two policies are the same JSON, once account IDs are written as ARNs.
func SamePolicyText(a, b string) bool { return sameJSON(WithRoots(a), WithRoots(b)) }
