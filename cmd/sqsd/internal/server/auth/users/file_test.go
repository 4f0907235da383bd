package users

import (
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"sqsd/cmd/sqsd/internal/config/reload"
	"sqsd/node/access/iam"
	"sqsd/wire"
)

// fixture is a credentials file and the texts that are read for it, by name.
type fixture struct {
	*Registry
	texts map[string]string
	log   strings.Builder
}

func newFixture() *fixture {
	x := &fixture{texts: map[string]string{}}
	x.Registry = New(iam.Account{ID: "000000000000"}, slog.New(slog.NewTextHandler(&x.log, nil)))
	return x
}

// save changes a file and reloads all of them.
func (x *fixture) save(name, text string) error {
	x.texts[name] = text
	return x.useFile("keys.ini", func(f reload.File) (string, error) {
		text, ok := x.texts[filepath.Base(f.Name)]
		if !ok {
			return "", os.ErrNotExist
		}
		return text, nil
	})
}

func aProfile(secret string) string {
	return "[a]\naws_access_key_id = A\naws_secret_access_key = " + secret + "\n"
}

func TestBrokenFileKeepsTheOldKeysAndTheLogHasNoSecrets(t *testing.T) {
	x := newFixture()
	if err := x.save("keys.ini", aProfile("sesame")); err != nil {
		t.Fatal(err)
	}
	if err := x.save("keys.ini", aProfile("two words")); err == nil {
		t.Error("a broken file is accepted")
	}
	if c, err := x.Lookup(t.Context(), "A"); err != nil || c.Secret != "sesame" {
		t.Errorf("the secret is %q, %v", c.Secret, err)
	}
	if !strings.Contains(x.log.String(), "profiles=[a]") || strings.Contains(x.log.String(), "sesame") {
		t.Errorf("the log says %s", &x.log)
	}
}

func TestPolicyFilesLoadFromCredentialsDirectory(t *testing.T) {
	x := newFixture()
	may := func(action string) bool {
		u := x.User("A")
		return u.Evaluate(&iam.Request{Permission: iam.Permission{Action: action, Name: "jobs"}, By: &wire.Access{}}).Effect == iam.Allow
	}
	allow := func(action string) string {
		return `{"Statement":{"Effect":"Allow","Action":"sqs:` + action + `","Resource":"*"}}`
	}
	for _, step := range []struct {
		name, text string
		good       bool
		may, not   string
	}{
		{"keys.ini", aProfile("s"), true, "DeleteQueue", ""},
		{"keys.ini", aProfile("s") + "policy = team.json, producer\n", false, "DeleteQueue", ""}, // there is no such file
		{"team.json", allow("PurgeQueue"), true, "PurgeQueue", "DeleteQueue"},
		{"team.json", allow("DeleteQueue"), true, "DeleteQueue", "PurgeQueue"},
		{"team.json", allow("Nonsense"), false, "DeleteQueue", "PurgeQueue"},
	} {
		if err := x.save(step.name, step.text); (err == nil) != step.good {
			t.Errorf("%s %s: %v", step.name, step.text, err)
		}
		if owner := x.User("A").Admin; (!owner && !may(step.may)) || (step.not != "" && (owner || may(step.not))) {
			t.Errorf("%s %s: want %s, and not %s", step.name, step.text, step.may, step.not)
		}
	}
}
