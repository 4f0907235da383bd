package e2e

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

const declaredShop = `"shop": {"serviceAccounts": ["shop/*"], "policies": ["producer"]}`

// applyCommand returns the command that applies a file to the issuer of addRole.
func applyCommand(t *testing.T, content string) string {
	file := filepath.Join(t.TempDir(), "roles.json")
	must(t, os.WriteFile(file, []byte(content), 0o600))
	return "role apply --issuer idp " + file
}

func TestRoleApplyKeepsTheSessionsOfAnUnchangedRole(t *testing.T) {
	p, issuer := startWithRole(t)
	session := p.assumeRole(t, issuer)
	p.users(t, applyCommand(t, "{"+declaredShop+"}"))
	wantParts(t, p.trySend(t, session), succeeded)
}

func TestRoleApplyTellsTheChartsKeyFromARoleOfThatName(t *testing.T) {
	p, _ := startWithRole(t)
	const role = `{"serviceAccounts": ["a/b"], "session": 7200}`
	for content, want := range map[string]string{
		`{"roles": {"mail": ` + role + `}}`:            "role/mail",
		`{"roles": ` + role + `}`:                      "role/roles",
		`{"roles": {"serviceAccounts": ` + role + `}}`: "role/serviceAccounts",
	} {
		p.wantOutput(t, applyCommand(t, content), exitOK, want, "2h0m0s")
	}
}

func TestRoleApplyReplacesEveryField(t *testing.T) {
	p, issuer := startWithRole(t)
	p.users(t, "role set shop --session 2h --audience other")
	p.wantOutput(t, applyCommand(t, `{"shop": {"serviceAccounts": ["shop/api"], "policies": ["producer",
		{"Version": "2012-10-17", "Statement": [{"Effect": "Deny", "Action": "sqs:*", "Resource": "*"}]}]}}`),
		exitOK, shopSubject, "producer, inline-2", "1h0m0s")
	wantParts(t, p.trySend(t, p.assumeRole(t, issuer)), "AccessDenied")
}

func TestRoleApplyRemovesOnlyTheIssuersOtherRoles(t *testing.T) {
	p, issuer := startWithRole(t)
	session := p.assumeRole(t, issuer)
	p.users(t, "issuer set second --url "+issuer.URL)
	p.users(t, "role set mail --issuer second --subject mail")
	p.wantOutput(t, applyCommand(t, "{}"), exitOK, "Removing role shop")
	wantParts(t, p.trySend(t, session), "ExpiredToken")
	p.wantOutput(t, "role list", exitOK, "role/mail")
}

func TestRoleApplyDoesNotTakeOverAnotherIssuersRole(t *testing.T) {
	p, issuer := startWithRole(t)
	p.users(t, "issuer set second --url "+issuer.URL)
	p.users(t, "role set mail --issuer second --subject kept")
	printed, code := p.tryUsers(t, applyCommand(t, `{"mail": {"serviceAccounts": ["a/b"]}}`))
	if code == exitOK || !strings.Contains(printed, "belongs to issuer second") {
		t.Errorf("exit code %d: %s", code, printed)
	}
	p.wantOutput(t, "role list", exitOK, "kept")
}

func TestRoleIsAuditedWithItsPolicies(t *testing.T) {
	p, _ := startWithRole(t)
	p.users(t, "role set "+shopRole+" --policy admin --session 2h")
	p.waitLog(t, "SetRole shop policies=admin session=2h")
}

func TestRoleApplyWithdrawsAccessAlthoughAnotherRoleIsRejected(t *testing.T) {
	p, issuer := startWithRole(t)
	session := p.assumeRole(t, issuer)
	printed, code := p.tryUsers(t, applyCommand(t, `{"bad": {"serviceAccounts": ["a/b"], "policies": [{"Statement": 1}]},
		"shop": {"serviceAccounts": ["shop/other"]}}`))
	if code == exitOK || !strings.Contains(printed, "role bad:") {
		t.Errorf("exit code %d: %s", code, printed)
	}
	wantParts(t, p.trySend(t, session), "ExpiredToken")
}

func TestRoleApplyChangesNothingIfTheFileIsMalformed(t *testing.T) {
	p, issuer := startWithRole(t)
	session := p.assumeRole(t, issuer)
	for content, want := range map[string]string{
		"":                                    "must be a JSON object",
		`{"roles": null}`:                     "write {}",
		`{"roles": {}, "workers": {}}`:        "must be the only one",
		"null":                                "write {}",
		`{"a": {"serviceAccount": ["a/b"]}}`:  `"/a/serviceAccount" is unknown`,
		`{"a": {"policies": ["admin"]}}`:      "serviceAccounts is empty",
		`{"a": {"serviceAccounts": ["api"]}}`: "NAMESPACE/NAME",
		`{"a": {"serviceAccounts": ["a/b,a/c"]}}`: "one NAMESPACE/NAME",

		`{"a": {"serviceAccounts": ["a/b"], "policies": ["prducer"]}}`: "prducer is neither",
	} {
		if printed, code := p.tryUsers(t, applyCommand(t, content)); code == exitOK || !strings.Contains(printed, want) {
			t.Errorf("%s: exit code %d: %s", content, code, printed)
		}
	}
	wantParts(t, p.trySend(t, session), succeeded)
}

func TestRoleApplyFindsAPolicyBesideItsFile(t *testing.T) {
	p, _ := startWithRole(t)
	command := applyCommand(t, `{"shop": {"serviceAccounts": ["shop/api"], "policies": ["send.json"]}}`)
	dir := filepath.Dir(strings.Fields(command)[4])
	const policy = `{"Statement": {"Effect": "Allow", "Action": "sqs:SendMessage", "Resource": "*"}}`
	must(t, os.WriteFile(filepath.Join(dir, "send.json"), []byte(policy), 0o600))
	p.wantOutput(t, command, exitOK, "send.json")
}
