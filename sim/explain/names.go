package explain

import (
	"fmt"
	"strings"
	"time"

	"sqsd/model"
	"sqsd/sim/internal/inspect"
	"sqsd/sim/world"
	"sqsd/wire"
)

// since formats an instant of virtual time.
func since(at time.Duration) string { return fmt.Sprintf("%.3f s", at.Seconds()) }

// replicated converts replicated time to time since the start of the run. Replicated time follows the leaders' clocks, which may be
// slightly off.
func replicated(at wire.Time) time.Duration { return time.Duration(at-world.Epoch) * time.Millisecond }

// short abbreviates a message ID for the page.
func short(id string) string {
	first, _, _ := strings.Cut(id, "-")
	return first
}

func clip(text string, most int) string {
	runes := []rune(text)
	if len(runes) <= most {
		return text
	}
	return string(runes[:most-1]) + "…"
}

// delivery is one delivery of the message that the page is about.
type delivery struct {
	number int
	client string
}

// words makes the simulator's raw texts easier to read.
type words struct {
	deliveries map[string]delivery // by receipt handle
	names      *strings.Replacer   // replaces IDs and handles
}

// learn collects the short forms of a run's IDs and the descriptions of its handles.
func (w *words) learn(h *model.History) {
	pairs := []string{"AWS.SimpleQueueService.", ""}
	known := map[string]bool{"": true}
	replace := func(name string, by func(string) string) {
		if !known[name] {
			known[name] = true
			pairs = append(pairs, name, by(name))
		}
	}

	named := func(resp wire.Response) {
		for _, m := range model.Sent(resp) {
			replace(m.MessageID, short)
		}
		for _, m := range inspect.Received(resp) {
			replace(m.MessageID, short)
			replace(m.ReceiptHandle, w.handle)
		}
	}

	for i := range h.Commits {
		named(h.Commits[i].Response)
	}
	for i := range h.Operations {
		o := &h.Operations[i]
		named(o.Response)
		if r, ok := o.Request.(*wire.ReceiveMessageRequest); ok && r.ReceiveRequestAttemptID != "" {
			replace(" attempt "+r.ReceiveRequestAttemptID+")", func(string) string { return ")" })
		}
	}

	w.names = strings.NewReplacer(pairs...)
}

// plain replaces the IDs and handles in text with readable names.
func (w *words) plain(text string) string { return w.names.Replace(text) }

// phrase formats p with short names, and with times in seconds since the start of the run.
func (w *words) phrase(p model.Phrase) string { return w.plain(p.Show(plainTime)) }

// plainTime formats a time as seconds since the start of the run. It returns false for other values.
func plainTime(value any) (text string, ok bool) {
	switch at := value.(type) {
	case model.TrueTime:
		return since(time.Duration(at)), true
	case time.Duration:
		return at.Round(time.Millisecond).String(), at > time.Second
	case wire.Time:
		return since(replicated(at)), true
	}
	return "", false
}

// handle describes a receipt handle.
func (w *words) handle(handle string) string {
	if d, known := w.deliveries[handle]; known {
		return fmt.Sprintf("‹handle of delivery %d›", d.number)
	}
	return "‹handle …" + handle[max(0, len(handle)-6):] + "›"
}
