package wire

import (
	"slices"

	"github.com/go-json-experiment/json"
)

// topicGrantLabel is the Sid of the statement by which sqsd lets topics deliver to a queue. One statement lists all topics, because a
// policy can have few statements.
const topicGrantLabel = "SqsdSubscriptions"

// GrantedTopics returns the topic ARNs that [GrantTopics] has put into a queue's policy.
func GrantedTopics(policyText string) (arns []string) {
	p, err := parsePolicy(policyText)
	if err != nil {
		return nil
	}

	var grant PolicyStatement
	if i := p.find(topicGrantLabel); i >= 0 && json.Unmarshal(p.statements[i], &grant) == nil {
		for _, arn := range grant.Condition["ArnEquals"]["aws:SourceArn"] {
			arns = append(arns, string(arn))
		}
	}
	return arns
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

	if i := p.find(topicGrantLabel); i >= 0 {
		p.statements = slices.Delete(p.statements, i, i+1)
	}
	if len(topicARNs) > 0 {
		text := []byte(`{"Sid":"` + topicGrantLabel + `","Effect":"Allow","Principal":{"Service":"sns.amazonaws.com"},"Action":"sqs:SendMessage"`)
		text = append(appendJSONMember(text, "Resource", queueARN), `,"Condition":{"ArnEquals":{`...)
		text = appendOneOrList(text, "aws:SourceArn", slices.Compact(slices.Sorted(slices.Values(topicARNs))))
		p.statements = append(p.statements, append(text, "}}}"...))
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
