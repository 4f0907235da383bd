package text

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func TestJSONErrorsNameTheirLine(t *testing.T) {
	name := filepath.Join(t.TempDir(), "file.json")
	type file struct {
		Users []struct {
			Name     string `json:"name"`
			Disabled bool   `json:"disabled"`
		} `json:"users"`
	}
	for content, says := range map[string]string{
		"\ufeff{\"users\": [\r\n{\"name\": \"a\", \"disabled\": true}\r\n]}": "",
		"{\"users\": [\n{\"name\": \"a\",\n\"Disabled\": true}]}":            `line 3: unknown field "Disabled"`,
		"{\"users\": [\n{\"name\": \"a\",\n\"disabled\": \"true\"}]}":        "line 3: /users/0/disabled must be true or false",
		"[]":                                    "line 1: the top-level value must be an object, in { }",
		"{\"users\": {\"name\": 1}}":            "line 1: /users must be an array, in [ ]",
		"{\"users\": [\n{\"name\": \"a\",\n}]}": "line 2: invalid character ',' at start of value",
		"// all\n{}":                            "line 1: invalid character '/'",
		"":                                      "line 1: unexpected EOF",
	} {
		if err := os.WriteFile(name, []byte(content), 0o600); err != nil {
			t.Fatal(err)
		}
		var to file
		read, err := ReadFile(name, 1000)
		if err == nil {
			_, err = DecodeJSON(name, read, &to)
		}
		if (says == "" && (err != nil || !to.Users[0].Disabled)) ||
			(says != "" && (err == nil || !strings.Contains(err.Error(), name+": "+says))) {
			t.Errorf("%s: got %v, want %s", content, err, says)
		}
	}
}

func TestUnknownFieldsAreReportedAndSkipped(t *testing.T) {
	var to struct {
		Users []struct {
			Name string `json:"name"`
		} `json:"users"`
	}
	unknown, err := DecodeJSON("file", `{"meta": {"Name": 1}, "users": [{"note": "x", "name": "a"}, {"note": "y"}]}`, &to)
	if err != nil || strings.Join(unknown, " ") != "meta note" || to.Users[0].Name != "a" {
		t.Errorf("decoded %+v, with the unknown fields %q: %v", to, unknown, err)
	}
}
