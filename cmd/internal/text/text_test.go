package text

import (
	"bytes"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"unicode/utf16"

	"pgregory.net/rapid"
)

// inUTF16 encodes a text as Windows does, with a byte order mark.
func inUTF16(content string, littleEndian bool) []byte {
	var raw []byte
	for _, unit := range utf16.Encode([]rune("\ufeff" + content)) {
		if littleEndian {
			raw = append(raw, byte(unit), byte(unit>>8))
		} else {
			raw = append(raw, byte(unit>>8), byte(unit))
		}
	}
	return raw
}

func TestEncodingsDecodeToSameText(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		content := rapid.StringOf(rapid.Rune().Filter(func(r rune) bool { return r != 0 && r != '\ufeff' && r != '\ufffd' })).Draw(t, "content")
		for _, raw := range [][]byte{[]byte(content), []byte("\ufeff" + content), inUTF16(content, true), inUTF16(content, false)} {
			if got, err := Read(bytes.NewReader(raw), 1<<20); err != nil || got != content {
				t.Fatalf("% x: got %q, %v, want %q", raw, got, err, content)
			}
		}
	})
}

func TestNonTextInputIsRejected(t *testing.T) {
	for raw, says := range map[string]string{
		"a\x00b\x00":                "contains NUL bytes",
		"one\r\ntwo\r\nd\xe9j\xe0 ": "is not UTF-8 on line 3: save it as UTF-8",
		strings.Repeat("a", 101):    "exceeds the limit of 100 bytes",
	} {
		name := filepath.Join(t.TempDir(), "file")
		if err := os.WriteFile(name, []byte(raw), 0o600); err != nil {
			t.Fatal(err)
		}
		if _, err := ReadFile(name, 100); err == nil || !strings.HasPrefix(err.Error(), name+" "+says) {
			t.Errorf("%.20q: %v, want %s", raw, err, says)
		}
	}
}

func TestLinesAcceptsAnyLineEnding(t *testing.T) {
	for _, content := range []string{"a\n\nb\n", "a\r\n\r\nb", "a\r\rb\r", "\ufeffa\n \n\ufeff\tb "} {
		var got []string
		for number, line := range Lines(content) {
			got = append(got, fmt.Sprint(number, line))
		}
		if !slices.Equal(got, []string{"1a", "2", "3b"}) && !slices.Equal(got, []string{"1 a", "2 ", "3 b"}) {
			t.Errorf("%q has the lines %q", content, got)
		}
	}
}
