package triage

import (
	"strings"
	"testing"
	"unicode/utf8"

	"sqsd/cmd/internal/text"
	"sqsd/wire"
)

// The message list and the filtered redrive share this filter, so an accidental match moves a message.
func TestMessageFilterIgnoresGeneratedValues(t *testing.T) {
	const id = "0f8f4711-d9cb-469f-a165-708672894711"
	m := &wire.PeekedMessage{State: wire.Visible, Message: wire.Message{
		MessageID: id, Body: "Payment timed out",
		MessageAttributes: wire.MessageAttributes{{Name: "kind", DataType: "String", StringValue: "refund"}},
		Attributes: wire.Pairs{
			{Name: "AWSTraceHeader", Value: "Root=1-47110000-0123456789abcdef01234567"},
			{Name: "ApproximateFirstReceiveTimestamp", Value: "1798264711000"},
			{Name: "ApproximateReceiveCount", Value: "12"},
			{Name: "DeadLetterQueueSourceArn", Value: "arn:aws:sqs:us-east-1:000000004711:orders.fifo"},
			{Name: "MessageDeduplicationId", Value: "9c4711e0"},
			{Name: "MessageGroupId", Value: "tenant-a"},
			{Name: "SenderId", Value: "000000004711"},
			{Name: "SentTimestamp", Value: "1798264711000"},
			{Name: "SequenceNumber", Value: "10000000000000004711"},
		},
	}}
	for find, want := range map[string]bool{
		"": true, "TIMED OUT": true, "refund": true, "kind=refund": true, "tenant-a": true, id: true, id[:8]: true,
		"MessageGroupId=tenant-a": true, "approximatereceivecount=12": true, "MessageDeduplicationId=9c4711e0": true,

		"4711": false, "0f8f": false, "d9cb-469f": false, "orders": false, "sent": false, "count": false, "0000": false,
		"1798264711000": false, "Timestamp=1798": false, "ApproximateReceiveCount=1": false, "id=9c4711e0": false,
	} {
		if got := matches(t, find, m); got != want {
			t.Errorf("filter %q matches: %t, want %t", find, got, want)
		}
	}
	undecryptable := &wire.PeekedMessage{State: wire.Visible, Undecryptable: true, Message: wire.Message{Body: "key 4711 is missing"}}
	if matches(t, "4711", undecryptable) {
		t.Error("the filter matches the error text that replaces an undecryptable body")
	}
}

func filterOf(t testing.TB, find string, ids ...string) Filter {
	t.Helper()
	f, err := NewFilter(find, ids, "")
	if err != nil {
		t.Fatal(err)
	}
	return f
}

func matches(t *testing.T, find string, m *wire.PeekedMessage) bool {
	t.Helper()
	_, ok := filterOf(t, find).Match(m)
	return ok
}

func TestMatchIsShownInItsContext(t *testing.T) {
	long := strings.Repeat("ü", 200)
	for _, c := range []struct{ body, find, want string }{
		{`{"order":{"id":4711}}`, `"id": 4711`, `body: {"order": {<"id": 4711>}}`},
		{`{"order": {"id": 4711}}`, "{\n  \"ID\":4711 }", `body: {"order": <{"id": 4711}>}`},
		{`["M\u00fcller"]`, "MÜLLER", `body: ["<Müller>"]`},
		{`["M\u00fcller"]`, `M\u00fcller`, `body: ["<Müller>"]`},
		{"İİ timed\n\tout.", "timed out", "body: İİ <timed out>."},
		{"a\tb\u009bc", `a\tb\u009b`, "body: <a b\u009b>c"},
		{`C:\new`, `C:\new`, `body: <C:\new>`},
		{encode(envelope("[4711]")), "4711", `body: {"body": [<4711>], "headers": {"task": "shop.charge"}, "properties…`},
		{encode("payment timed out"), "cGF5bWVudCB0aW1lZCBv", "encoded body: <cGF5bWVudCB0aW1lZCBv>dXQ="},
		{long + "x" + long, "x", "body: …" + long[:maxBefore] + "<x>" + long[:maxAfter] + "…"},
		{"b", "refund", "attribute: kind=<refund>"},
		{"b", "kind (String): refund", "attribute: <kind (String): refund>"},
		{"b", "order-7", "system attribute: MessageDeduplicationId=<order-7>"},
		{"b", "MessageDeduplicationId: order-7", "system attribute: MessageDeduplicationId=<order-7>"},

		{"47 11", "4711", ""},
		{"two\nlines", `\n`, ""},
		{`["\u4711"]`, "4711", ""},
		{encode("payment timed out"), "cGF5", ""},
		{"b", "string", ""},
	} {
		m, ok := filterOf(t, c.find).Match(&wire.PeekedMessage{Message: wire.Message{
			Body:              c.body,
			MessageAttributes: wire.MessageAttributes{{Name: "kind", DataType: "String", StringValue: "refund"}},
			Attributes:        wire.Pairs{{Name: "MessageDeduplicationId", Value: "order-7"}},
		}})
		got, e := "", m.Excerpt
		if ok {
			got = e.Field + ": " + e.Before + "<" + e.Match + ">" + e.After
		}
		if got != c.want {
			t.Errorf("%q in %q: got %q, want %q", c.find, c.body, got, c.want)
		}
	}
}

// Any line of a body, as the console or the CLI displays it, must find the message.
func FuzzDisplayedTextIsFound(f *testing.F) {
	for _, body := range []string{`{"a":[1,{"b":"\u00fc\n"}]}`, encode(envelope("[4711]")), "a\tb\r\n\u202e c", `{"a":"\/\ud83d\ude00"}`} {
		f.Add(body)
	}
	f.Fuzz(func(t *testing.T, body string) {
		decoded := Decode(body)
		if !utf8.ValidString(body) || len(body) > maxFilterBytes/8 || strings.TrimSpace(decoded.Text) == "" { // white space alone never matches
			t.Skip()
		}
		shown := strings.Split(decoded.Indented(), "\n")
		if !strings.Contains(decoded.Text, `\`) { // otherwise the CLI's escapes are ambiguous
			shown = append(shown, text.Escape(decoded.Text))
		}
		for _, line := range shown {
			if !matches(t, line, &wire.PeekedMessage{Message: wire.Message{Body: body}}) {
				t.Errorf("%q does not find %q", line, body)
			}
		}
	})
}

func BenchmarkMatch(b *testing.B) {
	m := &wire.PeekedMessage{Message: wire.Message{Body: encode(envelope("[" + strings.Repeat(`{"order": 4712}, `, 40) + "1]"))}}
	f := filterOf(b, "4711")
	b.SetBytes(int64(len(m.Message.Body)))
	for b.Loop() {
		f.Match(m)
	}
}

func TestNormalizeCollapsesSpacesAndFoldsCase(t *testing.T) {
	for text, want := range map[string]string{
		" A \t b ": "a b", `{ "K" : [1 , 2] } x`: `{"k":[1,2]}x`, "a\u00a0\u2003B": "a b", "ȺȺȺȺȺȺ ȺȺ z": "ⱥⱥⱥⱥⱥⱥ ⱥⱥ z",
		"\xff\xff a": "\ufffd\ufffd a",
	} {
		if got := normalize(text); got != want {
			t.Errorf("%q: got %q, want %q", text, got, want)
		}
	}
}
