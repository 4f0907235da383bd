package sweep

import (
	"cmp"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"sqsd/model"
	"sqsd/wire"
)

var (
	// serverError matches a value that reports an error response, either in quotes or after its code, up to the end of its first sentence.
	serverError = regexp.MustCompile(`^([a-z ]*"[A-Z]\w* |[A-Z][\w.]+: ).*?(\. |\.?"|\.?$)`)
	// identifier matches numbers, IDs and the names of simulated queues and topics.
	identifier = regexp.MustCompile(`[\w./]*[\d-][\w./-]*`)
	word       = regexp.MustCompile(`\w+`)
	// valueList matches several values in a row, such as the shards of a request.
	valueList = regexp.MustCompile(`…((, | and )…)+`)
)

// causeOf returns what the violations from one bug are likely to share: the words of the check and the server's error, without queues,
// nodes, shards, actions or numbers. It omits the guarantee, which some checks derive from the action or the load.
func causeOf(v *model.Violation) string {
	if v.Panic != "" {
		return "panic at " + v.Panic
	}

	phrase := v.Text
	if strings.HasSuffix(phrase.Words, ", because %v") { // The check knows the cause, and the rest is one of its symptoms.
		if reason, ok := phrase.Values[len(phrase.Values)-1].(model.Phrase); ok {
			phrase = reason
		}
	}

	cause := phrase.Show(func(value any) (string, bool) {
		return cmp.Or(generalize(serverError.FindString(fmt.Sprint(value))), "…"), true
	})
	if cause == "…" { // The check has formatted its own text. Unrelated checks must not share a cause.
		cause = generalize(fmt.Sprint(phrase.Values...))
	}
	return valueList.ReplaceAllString(cause, "…")
}

// generalize replaces the identifiers and actions in an error message.
func generalize(message string) string {
	message = strings.TrimRight(strings.ReplaceAll(message, `"`, ""), ". ")
	return word.ReplaceAllStringFunc(identifier.ReplaceAllString(message, "…"), func(w string) string {
		if slices.Contains(wire.Actions(), w) || slices.Contains(wire.TopicActions(), w) {
			return "…"
		}
		return w
	})
}
