package wire

import (
	"slices"
	"strings"

	"github.com/go-json-experiment/json"
	"github.com/go-json-experiment/json/jsontext"
)

// IsStoredPolicy reports whether release 0.1.0 accepted value as a policy. Its result must not change: log entries in format 1 depend on
// it, and policies stored by that release remain in force.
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

		hasEffect := s.Effect == "Allow" || s.Effect == "Deny"
		if !hasEffect || count(s.Action)+count(s.NotAction) > MaxStatementActions ||
			!isPrincipal(s.Principal) || !isPrincipal(s.NotPrincipal) {
			return false
		}
	}

	return principals <= MaxPolicyPrincipals && conditions <= MaxPolicyConditions
}

// policyStatement holds the statement elements that IsStoredPolicy checks.
type policyStatement struct {
	Effect                                     string
	Action, NotAction, Principal, NotPrincipal any
	Condition                                  map[string]map[string]any // values, indexed by operator and then by condition key
}

// isPrincipal reports whether a Principal or NotPrincipal element is absent, "*", or a valid map from type to principals.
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
			if isMalformed := kind == "AWS" && !isAWSPrincipal(text); !ok || isMalformed {
				return false
			}
		}
	}

	return len(kinds) > 0
}

// isAWSPrincipal reports whether text is "*", an account ID, or an IAM or STS ARN. It does not check that the principal exists.
func isAWSPrincipal(text string) bool {
	if text == "*" || IsAccount(text) {
		return true
	}

	part := strings.SplitN(text, ":", 6) // arn:partition:service:region:account:resource
	if len(part) != 6 || part[0] != "arn" || !IsWord(part[1]) {
		return false
	}
	if part[2] != "iam" && part[2] != "sts" {
		return false
	}
	return part[3] == "" && IsAccount(part[4]) && part[5] != "" // a principal has no region
}

// count returns the number of values in a statement element: 1 for a scalar, the length of a list, or the sum over a map's members.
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
