package triage

import (
	"bytes"
	"encoding/base64"
	"strings"
	"unicode"
	"unicode/utf8"

	"github.com/go-json-experiment/json"
	"github.com/go-json-experiment/json/jsontext"

	"sqsd/wire"
)

// Body is a message body in the form in which it is displayed and searched.
type Body struct {
	// Text is decoded. JSON is on one line, with characters in place of their \u escapes.
	Text    string
	IsJSON  bool
	Decoded bool // Text differs from the body by base64 decoding
}

// Decode removes the base64 encodings that task queues apply. Dramatiq encodes its JSON message once. Celery's transport, kombu, encodes
// the task's arguments in the member "body" of a JSON envelope, and by default also the envelope. Binary content stays encoded.
func Decode(body string) Body {
	b := Body{Text: body}
	if text, ok := decodeBase64(body); ok && (len(body) >= minEncodedText || (isContainer(text) && jsontext.Value(text).IsValid())) {
		b.Text, b.Decoded = text, true
	}

	if !isContainer(b.Text) {
		return b
	}

	value := jsontext.Value(b.Text)
	opened, isEnvelope := openKombuEnvelope(value)
	if isEnvelope {
		value = opened
	}
	if value.Format(jsontext.SpaceAfterColon(true), jsontext.SpaceAfterComma(true), jsontext.AllowDuplicateNames(true)) == nil {
		return Body{string(value), true, b.Decoded || isEnvelope}
	}
	return b
}

// onlyChangesSpaces reports whether [Decode] would change no more than the spaces next to JSON punctuation, which a search ignores.
func onlyChangesSpaces(body string) bool {
	return isContainer(body) && !strings.Contains(body, `\`) && !strings.Contains(body, kombuMarker)
}

// kombuMarker is in every kombu envelope.
const kombuMarker = "body_encoding"

// minEncodedText is the shortest base64 that is decoded unless it contains JSON. Shorter words, such as "Zm9v", are often base64 by chance.
const minEncodedText = 16

func isContainer(text string) bool {
	text = strings.TrimLeft(text, " \t\r\n")
	return strings.HasPrefix(text, "{") || strings.HasPrefix(text, "[")
}

// decodeBase64 decodes standard base64 if the result is text.
func decodeBase64(encoded string) (string, bool) {
	raw, err := base64.StdEncoding.Strict().DecodeString(strings.TrimSpace(encoded))
	isBinary := func(r rune) bool { return r < ' ' && !unicode.IsSpace(r) }
	if err != nil || len(raw) == 0 || !utf8.Valid(raw) || bytes.ContainsFunc(raw, isBinary) {
		return "", false
	}
	return string(raw), true
}

// openKombuEnvelope returns a kombu envelope with its body decoded in place, or false for any other value.
func openKombuEnvelope(value jsontext.Value) (jsontext.Value, bool) {
	if !bytes.Contains(value, []byte(kombuMarker)) { // spares other messages a second parse
		return nil, false
	}

	var envelope struct {
		Body       jsontext.Value `json:"body"`
		Properties struct {
			Encoding string `json:"body_encoding"`
		} `json:"properties"`
	}
	var encoded string
	if json.Unmarshal(value, &envelope) != nil || envelope.Properties.Encoding != "base64" || json.Unmarshal(envelope.Body, &encoded) != nil {
		return nil, false
	}

	text, ok := decodeBase64(encoded)
	if !ok {
		return nil, false
	}
	inner := jsontext.Value(text)
	if !inner.IsValid() {
		inner, _ = jsontext.AppendQuote(nil, text) // cannot fail: text is valid UTF-8
	}
	return bytes.Replace(value, envelope.Body, inner, 1), true
}

// Indentation grows with the product of the depth and the number of values. These limits keep it within a few MiB.
const maxIndentDepth, maxIndentSteps = 32, 1 << 20

// Indented returns the text, with JSON spread over several lines unless that would make it much larger.
func (b Body) Indented() string {
	if !b.IsJSON {
		return b.Text
	}
	if shape := wire.MeasureJSON(b.Text); shape.Depth > maxIndentDepth || shape.Depth*shape.Values > maxIndentSteps {
		return b.Text
	}
	value := jsontext.Value(b.Text)
	if value.Format(jsontext.WithIndent("  "), jsontext.AllowDuplicateNames(true)) != nil {
		return b.Text
	}
	return string(value)
}
