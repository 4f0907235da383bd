package wiretest

import (
	"strings"
)

// Policy returns a policy with one Allow statement that has the given members. A missing principal or action defaults to a wildcard.
func Policy(members string) string {
	if !strings.Contains(members, `rincipal"`) {
		members += `,"Principal":"*"`
	}
	if !strings.Contains(members, `Action"`) {
		members += `,"Action":"sqs:*"`
	}
	return `{"Statement":{"Effect":"Allow",` + members + `}}`
}

// List returns n comma-separated copies of a JSON value.
func List(element string, n int) string { return strings.Repeat(element+",", n-1) + element }

// Keys returns n members of a JSON object, with distinct names.
func Keys(n int) string {
	var members []string
	for i := range n {
		members = append(members, `"`+strings.Repeat("k", i+1)+`":1`)
	}
	return strings.Join(members, ",")
}
