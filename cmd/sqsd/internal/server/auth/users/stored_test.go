package users

import (
	"testing"

	"github.com/go-json-experiment/json"
)

// Nodes of different releases rewrite this document, and would drop a field that has been renamed.
func TestStoredRolesAreStable(t *testing.T) {
	const golden = `{"users":[],` +
		`"issuers":[{"name":"idp","url":"https://issuer.example","source":"discovery","ca":"PEM","keys":"{}"}],` +
		`"roles":[{"name":"shop","issuer":"idp","audience":"sqsd","subjects":["shop:*"],"sessionSeconds":900,` +
		`"key":{"id":"SQSD0AAAAAAAAAAAAAAA","secret":"secret"},"policies":[{"name":"own","text":"{}"}]}]}`
	var d Document
	if err := json.Unmarshal([]byte(golden), &d); err != nil {
		t.Fatal(err)
	}
	if got, err := json.Marshal(&d); err != nil || string(got) != golden {
		t.Errorf("got %s, %v", got, err)
	}
}
