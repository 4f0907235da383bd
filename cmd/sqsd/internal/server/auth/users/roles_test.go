package users

import (
	"fmt"
	"strings"
	"testing"

	"sqsd/cmd/sqsd/internal/server/auth/oidc"
	"sqsd/node/access/roles"
)

func TestSubjectsThatAdmitAnyOwner(t *testing.T) {
	for want, subjects := range map[bool][]string{
		true: {
			"repo*", "repo:*", "repo:?*/app:*", "repo:acme*", "repo:*-acme/app:*", "project_path:*", "org:*:main", "*:main",
			"system:*", "system:serviceaccount*", "system:serviceaccount:*:api", "spiffe*", "spiffe://*", "https://*/app",
		},
		false: {
			"repo", "repo:acme/*", "repo:acme@*/app:*", "project_path:acme/*", "system:serviceaccount:shop:*",
			"system:serviceaccount:shop-*:api", "spiffe://example.org/*", "*@example.org", "build-*",
		},
	} {
		for _, subject := range subjects {
			if admitsAnyOwner(subject) != want {
				t.Errorf("%s: want %v", subject, want)
			}
		}
	}
}

func TestSessionLengthIsADurationOrSeconds(t *testing.T) {
	for text, want := range map[string]string{
		"3600": "1h0m0s", "900": "15m0s", "43200": "12h0m0s", "90s": "1m30s", "2 hours": "2h0m0s",
		"3.600": "ambiguous", "soon": "a duration is", "43201": "up to 12h", "13h": "up to 12h", "0s": "from 1s", "12": "must have a unit",
		"1.5": "must have a unit", `"12"`: "must have a unit",
	} {
		if got := fmt.Sprint(parseSession(text)); !strings.Contains(got, want) {
			t.Errorf("%s: got %s, want %s", text, got, want)
		}
	}
}

func TestPublicIssuerRejectsANewSubjectThatAdmitsStrangers(t *testing.T) {
	for _, c := range []struct {
		issuer, subject string
		isRejected      bool
	}{
		{"github", "repo:acme*", true}, {"github", "repo:acme/*", false}, {"github", "repo:stored*", false}, {"own", "repo:acme*", false},
		{"github", "*acme/app*", true}, {"own", "*@example.org", false},
	} {
		d := draft{Document: Document{
			Issuers: []oidc.Issuer{{Name: "github", URL: publicIssuers[0]}, {Name: "own", URL: "https://git.example.org"}},
			Roles:   []*Role{{Role: roles.Role{Name: "ci", Trust: roles.Trust{Issuer: "github", Subjects: []string{"repo:stored*"}}}}},
		}}
		err := d.setRole(&Change{Role: "ci", Trust: roles.Trust{Issuer: c.issuer, Subjects: []string{c.subject}}})
		if (err != nil) != c.isRejected {
			t.Errorf("%s at %s: %v", c.subject, c.issuer, err)
		}
	}
}

func TestIssuerCannotBecomePublicWhileARoleAdmitsAnyOwner(t *testing.T) {
	for subject, isRejected := range map[string]bool{"project_path:*": true, "project_path:acme/*": false} {
		d := draft{Document: Document{
			Issuers: []oidc.Issuer{{Name: "gitlab", URL: "https://git.example.org"}},
			Roles:   []*Role{{Role: roles.Role{Name: "ci", Trust: roles.Trust{Issuer: "gitlab", Subjects: []string{subject}}}}},
		}}
		if err := d.setIssuer(&Change{Issuer: oidc.Issuer{Name: "gitlab", URL: "https://gitlab.com"}}); (err != nil) != isRejected {
			t.Errorf("%s: got %v", subject, err)
		}
	}
}
