package wire

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/go-json-experiment/json"
	"github.com/go-json-experiment/json/jsontext"
)

// Policy is an access policy as it is written ("Grammar of the IAM JSON policy language").
type Policy struct {
	Version   string
	ID        string `json:"Id"`
	Statement OneOrMore[PolicyStatement]
}

// PolicyStatement is a statement of a policy.
type PolicyStatement struct {
	Sid, Effect             string
	Principal, NotPrincipal *PolicyPrincipals
	Action, NotAction       OneOrMore[PolicyWord]
	Resource, NotResource   OneOrMore[PolicyWord]
	Condition               map[string]map[string]OneOrMore[PolicyWord] // by operator and key
}

// OneOrMore is a list that may be written as its only element.
type OneOrMore[T any] []T

// UnmarshalJSONFrom reads one element or a list of them.
func (l *OneOrMore[T]) UnmarshalJSONFrom(dec *jsontext.Decoder) error {
	if dec.PeekKind() == '[' {
		return json.UnmarshalDecode(dec, (*[]T)(l), json.RejectUnknownMembers(true))
	}
	*l = make([]T, 1)
	return json.UnmarshalDecode(dec, &(*l)[0], json.RejectUnknownMembers(true))
}

// PolicyWord may be written as a text, a number, true or false.
type PolicyWord string

// UnmarshalJSONFrom reads any single value.
func (w *PolicyWord) UnmarshalJSONFrom(dec *jsontext.Decoder) error {
	if k := dec.PeekKind(); k == '{' || k == '[' || k == 'n' {
		return errors.New("expected a string")
	}
	token, err := dec.ReadToken()
	*w = PolicyWord(token.String())
	return err
}

// PolicyPrincipals are principals by kind: "AWS" and others. The single word * stands for everyone.
type PolicyPrincipals map[string]OneOrMore[PolicyWord]

// UnmarshalJSONFrom reads either form.
func (p *PolicyPrincipals) UnmarshalJSONFrom(dec *jsontext.Decoder) error {
	if dec.PeekKind() == '{' {
		return json.UnmarshalDecode(dec, (*map[string]OneOrMore[PolicyWord])(p))
	}
	token, err := dec.ReadToken()
	if err == nil && token.String() != "*" {
		err = errors.New("a principal must be * or an object")
	}
	*p = PolicyPrincipals{"AWS": {"*"}}
	return err
}

// ReadPolicy reads a policy. The error says where it is wrong.
func ReadPolicy(text string) (*Policy, error) {
	p := new(Policy)
	err := json.Unmarshal([]byte(text), p, json.RejectUnknownMembers(true))
	if err != nil {
		err = jsonFault(text, err)
	}
	return p, err
}

// jsonFault says where a text is wrong that had to be a JSON object, and what would be right.
func jsonFault(text string, err error) error {
	if broken, ok := errors.AsType[*jsontext.SyntacticError](err); ok {
		if first := strings.TrimSpace(text); first != "" && !strings.ContainsAny(first[:1], "{[/#") {
			line, _, _ := strings.Cut(first, "\n")
			return fmt.Errorf("it must begin with {, not with %q", Clip(line))
		}
		before := text[:min(int(broken.ByteOffset), len(text))]
		line := before[strings.LastIndexByte(before, '\n')+1:]
		return fmt.Errorf("line %d, character %d: %w%s", strings.Count(before, "\n")+1, len([]rune(line))+1, broken.Err, adviceOn(text[len(before):]))
	}
	if wrong, ok := errors.AsType[*json.SemanticError](err); ok {
		switch {
		case errors.Is(err, json.ErrUnknownName):
			return fmt.Errorf("%s: unknown element; names are case sensitive", wrong.JSONPointer)
		case wrong.Err != nil:
			return fmt.Errorf("%s: %w", wrong.JSONPointer, wrong.Err)
		}
		return fmt.Errorf("%s has the wrong type", cmp.Or(string(wrong.JSONPointer), "it"))
	}
	return err
}

// adviceOn says what is right in the place of what people write into JSON by mistake.
func adviceOn(rest string) string {
	for mistake, right := range map[string]string{
		"'": `; strings need double quotes`, "“": `; strings need straight quotes`,
		"/": "; JSON has no comments", "#": "; JSON has no comments", ",": "; remove the extra comma",
	} {
		if strings.HasPrefix(rest, mistake) {
			return right
		}
	}
	return ""
}

// policy validates a new value of the attribute Policy (sqs-semantics 2.10). The text is kept as it is. It rejects only what AWS is
// known to reject; [LintQueuePolicy] reports other mistakes.
func policy(name, value string) (string, *Error) {
	bad := func(format string, args ...any) (string, *Error) {
		return "", Errorf(InvalidAttributeValue, "Invalid value for the parameter %s. Reason: "+format+".", append([]any{name}, args...)...)
	}
	if len(value) > MaxPolicyBytes {
		return "", tooMany("the policy", len(value), MaxPolicyBytes, "bytes")
	}
	p, err := ReadPolicy(value)
	switch n := len(p.Statement); {
	case err != nil && IsStoredPolicy(value): // it has an unknown element, or one of an unexpected type
		return value, nil
	case err != nil:
		return bad("%v", err)
	case n == 0:
		return bad("it has no Statement")
	case n > MaxPolicyStatements:
		return "", tooMany("the policy", n, MaxPolicyStatements, "statements")
	}
	for i := range p.Statement {
		s, where := &p.Statement[i], fmt.Sprintf("statement %d", i+1)
		if err := s.checkActions(where); err != nil {
			return "", err
		}
		conditions := 0
		for _, keys := range s.Condition {
			conditions += len(keys)
		}
		principals := s.principals()
		switch {
		case s.Effect != "Allow" && s.Effect != "Deny":
			return bad("%s: its Effect must be Allow or Deny, not %q", where, Clip(s.Effect))
		case s.Principal != nil && len(*s.Principal) == 0 || s.NotPrincipal != nil && len(*s.NotPrincipal) == 0:
			return bad("%s names no principal", where)
		case len(principals) > MaxPolicyPrincipals:
			return bad("%s has %d principals, and can have at most %d", where, len(principals), MaxPolicyPrincipals)
		case conditions > MaxPolicyConditions:
			return "", tooMany(where, conditions, MaxPolicyConditions, "conditions")
		}
		if err := s.checkPrincipals(isWellFormedPrincipal); err != nil {
			return bad("%s: %v", where, err)
		}
	}
	return value, nil
}

func tooMany(what string, n, most int, things string) *Error {
	return Errorf(OverLimit, "Invalid value for the parameter %s. Reason: %s has %d %s, and can have at most %d.", AttrPolicy, what, n, things, most)
}

// principals are the distinct ones.
func (s *PolicyStatement) principals() (all []string) {
	for _, listed := range []*PolicyPrincipals{s.Principal, s.NotPrincipal} {
		if listed == nil {
			continue
		}
		for kind, names := range *listed {
			for _, name := range names {
				all = append(all, kind+" "+RootARN(string(name)))
			}
		}
	}
	slices.Sort(all)
	return slices.Compact(all)
}

// RootARN is the ARN of an account that is named by its number.
func RootARN(principal string) string {
	if IsAccount(principal) {
		return "arn:aws:iam::" + principal + ":root"
	}
	return principal
}

// checkActions refuses what is no action of SQS. Other than in policies of users, sqs:* is the only pattern.
func (s *PolicyStatement) checkActions(where string) *Error {
	all := slices.Concat(s.Action, s.NotAction)
	if len(all) > MaxStatementActions {
		return tooMany(where, len(all), MaxStatementActions, "actions")
	}
	for _, action := range all {
		name, ok := strings.CutPrefix(strings.ToLower(string(action)), "sqs:")
		if !ok || name != "*" && !slices.ContainsFunc(PermissionNames(), func(known string) bool { return strings.EqualFold(known, name) }) {
			return BadValue("ActionName", string(action), "An action in a queue policy must be sqs:* or an SQS action, such as sqs:SendMessage. "+
				"A batch action is covered by its single action.")
		}
	}
	return nil
}

// PermissionNames are the actions that policies can speak of: those of the API, without batches.
func PermissionNames() []string {
	return slices.DeleteFunc(Actions(), func(name string) bool { return strings.HasSuffix(name, "Batch") })
}

// WithRoots is a policy as it is returned: accounts are named by the ARN of their root, and each principal once. All else is as it was given.
func WithRoots(text string) string {
	if !strings.Contains(text, `"AWS"`) {
		return text
	}
	var b strings.Builder
	dec, written := jsontext.NewDecoder(strings.NewReader(text)), 0
	for {
		token, err := dec.ReadToken()
		if err != nil {
			return b.String() + text[written:]
		}
		if token.Kind() != '"' || token.String() != "AWS" || !strings.HasSuffix(string(dec.StackPointer()), "rincipal/AWS") {
			continue
		}
		value, err := dec.ReadValue()
		var given OneOrMore[string]
		if err != nil || json.Unmarshal(value, &given) != nil {
			continue
		}
		if names := distinctRoots(given); !slices.Equal(names, given) {
			end := int(dec.InputOffset())
			b.WriteString(text[written : end-len(value)])
			changed, _ := json.Marshal(names) // which cannot fail: they were read as texts
			if len(names) == 1 && (value.Kind() == '"' || len(given) > 1) {
				changed = changed[1 : len(changed)-1]
			}
			b.Write(changed)
			written = end
		}
	}
}

// distinctRoots are principals in the order in which they are named first.
func distinctRoots(given []string) (names []string) {
	for _, name := range given {
		if name = RootARN(name); !slices.Contains(names, name) {
			names = append(names, name)
		}
	}
	return names
}

// samePolicy says that two policies mean the same. What their statements are called does not matter, nor the order of what they list
// (sqs-semantics 2.2). Log entries since format 2 depend on the answer.
func samePolicy(a, b string) bool {
	x, errX := ReadPolicy(a)
	y, errY := ReadPolicy(b)
	return errX == nil && errY == nil && slices.Equal(x.meaning(), y.meaning())
}

// meaning is the version, and what each statement means, sorted.
func (p *Policy) meaning() []string {
	all := []string{"version " + p.Version}
	for i := range p.Statement {
		s := &p.Statement[i]
		conditions := map[string]map[string][]string{}
		for operator, keys := range s.Condition {
			conditions[operator] = map[string][]string{}
			for key, values := range keys {
				conditions[operator][strings.ToLower(key)] = sorted(values)
			}
		}
		all = append(all, fmt.Sprintf("%s not=%v %q %q %q %q %q %q", s.Effect, s.NotPrincipal != nil, s.principals(),
			sorted(lower(s.Action)), sorted(lower(s.NotAction)), sorted(s.Resource), sorted(s.NotResource), conditions))
	}
	slices.Sort(all)
	return all
}

// lower are actions without the difference that their case makes, which is none.
func lower(actions []PolicyWord) (all []PolicyWord) {
	for _, a := range actions {
		all = append(all, PolicyWord(strings.ToLower(string(a))))
	}
	return all
}

func sorted(words []PolicyWord) (texts []string) {
	for _, w := range words {
		texts = append(texts, string(w))
	}
	slices.Sort(texts)
	return slices.Compact(texts)
}

// sameJSON says that two texts are the same JSON value.
func sameJSON(a, b string) bool {
	x, y := jsontext.Value(a), jsontext.Value(b)
	return x.Canonicalize() == nil && y.Canonicalize() == nil && bytes.Equal(x, y)
}
