package users

import (
	"log/slog"
	"testing"
	"testing/synctest"

	"github.com/go-json-experiment/json"

	"sqsd/node/codec"
	"sqsd/node/iam"
)

func TestPolicyIsRejectedWhileSomeNodeCannotParseIt(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := New(iam.Account{}, slog.New(slog.DiscardHandler))
		const anyIf, kmsIf = `"Action":"*","Resource":"*","Condition":`, `"Action":"kms:*","Resource":"*","Condition":`
		for elements, needs := range map[string]codec.Format{
			anyIf + `{"StringEquals":{"aws:username":"a"}}`:                      codec.OldestFormat,
			anyIf + `{"StringEquals":{"SNS:Protocol":"sqs"}}`:                    codec.FormatPolicyExtensions,
			anyIf + `{"ForAnyValue:StringEquals":{"aws:username":"a"}}`:          codec.FormatPolicyExtensions,
			kmsIf + `{"StringEquals":{"aws:username":"a"}}`:                      codec.OldestFormat,
			kmsIf + `{"StringEquals":{"kms:ViaService":"a"}}`:                    codec.FormatMixedPolicies,
			`"Action":["sqs:SendMessage","sqs:SendMessageBatch"],"Resource":"*"`: codec.FormatMixedPolicies,
			`"Action":"*","Resource":["*","arn:aws:s3:::${aws:username}"]`:       codec.FormatMixedPolicies,
		} {
			text := `{"Statement":{"Effect":"Deny",` + elements + `}}`
			for format := codec.OldestFormat; format < codec.NextFormat; format++ {
				r.ClusterFormat = func() codec.Format { return format }
				if err := r.checkChangeSupported(t.Context(), &Change{Policies: []Policy{{Text: text}}}); (err == nil) != (format >= needs) {
					t.Errorf("%s in format %d: %v", elements, format, err)
				}
			}
		}
	})
}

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
