package users

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"sqsd/node/access/iam"
	"sqsd/wire/sigv4"
)

func TestProfilesParseToCredentials(t *testing.T) {
	pairs, err := parseProfiles(strings.ReplaceAll(`
# who may call
[web]
aws_access_key_id = AKIAWEB
aws_secret_access_key=wJalr/+=#x
; a key pair that ends
  [profile build server]
aws_access_key_id = ASIABUILD
aws_secret_access_key = s
aws_session_token = token==
aws_credential_expiration = 2030-01-02T04:04:05+01:00
policy = producer, ci.json
`, "\n", "\r\n"))
	if err != nil {
		t.Fatal(err)
	}
	want := []profile{
		{name: "web", accessKey: "AKIAWEB", Credential: sigv4.Credential{Secret: "wJalr/+=#x"}, line: 3},
		{name: "build server", accessKey: "ASIABUILD", policy: "producer, ci.json", Credential: sigv4.Credential{
			Secret: "s", SessionToken: "token==", Expires: time.Date(2030, 1, 2, 3, 4, 5, 0, time.UTC),
		}, line: 7},
	}
	if len(pairs) != len(want) {
		t.Fatalf("got %+v", pairs)
	}
	for i, p := range pairs {
		p.Expires = p.Expires.UTC()
		if p != want[i] {
			t.Errorf("pair %d is %+v, want %+v", i, p, want[i])
		}
	}
}

func TestInvalidProfileIsRejectedWithLineNumber(t *testing.T) {
	const pair = "aws_access_key_id = AKIA\naws_secret_access_key = sesame\n"
	for _, c := range []struct{ name, text, says string }{
		{"nothing", "", "no credentials"},
		{"only comments", "# nobody yet\n", "no credentials"},
		{"a line of neither kind", "[a]\nsesame\n", "line 2: expected [name] or a setting"},
		{"a setting without a profile", "\naws_secret_access_key = sesame\n", "line 2: a setting appears before the first [name]"},
		{"a profile without a name", "[ ]\n" + pair, "line 1: a profile header must have the form [name]"},
		{"a profile that is not closed", "[a\n" + pair, "line 1: a profile header must have the form [name]"},
		{"a profile twice", "[a]\n" + pair + "[a]\n" + pair, "line 4: the profile is already defined on line 1"},
		{"a setting twice", "[a]\n" + pair + "aws_secret_access_key = sesame\n", "line 4: the profile already has this setting"},
		{"an unknown setting", "[a]\n" + pair + "sesame = 1\n", "line 4: unknown setting: the valid settings are aws_access_key_id"},
		{"no access key", "[a]\naws_secret_access_key = sesame\n", "line 1: the profile has no aws_access_key_id"},
		{"no secret", "[a]\n" + pair + "\n[b]\naws_access_key_id = B\n", "line 5: the profile has no aws_secret_access_key"},
		{"an access key twice", "[a]\n" + pair + "[b]\n" + pair, "line 4: the profile has the same access key as the profile on line 1"},
		{"an empty access key", "[a]\naws_access_key_id =\n", "line 2: aws_access_key_id must be 1 to 128 letters"},
		{"an access key that no header can carry", "[a]\naws_access_key_id = a,b\n", "line 2: aws_access_key_id must be 1 to 128 letters"},
		{"an access key that is too long", "[a]\naws_access_key_id = " + strings.Repeat("A", 129), "line 2: aws_access_key_id must be"},
		{"an access key of sqsd key create", "[a]\naws_access_key_id = SQSDX\n", "line 2: aws_access_key_id starts with SQSD, which is reserved"},
		{"an empty secret", "[a]\naws_secret_access_key =\n", "line 2: aws_secret_access_key must be 1 to 256"},
		{"an access key in quotes", "[a]\naws_access_key_id = \"A\"\n", "line 2: aws_access_key_id is quoted"},
		{"a placeholder in quotes", "[a]\naws_secret_access_key = \"${SECRET}\"\n", "line 2: aws_secret_access_key is a placeholder"},
		{"a secret that is yet to come", "[a]\naws_secret_access_key = ${SECRET}\n", "line 2: aws_secret_access_key is a placeholder"},
		{"an example", "[a]\naws_secret_access_key = <sesame>\n", "line 2: aws_secret_access_key is a placeholder"},
		{"a secret with a comment", "[a]\naws_secret_access_key = sesame # old\n", "line 2: aws_secret_access_key must be 1 to 256"},
		{"a token that is too long", "[a]\naws_session_token = " + strings.Repeat("t", 4097), "line 2: aws_session_token must be"},
		{"an expiry without a zone", "[a]\naws_credential_expiration = 2030-01-02 03:04:05\n",
			"line 2: aws_credential_expiration must be a time such as"},
		{"a policy elsewhere", "[a]\npolicy = ../x.json\n", "line 2: policy must be 1 to 1024 letters"},
		{"too many profiles", manyProfiles(maxProfiles + 1), "line 3001: there are more than 1000 profiles"},
	} {
		t.Run(c.name, func(t *testing.T) {
			_, err := parseProfiles(c.text)
			if err == nil || !strings.Contains(err.Error(), c.says) {
				t.Fatalf("got %v, want %s", err, c.says)
			}
			if strings.Contains(err.Error(), "sesame") {
				t.Errorf("the message gives away a secret: %v", err)
			}
		})
	}
}

func TestSecretIsTakenLiterally(t *testing.T) {
	for secret, quoted := range map[string]bool{`"sesame"`: true, `'sesame'`: true, `<k7!x%Q>`: false} {
		profiles, err := parseProfiles("[a]\naws_access_key_id = A\naws_secret_access_key = " + secret)
		if err != nil || profiles[0].Secret != secret || profiles[0].isQuoted() != quoted {
			t.Errorf("%s: got %+v, %v", secret, profiles, err)
		}
	}
}

func TestProfileHeadersWithAndWithoutPrefixNameSameUser(t *testing.T) {
	profiles, err := parseProfiles("[a]\naws_access_key_id = A\naws_secret_access_key = s\n" +
		"[profile a]\naws_access_key_id = B\naws_secret_access_key = s")
	if err != nil || len(profiles) != 2 || profiles[1].name != "a" {
		t.Errorf("got %+v, %v", profiles, err)
	}
}

func manyProfiles(n int) string {
	var b strings.Builder
	for i := range n {
		fmt.Fprintf(&b, "[p%d]\naws_access_key_id = A%d\naws_secret_access_key = s\n", i, i)
	}
	return b.String()
}

func TestFileAcceptsProfilesUpToLimit(t *testing.T) {
	if pairs, err := parseProfiles(manyProfiles(maxProfiles)); err != nil || len(pairs) != maxProfiles {
		t.Errorf("got %d pairs, %v", len(pairs), err)
	}
}

func FuzzParseProfiles(f *testing.F) {
	f.Add("[a]\naws_access_key_id = A\naws_secret_access_key = s\naws_credential_expiration = 2030-01-02T03:04:05Z\n")
	f.Add("[a\n=\n[]")
	f.Fuzz(func(t *testing.T, text string) {
		pairs, err := parseProfiles(text)
		if err == nil && len(pairs) == 0 {
			t.Error("accepted without a key pair")
		}
		keys := map[string]bool{}
		for _, p := range pairs {
			if p.name == "" || p.accessKey == "" || p.Secret == "" || keys[p.accessKey] {
				t.Errorf("accepted %+v", p)
			}
			keys[p.accessKey] = true
		}
	})
}

func TestProfileWithoutPolicyIsAnOperatorOfQueuesAndTopics(t *testing.T) {
	profiles, err := parseProfiles(aProfile("s"))
	if err != nil || !slices.Equal(profiles[0].policies(), []string{"operator", "sns:operator"}) {
		t.Errorf("got %+v, %v", profiles, err)
	}
}

func TestProfileCanNameEveryBuiltInPolicy(t *testing.T) {
	profiles, err := parseProfiles(aProfile("s") + "policy = " + strings.Join(iam.BuiltInNames(), ", "))
	if err != nil || !slices.Equal(profiles[0].policies(), iam.BuiltInNames()) {
		t.Errorf("got %+v, %v", profiles, err)
	}
}
