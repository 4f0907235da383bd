package iam

import (
	"os"
	"strings"
	"testing"
)

func readPage(t *testing.T, name string) string {
	t.Helper()
	text, err := os.ReadFile("../../../docs/" + name)
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}

func TestPolicyManualMatchesEvaluator(t *testing.T) {
	page := readPage(t, "operate/policies.md")
	for name, actions := range builtInPolicies {
		row := "| `" + name + "` | "
		if !strings.HasSuffix(name, "operator") {
			row += strings.ReplaceAll(strings.Join(actions, ", "), sns, "") + " |"
		}
		if !strings.Contains(page, row) {
			t.Errorf("it does not say %s", row)
		}
	}
	a := Account{ID: "000000000000", Region: "us-east-1"}
	examples := strings.Split(page, "```json")[1:]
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
	rules := strings.ToLower(readPage(t, "reference/access.md"))
	for key := range keys {
		if !strings.Contains(rules, "`"+key+"`") {
			t.Errorf("it does not name the condition key %s", key)
		}
	}
}
