package wire

import (
	"reflect"
	"slices"
	"strconv"
	"strings"

	"github.com/go-json-experiment/json"
	"github.com/go-json-experiment/json/jsontext"
)

// topicGrantLabel is the Sid of the statement by which sqsd lets topics deliver to a queue. One statement lists all topics, because a
// policy can have few statements. A number follows if a user has edited an earlier such statement, because labels must be unique.
const topicGrantLabel = "SqsdSubscriptions"

func isGrantLabel(sid string) bool { return strings.TrimRight(sid, "0123456789") == topicGrantLabel }

// labels returns the Sid of each statement.
func (p *policyParts) labels() (all []string) {
	for _, text := range p.statements {
		var s struct{ Sid string }
		_ = json.Unmarshal(text, &s) // a malformed statement has no label
		all = append(all, s.Sid)
	}
	return all
}

func (p *policyParts) unusedGrantLabel() string {
	used := p.labels()
	label := topicGrantLabel
	for n := 2; slices.Contains(used, label); n++ {
		label = topicGrantLabel + strconv.Itoa(n)
	}
	return label
}

// GrantedTopics returns the topic ARNs that [GrantTopics] has put into a queue's policy.
func GrantedTopics(policyText string) []string {
	p, err := parsePolicy(policyText)
	if err != nil {
		return nil
	}

	var all []string
	for _, statement := range p.statements {
		arns, _ := parseGrant(statement)
		all = append(all, arns...)
	}
	return all
}

// HasEditedGrant reports whether a policy has a statement of [GrantTopics] that a user has made their own by editing it.
func HasEditedGrant(policyText string) bool {
	p, err := parsePolicy(policyText)
	if err != nil {
		return false
	}

	p.removeGrants()
	return slices.ContainsFunc(p.labels(), isGrantLabel)
}

// removeGrants removes the statements of [GrantTopics]. A policy has several once a user has undone an edit.
func (p *policyParts) removeGrants() {
	p.statements = slices.DeleteFunc(p.statements, func(statement jsontext.Value) bool {
		_, isGrant := parseGrant(statement)
		return isGrant
	})
}

// parseGrant returns the topics of a statement of [GrantTopics]. A statement in which a user has edited more than the ARNs is the user's
// own: rewriting it would drop the edit, which may be a Deny, a condition or a wildcard.
func parseGrant(statement jsontext.Value) (topicARNs []string, isGrant bool) {
	var actual, unedited PolicyStatement
	if json.Unmarshal(statement, &actual) != nil || !isGrantLabel(actual.Sid) || len(actual.Resource) != 1 {
		return nil, false
	}

	for _, arn := range actual.Condition["ArnEquals"]["aws:SourceArn"] {
		topicARNs = append(topicARNs, string(arn))
	}

	err := json.Unmarshal(grantStatement(actual.Sid, string(actual.Resource[0]), topicARNs), &unedited)
	if err != nil || !reflect.DeepEqual(actual, unedited) {
		return nil, false
	}
	return topicARNs, true
}

func grantStatement(label, queueARN string, topicARNs []string) jsontext.Value {
	text := []byte(`{"Sid":"` + label + `","Effect":"Allow","Principal":{"Service":"sns.amazonaws.com"},"Action":"sqs:SendMessage"`)
	text = append(appendJSONMember(text, "Resource", queueARN), `,"Condition":{"ArnEquals":{`...)
	text = appendOneOrList(text, "aws:SourceArn", topicARNs)
	return append(text, "}}}"...)
}

// GrantTopics returns a queue's policy with a statement that lets exactly the given topics deliver to the queue, in place of earlier
// such statements. It keeps all other statements, and returns "" if there is none at all. It does not check the limits of a policy.
func GrantTopics(policyText, queueARN string, topicARNs []string) (string, *Error) {
	if policyText == "" {
		policyText = `{"Version":"2012-10-17","Statement":[]}`
	}
	p, err := parsePolicy(policyText)
	if err != nil {
		return "", err
	}

	p.removeGrants()
	if len(topicARNs) > 0 {
		sorted := slices.Compact(slices.Sorted(slices.Values(topicARNs)))
		p.statements = append(p.statements, grantStatement(p.unusedGrantLabel(), queueARN, sorted))
	}

	if len(p.statements) == 0 {
		return "", nil
	}
	return p.text(), nil
}

// LocalizeGrant moves the ARNs in a statement of [GrantTopics] to a region, and leaves any other statement unchanged. A grant is about a
// server's own queue and topics, so it must outlast a change of the region, which often comes with authentication.
func (s *PolicyStatement) LocalizeGrant(region string) {
	if !isGrantLabel(s.Sid) {
		return
	}

	for _, arns := range [][]PolicyWord{s.Resource, s.Condition["ArnEquals"]["aws:SourceArn"]} {
		for i, arn := range arns {
			if _, account, name, ok := ParseARN(string(arn)); ok {
				arns[i] = PolicyWord(QueueARN(region, account, name))
			} else if _, account, name, ok := ParseTopicARN(string(arn)); ok {
				arns[i] = PolicyWord(TopicARN(region, account, name))
			}
		}
	}
}
