package triage

import (
	"encoding/base64"
	"strings"
	"testing"
)

func encode(text string) string { return base64.StdEncoding.EncodeToString([]byte(text)) }

// envelope returns a message as kombu writes it.
func envelope(body string) string {
	return `{"body": "` + encode(body) + `", "headers": {"task": "shop.charge"}, "properties": {"body_encoding": "base64"}}`
}

func TestDecode(t *testing.T) {
	const args, rest = `[[4711, "M\u00fcller"], {}]`, `, "headers": {"task": "shop.charge"}, "properties": {"body_encoding": "base64"}}`
	const task, pickle = `{"body": [[4711, "Müller"], {}]` + rest, "\x80\x04\x95\x05K\x07\x85\x94."
	for _, c := range []struct {
		name, body string
		want       Body
	}{
		{"text", "two\nlines", Body{Text: "two\nlines"}},
		{"JSON", "{\n\"id\":12345678901234567890,\"id\":1.0}", Body{`{"id": 12345678901234567890, "id": 1.0}`, true, false}},
		{"invalid JSON", `{"id":`, Body{Text: `{"id":`}},
		{"Dramatiq", encode(`{"actor_name":"charge","args":[4711]}`), Body{`{"actor_name": "charge", "args": [4711]}`, true, true}},
		{"Celery", encode(envelope(args)), Body{task, true, true}},
		{"Celery without sqs_base64_encoding", envelope(args), Body{task, true, true}},
		{"Celery with YAML", envelope("- 4711\n"), Body{`{"body": "- 4711\n"` + rest, true, true}},
		{"Celery with pickle", encode(envelope(pickle)), Body{envelope(pickle), true, true}},
		{"another member named body", `{"body": "W10="}`, Body{`{"body": "W10="}`, true, false}},
		{"encoded text", encode("payment timed out") + "\n", Body{"payment timed out", false, true}},
		{"short encoded JSON", encode("[7]"), Body{"[7]", true, true}},
		{"a word that is base64 by chance", "Zm9v", Body{Text: "Zm9v"}},
		{"digits", "4711471147114711", Body{Text: "4711471147114711"}},
		{"binary", encode(pickle + pickle), Body{Text: encode(pickle + pickle)}},
	} {
		if got := Decode(c.body); got != c.want {
			t.Errorf("%s: got %+v, want %+v", c.name, got, c.want)
		}
	}
}

func TestDeeplyNestedJSONIsNotIndented(t *testing.T) {
	if got := Decode(`{"a":[1]}`).Indented(); got != "{\n  \"a\": [\n    1\n  ]\n}" {
		t.Errorf("got %q", got)
	}
	deep := strings.Repeat("[", 5000) + strings.Repeat("]", 5000)
	if got := Decode(deep).Indented(); got != deep {
		t.Errorf("%d bytes became %d", len(deep), len(got))
	}
}
