package explain

import (
	"fmt"
	"strings"
	"time"

	"sqsd/model"
)

// longest is the maximum length of a value in the sentence. Full requests and responses are longer.
const longest = 80

// sentence summarizes the failure in one sentence. details has the rest, such as a stack trace.
func (f *failure) sentence() (sentence, details string) {
	whole := f.words.phrase(f.violation.Text)
	first, details, _ := strings.Cut(whole, "\n")
	if told := f.wrongResponse(); told != "" {
		return told, details
	}

	text, _, _ := strings.Cut(f.words.plain(f.violation.Text.Show(func(value any) (string, bool) {
		if text, ok := value.(string); ok && len(text) > longest && !f.isAvailability() { // the error is essential there
			return clip(text, longest), true
		}
		if m, ok := value.(*model.Mismatch); ok && m != nil { // the page leads with the values
			return clip(m.Error(), 2*longest), true
		}
		return plainTime(value)
	})), "\n")
	if len(text) < len(first) {
		details = whole
	} else {
		text = first // its verbs have already clipped the values
	}
	text = strings.TrimRight(text, ".:")

	if f.violation.Queue == "" {
		return upper(text) + ".", details
	}
	text = fmt.Sprintf("%s: %s", upper(f.subject()), text)

	if f.broken < 0 || f.steps[f.broken].Violation == nil || f.steps[f.broken].operation == nil {
		return text + ".", details
	}

	s := &f.steps[f.broken]
	return fmt.Sprintf("%s. This showed in the response to the %s that %s sent at %s.", text, s.request().Action(), f.who(s),
		since(f.called(s))), details
}

// wrongResponse returns the sentence for a response that differs from the specification's, or "" for other failures.
func (f *failure) wrongResponse() string {
	if f.violation.Want == "" || f.broken < 0 || f.steps[f.broken].Violation == nil {
		return ""
	}

	s := &f.steps[f.broken]
	answered := model.Success
	if _, err := s.response(); err != nil {
		answered = codeOf(err)
	}

	sentence := fmt.Sprintf("%s got %s for the %s sent at %s, but the specification requires %s", upper(f.who(s)), answered,
		s.request().Action(), since(f.called(s)), f.words.plain(f.violation.Want))
	why := f.words.phrase(f.violation.Why)
	switch before := f.state(s.Before); {
	case why != "":
		sentence += ": " + why
	case f.violation.Message != "" && before != "":
		sentence += fmt.Sprintf(": %s was then %s", f.subject(), before)
	default:
		sentence += " for " + f.subject()
	}
	return sentence + "."
}

func (f *failure) called(s *step) time.Duration {
	if s.operation != nil {
		return time.Duration(s.operation.Call)
	}
	return s.at
}

func upper(text string) string {
	if text == "" {
		return ""
	}
	return strings.ToUpper(text[:1]) + text[1:]
}
