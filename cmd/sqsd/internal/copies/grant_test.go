package copies

import (
	"strings"
	"testing"

	"pgregory.net/rapid"

	"sqsd/node/access/iam"
	"sqsd/wire"
)

var (
	testPolicies = iam.NewCache(iam.Account{ID: wire.DefaultAccount, Region: "us-east-1"})
	mailARN      = wire.QueueARN("us-east-1", wire.DefaultAccount, "mail")
)

func arnOf(topic string) string { return wire.TopicARN("us-east-1", wire.DefaultAccount, topic) }

func TestGrantAndRevokeAffectOnlyTheirTopic(t *testing.T) {
	const own = `{"Version":"2012-10-17","Statement":[{"Effect":"Allow","Principal":"*","Action":"sqs:ReceiveMessage"}]}`
	topics := []string{"a", "ab", "a.fifo"}
	rapid.Check(t, func(t *rapid.T) {
		original := rapid.SampledFrom([]string{"", own}).Draw(t, "policy")
		policy, granted := original, map[string]bool{}
		for _, topic := range rapid.SliceOf(rapid.SampledFrom(topics)).Draw(t, "topics") {
			if granted[topic] = rapid.Bool().Draw(t, "grant"); granted[topic] {
				policy, _ = Grant(policy, mailARN, arnOf(topic))
			} else {
				policy = Revoke(policy, mailARN, arnOf(topic))
			}
		}
		for _, topic := range topics {
			if got := allows(testPolicies, topic, "mail", policy); got != granted[topic] {
				t.Fatalf("%s allows %s: %t", policy, topic, got)
			}
			policy = Revoke(policy, mailARN, arnOf(topic))
		}
		if policy != original {
			t.Fatalf("got %s, want %s", policy, original)
		}
	})
}

func TestGrantReportsADeny(t *testing.T) {
	const deny = `{"Statement":{"Effect":"Deny","Principal":"*","Action":"sqs:*"}}`
	if got, err := Grant(deny, mailARN, arnOf("a")); got != deny || err == nil || !strings.Contains(err.Error(), "denies topic a") {
		t.Errorf("got %s, %v", got, err)
	}
}

func TestOnlyManagedGrantSurvivesRegionChange(t *testing.T) {
	policy, _ := Grant("", mailARN, arnOf("a"))
	moved := iam.NewCache(iam.Account{ID: wire.DefaultAccount, Region: "eu-west-1"})
	if !allows(moved, "a", "mail", policy) || allows(moved, "b", "mail", policy) || allows(moved, "a", "other", policy) {
		t.Errorf("%s does not allow exactly topic a on queue mail", policy)
	}
	if own := strings.Replace(policy, "SqsdSubscriptions", "Own", 1); allows(moved, "a", "mail", own) {
		t.Errorf("%s applies in another region", own)
	}
}

func TestGrantAndRevokeKeepAnEditedGrant(t *testing.T) {
	policy, _ := wire.GrantTopics("", mailARN, []string{arnOf("a"), arnOf("b")})
	for name, edit := range map[string]*strings.Replacer{
		"denied":   strings.NewReplacer("Allow", "Deny"),
		"expired":  strings.NewReplacer(`"ArnEquals"`, `"DateLessThan":{"aws:CurrentTime":"2020-01-01T00:00:00Z"},"ArnEquals"`),
		"wildcard": strings.NewReplacer("ArnEquals", "ArnLike", arnOf("a"), arnOf("a*")),
	} {
		t.Run(name, func(t *testing.T) {
			edited := edit.Replace(policy)
			granted, err := Grant(edited, mailARN, arnOf("c"))
			if err != nil || !allows(testPolicies, "c", "mail", granted) {
				t.Errorf("got %s, %v", granted, err)
			}
			if strings.Count(granted, `"SqsdSubscriptions"`) != 1 {
				t.Errorf("the labels of %s are not unique", granted)
			}

			for _, changed := range []string{granted, Revoke(edited, mailARN, arnOf("b")), Revoke(granted, mailARN, arnOf("c"))} {
				if allows(testPolicies, "a", "mail", changed) != allows(testPolicies, "a", "mail", edited) {
					t.Errorf("the access of topic a differs between %s and %s", edited, changed)
				}
			}
		})
	}
}

func TestRevokeFindsEachGrantAfterAnEditIsUndone(t *testing.T) {
	policy, _ := wire.GrantTopics("", mailARN, []string{arnOf("a")})
	policy, _ = Grant(strings.Replace(policy, "ArnEquals", "ArnLike", 1), mailARN, arnOf("b"))
	policy = strings.Replace(policy, "ArnLike", "ArnEquals", 1)

	revoked := Revoke(policy, mailARN, arnOf("b"))
	if !allows(testPolicies, "a", "mail", revoked) || allows(testPolicies, "b", "mail", revoked) {
		t.Errorf("got %s, want only topic a", revoked)
	}
}
