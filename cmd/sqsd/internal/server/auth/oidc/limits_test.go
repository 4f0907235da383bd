package oidc

import (
	"encoding/base64"
	"fmt"
	"strings"
	"testing"
	"time"
)

func TestIssuerLimitsTheSessionOfAToken(t *testing.T) {
	const shop = "arn:aws:iam::000000000000:role/shop"
	for _, c := range []struct{ claim, value, name, want string }{
		{"other", `1`, "pod", "pod 1h0m0s"},
		{"other", `1`, "", "RoleSessionName is missing"},

		{"roles", `["` + shop + `2", "` + shop + `"]`, "pod", "pod 1h0m0s"},
		{"roles", `"` + shop + `"`, "pod", "pod 1h0m0s"},
		{"roles", `["` + shop + `2"]`, "pod", "does not list"},
		{"roles", `[]`, "pod", "does not list"},
		{"roles", `null`, "pod", "does not list"},

		{"session_duration", `900`, "pod", "pod 15m0s"},
		{"session_duration", `"1800"`, "pod", "pod 30m0s"},
		{"session_duration", `43200`, "pod", "pod 1h0m0s"},
		{"session_duration", `899`, "pod", "whole number"},
		{"session_duration", `43201`, "pod", "whole number"},
		{"session_duration", `900.5`, "pod", "whole number"},
		{"session_duration", `null`, "pod", "whole number"},

		{"role_session_name", `"ann"`, "", "ann 1h0m0s"},
		{"role_session_name", `"ann"`, "ann", "ann 1h0m0s"},
		{"role_session_name", `"ann"`, "Ann", "set AWS_ROLE_SESSION_NAME"},
		{"role_session_name", `"a b"`, "", "must be 2 to 64"},
		{"role_session_name", `null`, "pod", "must be 2 to 64"},
	} {
		encode := func(text string) string { return base64.RawURLEncoding.EncodeToString([]byte(text)) }
		claims := fmt.Sprintf(`{"https://aws.amazon.com/%s": %s}`, c.claim, c.value)
		_, parsed, err := parseToken(encode(`{"alg": "RS256"}`) + "." + encode(claims) + "." + encode("signature"))
		if err != nil {
			t.Fatalf("%s: %v", claims, err)
		}

		name, length, err := parsed.Apply(shop, c.name, time.Hour)
		got := fmt.Sprint(name, " ", length)
		if err != nil {
			got = err.Text
		}
		if !strings.Contains(got, c.want) {
			t.Errorf("%s for %q: got %s, want %s", claims, c.name, got, c.want)
		}
	}
}
