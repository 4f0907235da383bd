package iam

import (
	"os"
	"strings"
	"testing"
)

func TestPolicyManualMatchesEvaluator(t *testing.T) {
	page, err := os.ReadFile("../../docs/operate/policies.md")
	if err != nil {
		t.Fatal(err)
	}
	for name, actions := range builtInPolicies {
		row := "| `" + name + "` | "
		if !strings.HasSuffix(name, "operator") {
			row += strings.ReplaceAll(strings.Join(actions, ", "), sns, "") + " |"
		}
		if !strings.Contains(string(page), row) {
			t.Errorf("it does not say %s", row)
		}
	}
	a := Account{ID: "000000000000", Region: "us-east-1"}
	examples := strings.Split(string(page), "```json")[1:]
	for _, text := range examples {
		text, _, _ = strings.Cut(text, "```")
		read := a.UserPolicy
		if strings.Contains(text, "Principal") {
			read = a.QueuePolicy
		}
		if _, err := read(text); err != nil {
			t.Errorf("%v:%s", err, text)
		}
	}
	if len(examples) < 2 {
		t.Error("it has no examples")
	}
	for key := range keys {
		if !strings.Contains(strings.ToLower(string(page)), "`"+key+"`") {
			t.Errorf("it does not name the condition key %s", key)
		}
	}
}
