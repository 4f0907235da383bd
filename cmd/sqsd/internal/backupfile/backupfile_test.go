package backupfile

import (
	"bytes"
	"compress/gzip"
	"strings"
	"testing"

	"sqsd/node/backup"
	"sqsd/node/task/goroutine"
)

func TestReadAcceptsOnlyBackupsAsWrittenOrCompressed(t *testing.T) {
	var b strings.Builder
	want, err := backup.Write(&b, backup.NewHeader(goroutine.Runtime{}, "000000000000", "us-east-1"), nil, backup.Options{QueuesOnly: true})
	if err != nil {
		t.Fatal(err)
	}
	whole := b.String()
	for name, text := range map[string]string{
		"as it is": whole, "no last newline": strings.TrimSpace(whole),
		"compressed": string(packed(t, whole)),
	} {
		if got, err := Read(strings.NewReader(text), backup.Visitor{}); err != nil || got != want {
			t.Errorf("%s: got %+v, %v", name, got, err)
		}
	}
	flipped := packed(t, whole)
	flipped[len(flipped)-8] ^= 1
	for name, c := range map[string]struct{ text, says string }{
		"two of them":     {whole + whole, "the backup ends on line 2, but more data follows"},
		"packed and cut":  {string(packed(t, whole)[:len(packed(t, whole))-4]), "is incomplete"},
		"wrong gzip sum":  {string(flipped), "is corrupt"},
		"packed twice":    {string(packed(t, string(packed(t, whole)))), "does not begin with a backup header"},
		"a list":          {"[" + strings.ReplaceAll(strings.TrimSpace(whole), "\n", ",") + "]", "does not begin with a backup header"},
		"CR":              {strings.ReplaceAll(whole, "\n", "\r"), "is incomplete"},
		"UTF-16":          {"\xff\xfe" + strings.Join(strings.Split(whole, ""), "\x00") + "\x00", "does not begin with a backup header"},
		"half of a line":  {whole[:len(whole)-10], "is incomplete"},
		"without its end": {whole[:strings.Index(whole, "\n")+1], "is incomplete"},
	} {
		if _, err := Read(strings.NewReader(c.text), backup.Visitor{}); err == nil || !strings.Contains(err.Error(), c.says) {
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
