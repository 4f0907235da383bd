package backup

import (
	"bytes"
	"compress/gzip"
	"encoding/base64"
	"fmt"
	"strings"
	"testing"

	"sqsd/wire"
)

func TestAnArchiveIsReadAsEditorsSaveIt(t *testing.T) {
	var b strings.Builder
	want, err := Write(&b, NewHeader("000000000000", "us-east-1"), nil, Options{QueuesOnly: true})
	if err != nil {
		t.Fatal(err)
	}
	whole := b.String()
	for name, text := range map[string]string{
		"as it is": whole, "no last newline": strings.TrimSpace(whole), "Windows": "\ufeff" + strings.ReplaceAll(whole, "\n", "\r\n"), "spaces": strings.ReplaceAll(whole, "\n", " \n") + " \n",
		"old Mac": strings.ReplaceAll(whole, "\n", "\r"),
	} {
		if got, err := Read(strings.NewReader(text), Visitor{}); err != nil || got != want {
			t.Errorf("%s: got %+v, %v", name, got, err)
		}
	}
	for name, c := range map[string]struct{ text, says string }{
		"two of them":     {whole + whole, "the backup ends on line 2, but more data follows"},
		"packed and cut":  {string(packed(t, whole)[:len(packed(t, whole))-4]), "is incomplete"},
		"packed twice":    {string(packed(t, string(packed(t, whole)))), "does not begin with a backup header"},
		"a list":          {"[" + strings.ReplaceAll(strings.TrimSpace(whole), "\n", ",") + "]", "does not begin with a backup header"},
		"UTF-16, no mark": {strings.Join(strings.Split(whole, ""), "\x00") + "\x00", "does not begin with a backup header"},
		"half of a line":  {whole[:len(whole)-10], "is incomplete"},
		"without its end": {whole[:strings.Index(whole, "\n")+1], "is incomplete"},
	} {
		if _, err := Read(strings.NewReader(c.text), Visitor{}); err == nil || !strings.Contains(err.Error(), c.says) {
			t.Errorf("%s: got %v, want %s", name, err, c.says)
		}
	}
}

func packed(t *testing.T, text string) []byte {
	t.Helper()
	var b bytes.Buffer
	w := gzip.NewWriter(&b)
	if _, err := w.Write([]byte(text)); err != nil {
		t.Fatal(err)
	}
	if err := w.Close(); err != nil {
		t.Fatal(err)
	}
	return b.Bytes()
}

func TestABackupHasNoMessageThatNobodyCouldHaveSent(t *testing.T) {
	head := wire.EncryptedHeader{}.Append(nil)
	sealed := func(text string) string { return `"sealed":"` + base64.StdEncoding.EncodeToString([]byte(text)) + `"` }
	for content, says := range map[string]string{
		`"body":"text"`:                     "",
		sealed(string(head) + "secret"):     "",
		`"body":"\u0001\u0000\u0000\u0000"`: "#x1",
		`"body":""`:                         "MessageBody",
		sealed("text"):                      "the encrypted body is malformed",
		sealed(""):                          "the encrypted body is malformed",
		sealed(string(head) + strings.Repeat("x", wire.MaxEncryptedBytes)): "the encrypted body is malformed",
	} {
		text := fmt.Sprintf("{\"archive\":{\"format\":%d}}\n{\"message\":{\"queue\":\"q\",%s}}\n", format, content)
		_, err := Read(strings.NewReader(text), Visitor{})
		if says == "" && err != errIncomplete || !strings.Contains(err.Error(), says) {
			t.Errorf("%.60s: %v, want %q", content, err, says)
		}
	}
}
