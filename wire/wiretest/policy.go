package wiretest

import (
	"strings"
)

// Policy is a policy of one statement. What the statement must have is added.
func Policy(members string) string {
	if !strings.Contains(members, `rincipal"`) {
		members += `,"Principal":"*"`
	}
	if !strings.Contains(members, `Action"`) {
		members += `,"Action":"sqs:*"`
	}
	return `{"Statement":{"Effect":"Allow",` + members + `}}`
}

// List repeats a JSON value n times, with commas between.
func List(element string, n int) string { return strings.Repeat(element+",", n-1) + element }

// Keys returns n members of a JSON object, with distinct names.
func Keys(n int) string {
	var members []string
	for i := range n {
		members = append(members, `"`+strings.Repeat("k", i+1)+`":1`)
	}
	return strings.Join(members, ",")
}
