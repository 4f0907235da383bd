package spec

import (
	"fmt"
	"path"
	"slices"
	"strings"

	"github.com/go-json-experiment/json"

	"sqsd/model"
	"sqsd/wire"
)

// AllowsTopic reports whether a queue with a policy accepts a topic's copies: a statement must allow them, and none may deny them.
//
// Like [Matches], it shares no code with the server's evaluator, knows only what simulated policies use, and panics on anything else.
func AllowsTopic(c *model.Config, policy, queue, topic string) bool {
	if !c.EnforcesPolicies || policy == "" {
		return !c.EnforcesPolicies
	}
	var document struct {
		Version   string
		ID        string `json:"Id"`
		Statement []statement
	}
	if err := json.Unmarshal([]byte(policy), &document, json.RejectUnknownMembers(true)); err != nil {
		panic(fmt.Sprintf("spec: queue policy %s: %v", policy, err))
	}
	keys := map[string]string{"aws:SourceArn": wire.TopicARN(c.Region, c.Account, topic), "aws:SourceAccount": c.Account}
	effects := map[string]bool{}
	for _, s := range document.Statement {
		if s.coversDeliveriesTo(wire.QueueARN(c.Region, c.Account, queue)) && s.holdsFor(keys) {
			effects[s.Effect] = true
		}
	}
	return effects["Allow"] && !effects["Deny"]
}

type statement struct {
	Sid, Effect, Action, Resource string
	Principal                     any
	Condition                     map[string]map[string]wire.OneOrMore[string]
}

func (s *statement) coversDeliveriesTo(queueARN string) bool {
	named, _ := s.Principal.(map[string]any)
	return (s.Principal == "*" || named["Service"] == "sns.amazonaws.com") &&
		isLike(strings.ToLower(s.Action), "sqs:sendmessage") && (s.Resource == "" || isLike(s.Resource, queueARN))
}

func (s *statement) holdsFor(keys map[string]string) bool {
	for operator, tests := range s.Condition { // order: all must hold
		for key, patterns := range tests { // order: likewise
			want, isKnown := map[string]bool{"ArnEquals": true, "ArnLike": true, "StringLike": true, "ArnNotEquals": false}[operator]
			if !isKnown || keys[key] == "" {
				panic(fmt.Sprintf("spec: unknown condition %s on %s", operator, key))
			}
			if slices.ContainsFunc(patterns, func(p string) bool { return isLike(p, keys[key]) }) != want {
				return false
			}
		}
	}
	return true
}

func isLike(pattern, text string) bool {
	matches, _ := path.Match(pattern, text)
	return matches
}
