package users

import (
	"log/slog"
	"testing"
	"testing/synctest"

	"sqsd/node/codec"
	"sqsd/node/iam"
)

func TestPolicyIsRejectedWhileSomeNodeCannotParseIt(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := New(iam.Account{}, slog.New(slog.DiscardHandler))
		for condition, needs := range map[string]codec.Format{
			`"StringEquals":{"aws:username":"a"}`:             codec.OldestFormat,
			`"StringEquals":{"SNS:Protocol":"sqs"}`:           codec.FormatPolicyExtensions,
			`"ForAnyValue:StringEquals":{"aws:username":"a"}`: codec.FormatPolicyExtensions,
		} {
			text := `{"Statement":{"Effect":"Deny","Action":"*","Resource":"*","Condition":{` + condition + `}}}`
			for format := codec.OldestFormat; format < codec.NextFormat; format++ {
				r.ClusterFormat = func() codec.Format { return format }
				if err := r.checkChangeSupported(t.Context(), &Change{Policies: []Policy{{Text: text}}}); (err == nil) != (format >= needs) {
					t.Errorf("%s in format %d: %v", condition, format, err)
				}
			}
		}
	})
}
