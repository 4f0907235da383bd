package wire

import (
	"reflect"
	"slices"

	"github.com/go-json-experiment/json"
	"github.com/go-json-experiment/json/jsontext"
)

// topicGrantLabel is the Sid of the statement by which sqsd lets topics deliver to a queue. One statement lists all topics, because a
// policy can have few statements.
const topicGrantLabel = "SqsdSubscriptions"

// GrantedTopics returns the topic ARNs that [GrantTopics] has put into a queue's policy.
func GrantedTopics(policyText string) []string {
	p, err := parsePolicy(policyText)
	if err != nil {
		return nil
	}

	_, arns := p.findGrant()
	return arns
}

// findGrant returns the index and the topics of the statement of [GrantTopics], or -1. A statement in which a user has edited more than the
// ARNs is the user's own: rewriting it would drop the edit, which may be a Deny, a condition or a wildcard.
func (p *policyParts) findGrant() (index int, topicARNs []string) {
	for i, text := range p.statements {
		var actual, unedited PolicyStatement
		if json.Unmarshal(text, &actual) != nil || actual.Sid != topicGrantLabel || len(actual.Resource) != 1 {
			continue
		}

		var arns []string
		for _, arn := range actual.Condition["ArnEquals"]["aws:SourceArn"] {
			arns = append(arns, string(arn))
		}

		err := json.Unmarshal(grantStatement(string(actual.Resource[0]), arns), &unedited)
		if err == nil && reflect.DeepEqual(actual, unedited) {
			return i, arns
		}
	}
	return -1, nil
}

func grantStatement(queueARN string, topicARNs []string) jsontext.Value {
	text := []byte(`{"Sid":"` + topicGrantLabel + `","Effect":"Allow","Principal":{"Service":"sns.amazonaws.com"},"Action":"sqs:SendMessage"`)
	text = append(appendJSONMember(text, "Resource", queueARN), `,"Condition":{"ArnEquals":{`...)
	text = appendOneOrList(text, "aws:SourceArn", topicARNs)
	return append(text, "}}}"...)
}

// GrantTopics returns a queue's policy with a statement that lets exactly the given topics deliver to the queue, in place of an earlier
// such statement. It keeps all other statements, and returns "" if there is none at all. It does not check the limits of a policy.
func GrantTopics(policyText, queueARN string, topicARNs []string) (string, *Error) {
	if policyText == "" {
		policyText = `{"Version":"2012-10-17","Statement":[]}`
	}
	p, err := parsePolicy(policyText)
	if err != nil {
		return "", err
	}

	if i, _ := p.findGrant(); i >= 0 {
		p.statements = slices.Delete(p.statements, i, i+1)
	}
	if len(topicARNs) > 0 {
		p.statements = append(p.statements, grantStatement(queueARN, slices.Compact(slices.Sorted(slices.Values(topicARNs)))))
	}

	if len(p.statements) == 0 {
		return "", nil
	}
	return p.text(), nil
}

// LocalizeGrant moves the ARNs in a statement of [GrantTopics] to a region, and leaves any other statement unchanged. A grant is about a
// server's own queue and topics, so it must outlast a change of the region, which often comes with authentication.
func (s *PolicyStatement) LocalizeGrant(region string) {
	if s.Sid != topicGrantLabel {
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
