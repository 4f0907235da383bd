package world

import (
	"os"
	"regexp"
	"testing"
)

func TestDefiniteFailureTextsAreDocumentedAsSafeToRetry(t *testing.T) {
	page, err := os.ReadFile("../../docs/reference/errors.md")
	if err != nil {
		t.Fatal(err)
	}
	for _, p := range definitePhrases {
		rows := regexp.MustCompile("(?m)^\\| `.*"+regexp.QuoteMeta(string(p))+".*` .* \\| (.*) \\|$").FindAllSubmatch(page, -1)
		if len(rows) == 0 {
			t.Errorf("no 503 says %q", p)
		}
		for _, row := range rows {
			if string(row[1]) != "yes" {
				t.Errorf("%q matches a 503 that is not safe to retry: %s", p, row[0])
			}
		}
	}
}
