package model

import (
	"encoding/json"
	"fmt"
	"io"
	"slices"
	"strconv"
)

// Phrase is a format string and its values, kept apart so that a report can format the values in its own way. A value may be another
// Phrase. Values must not be modified afterwards.
type Phrase struct {
	Words  string // format string with one verb per value
	Values []any
}

// TrueTime is an instant or a duration in ns on the test's own clock, as opposed to replicated time.
type TrueTime int64

// String formats the time in seconds, as traces and failure pages do, without rounding.
func (t TrueTime) String() string { return strconv.FormatFloat(float64(t)/1e9, 'f', -1, 64) + " s" }

// NewPhrase returns a phrase from a format string and its values.
func NewPhrase(words string, values ...any) Phrase {
	if false {
		_ = fmt.Sprintf(words, values...) // makes go vet check callers' arguments against the verbs
	}
	return Phrase{words, values}
}

// String returns the formatted text.
func (p Phrase) String() string { return p.Show(unchanged) }

func unchanged(any) (string, bool) { return "", false }

// Show formats the phrase. Each value is passed to as, and formatted by its verb if as declines.
func (p Phrase) Show(as func(value any) (text string, ok bool)) string {
	return p.write(func(value any, verb string) string {
		if inner, ok := value.(Phrase); ok {
			return inner.Show(as)
		}
		if text, ok := as(value); ok {
			return text
		}
		return fmt.Sprintf(verb, value)
	})
}

// Fixed returns the text with an ellipsis in place of each value.
func (p Phrase) Fixed() string { return p.Show(func(any) (string, bool) { return "…", true }) }

// write formats the phrase, calling each with every value and its verb, including flags.
func (p Phrase) write(each func(value any, verb string) string) string {
	values := make([]any, len(p.Values))
	for i, value := range p.Values {
		values[i] = formatFunc(func(f fmt.State, verb rune) {
			_, _ = io.WriteString(f, each(value, fmt.FormatString(f, verb)))
		})
	}
	return fmt.Sprintf(p.Words, values...)
}

// formatFunc adapts a function to fmt.Formatter.
type formatFunc func(f fmt.State, verb rune)

// Format implements fmt.Formatter.
func (w formatFunc) Format(f fmt.State, verb rune) { w(f, verb) }

// formattedValue is a value that another process has already formatted.
type formattedValue string

// Format implements fmt.Formatter.
func (w formattedValue) Format(f fmt.State, _ rune) { _, _ = io.WriteString(f, string(w)) }

// phraseJSON is the JSON encoding of a [Phrase]. Each value is a string or a nested phrase.
type phraseJSON struct {
	Words  string
	Values []valueJSON
}

type valueJSON struct {
	Text   string  `json:",omitempty"`
	Phrase *Phrase `json:",omitempty"`
}

// MarshalJSON implements json.Marshaler. The encoding keeps the format string and the values separate.
func (p Phrase) MarshalJSON() ([]byte, error) {
	sent := phraseJSON{Words: p.Words}
	p.write(func(value any, verb string) string {
		if inner, ok := value.(Phrase); ok {
			sent.Values = append(sent.Values, valueJSON{Phrase: &inner})
		} else {
			sent.Values = append(sent.Values, valueJSON{Text: fmt.Sprintf(verb, value)})
		}
		return ""
	})
	return json.Marshal(sent)
}

// UnmarshalJSON implements json.Unmarshaler.
func (p *Phrase) UnmarshalJSON(text []byte) error {
	var sent phraseJSON
	if err := json.Unmarshal(text, &sent); err != nil {
		return err
	}
	p.Words = sent.Words
	p.Values = slices.Grow([]any(nil), len(sent.Values))
	for _, v := range sent.Values {
		if v.Phrase != nil {
			p.Values = append(p.Values, *v.Phrase)
		} else {
			p.Values = append(p.Values, formattedValue(v.Text))
		}
	}
	return nil
}
