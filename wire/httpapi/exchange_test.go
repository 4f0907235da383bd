package httpapi

import (
	"context"
	"net/http"
	"strings"
	"testing"

	"sqsd/wire"
)

func TestExchangeRejectsEverySessionPolicy(t *testing.T) {
	const exchange = "Action=AssumeRoleWithWebIdentity&RoleArn=arn:aws:iam::000000000000:role/shop&RoleSessionName=pod&WebIdentityToken=t&"
	admit := func(context.Context, *ExchangeRequest) (*Exchanged, *wire.Error) { return &Exchanged{}, nil }
	h := newTestHandler(t, &fakeBackend{}, Config{Exchange: admit})

	for _, policy := range []string{"Policy={}", "PolicyArns.member.1.arn=a", "PolicyArns.member.2.arn=a", "PolicyArns.1=a", "PolicyArns=a"} {
		if w := postForm(h, "/", exchange+policy); !strings.Contains(w.Body.String(), "Session policies") {
			t.Errorf("%s got %s", policy, w.Body)
		}
	}
	if w := postForm(h, "/", exchange+"Policy=&PolicyArns="); w.Code != http.StatusOK {
		t.Errorf("an empty list of policies got %s", w.Body)
	}
}
