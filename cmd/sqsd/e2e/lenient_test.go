package e2e

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func TestUserCommandsApplyAFileWithAnUnknownFieldOrInvalidResource(t *testing.T) {
	p := start(t, "--data-dir", shortDir(t), "--shards", "1", "--access", "enforce")
	p.waitReady(t)
	for _, c := range []struct {
		command, content, warning string
		code                      int
	}{
		{"user import", `{"users": [{"name": "shop", "note": "x"}, {"name": "shop"}]}`, `ignoring the unknown field "note"`, exitFailed},
		{
			"user policy shop", `{"Statement":{"Effect":"Allow","Action":"*","Resource":"arn:aws:sqs:*:*:jobs "}}`,
			"statement 1: invalid resource", exitOK,
		},
	} {
		file := filepath.Join(shortDir(t), "file.json")
		must(t, os.WriteFile(file, []byte(c.content), 0o600))
		p.wantOutput(t, c.command+" "+file, c.code, "Warning: ", c.warning)
	}
	if said := p.users(t, "user list"); !strings.Contains(said, "shop  enabled  file.json") {
		t.Errorf("the users are:\n%s", said)
	}
}
