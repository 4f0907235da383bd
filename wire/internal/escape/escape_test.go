package escape

import (
	"encoding/xml"
	"strings"
	"testing"

	"github.com/go-json-experiment/json/jsontext"
)

// asSQS rewrites the escapes of package xml to those that SQS uses.
var asSQS = strings.NewReplacer("&#34;", "&quot;", "&#39;", "'", "&#x9;", "\t", "&#xA;", "\n")

func compareWithLibraries(t *testing.T, s string) {
	quoted, _ := jsontext.AppendQuote(nil, s)
	if got := string(JSON.Append([]byte(`"`), s)) + `"`; got != string(quoted) {
		t.Fatalf("%q in JSON is %s, want %s", s, got, quoted)
	}
	var text strings.Builder
	xml.EscapeText(&text, []byte(s))
	if got, want := string(XML.Append(nil, s)), asSQS.Replace(text.String()); got != want {
		t.Fatalf("%q in XML is %q, want %q", s, got, want)
	}
}

func TestEveryCharacterMatchesLibrariesAtEveryBoundary(t *testing.T) {
	characters := []string{"é", "\u2028", "\uFFFD", "\uFFFE", "\uFFFF", "\U0001FFFF", "😀", "\xed\xa0\x80", "\xf0\x9f"}
	for c := range 256 {
		characters = append(characters, string([]byte{byte(c)}))
	}
	for _, c := range characters {
		compareWithLibraries(t, strings.Repeat(c, 2*step+1))
		for _, n := range []int{0, 7, 8, step - 2, step - 1, step, step + 9} {
			compareWithLibraries(t, strings.Repeat("x", n)+c+"12345678")
			compareWithLibraries(t, `"`+strings.Repeat("x", n)+c)
		}
	}
}

func FuzzAppendMatchesLibraries(f *testing.F) {
	f.Add(strings.Repeat("x", step) + "{\"a\": \"<é>\\\r\n\"}")
	f.Fuzz(compareWithLibraries)
}
