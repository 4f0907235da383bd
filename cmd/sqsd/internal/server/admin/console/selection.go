package console

import (
	"fmt"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"time"

	"sqsd/cmd/sqsd/internal/server/admin/triage"
	"sqsd/wire"
)

// scanTimeout limits the scan for a preview or a search, so that the page is written within the admin endpoint's write timeout.
const scanTimeout = 30 * time.Second

const filterChangedText = "Nothing was changed yet, because this selection had no preview. Check the selection, and confirm again."

// selection is the part of the redrive and delete forms that filters messages and previews the result.
type selection struct {
	Find, ID, State string
	To              string       // the destination of a redrive, which affects what can move
	Plan            *triage.Plan // nil without a filter
	Advice          string       // why Plan may lack a message
	notice          string       // why the form is shown again
}

func (v *visit) selection() selection {
	field := func(name string) string { return strings.TrimSpace(v.FormValue(name)) }
	return selection{Find: field("find"), ID: field("id"), State: field("state"), To: field("to")}
}

// IsFiltered reports whether the form selects only some messages.
func (s *selection) IsFiltered() bool { return s.Find != "" || s.ID != "" || s.State != "" }

// Inputs encodes the filter of the preview. The form returns it, which reveals edits since the preview.
func (s *selection) Inputs() string {
	if !s.IsFiltered() {
		return ""
	}
	return fmt.Sprintf("%q %q %q", s.Find, s.ID, s.State)
}

// Messages encodes the previewed messages for a hidden field.
func (s *selection) Messages() string {
	var b strings.Builder
	for _, m := range s.Plan.Selected {
		fmt.Fprintf(&b, "%d:%s ", m.Position, m.ID)
	}
	return b.String()
}

// planner computes the preview of a redrive or delete.
type planner func(triage.Peek, triage.Filter) (*triage.Plan, error)

// resolve returns whether the user has confirmed the form, and for a filtered form the messages that its preview showed. Otherwise it
// computes a new preview. A script that posts a filter without the form's hidden fields selects the current matches.
func (s *selection) resolve(v *visit, h *queueHead, plan planner) (messages []wire.MessageRef, confirmed bool, err *wire.Error) {
	isPosted := v.Method == http.MethodPost
	confirmed = isPosted && !v.isPreview()
	isPreviewed := v.PostForm.Has("previewed")
	previewed, err := parseMessages(v.PostFormValue("messages"))
	switch {
	case err != nil:
		return nil, false, err
	case confirmed && isPreviewed && v.PostFormValue("previewed") != s.Inputs():
		s.notice = filterChangedText
		confirmed = false
	case isPosted && !confirmed && !s.IsFiltered():
		s.notice = "Nothing was changed. A preview needs a filter."
	}

	if !s.IsFiltered() || v.isRefresh() {
		return nil, confirmed, nil
	}
	if confirmed && isPreviewed && v.PostFormValue("previewed-to") == s.To {
		return previewed, true, nil
	}
	if s.Plan, err = s.preview(v, h.Name, plan); err != nil {
		return nil, false, err
	}
	if len(s.Plan.Missing) > 0 || len(s.Plan.Selected)+len(s.Plan.Skipped) == 0 {
		s.Advice = h.IDAdvice(s.Find, s.ID)
	}

	switch selected := s.Plan.Selection(); {
	case !confirmed:
		return nil, false, nil
	case isPreviewed && skipsAny(s.Plan, previewed):
		s.notice = "Nothing was changed yet, because some of the selected messages cannot move. Check the preview, and confirm again."
		return nil, false, nil
	case isPreviewed:
		return previewed, true, nil
	case len(selected) == 0:
		return nil, false, wire.Errorf(wire.InvalidParameterValue, "Nothing was changed: the filter selects no message.")
	default:
		return selected, true, nil
	}
}

// skipsAny reports whether a plan leaves one of some messages in the queue. A message that has left the queue is no obstacle.
func skipsAny(plan *triage.Plan, messages []wire.MessageRef) bool {
	skipped := map[wire.MessageRef]bool{}
	for _, e := range plan.Skipped {
		skipped[e.MessageRef] = true
	}
	return slices.ContainsFunc(messages, func(m wire.MessageRef) bool { return skipped[m] })
}

func (s *selection) preview(v *visit, queue string, plan planner) (*triage.Plan, *wire.Error) {
	ids, rejected := splitSelection(s.ID)
	if rejected != nil {
		return nil, rejected
	}
	filter, rejected := triage.NewFilter(s.Find, ids, s.State)
	if rejected != nil {
		return nil, rejected
	}

	if err := v.scans.Acquire(v.Context()); err != nil {
		return nil, err
	}
	defer v.scans.Release()

	deadline := time.Now().Add(scanTimeout)
	limited := triage.Do(func(req wire.Request) (wire.Response, *wire.Error) {
		if time.Now().After(deadline) {
			return nil, wire.ReasonPreviewTimeout.Err()
		}
		return v.do(req)
	})

	p, err := plan(limited.Peek(queue), filter)
	rejected, _ = err.(*wire.Error)
	return p, rejected
}

// parseMessages is the inverse of [selection.Messages]. Package triage rejects what is malformed.
func parseMessages(text string) (messages []wire.MessageRef, err *wire.Error) {
	words, err := splitSelection(text)
	for _, word := range words {
		position, id, _ := strings.Cut(word, ":")
		n, _ := strconv.ParseUint(position, 10, 63)
		messages = append(messages, wire.MessageRef{Position: n, ID: id})
	}
	return messages, err
}

// splitSelection splits a field that has a word for each message. It stops at the limit, because a word costs many times its length.
func splitSelection(text string) (words []string, err *wire.Error) {
	for word := range strings.FieldsSeq(text) {
		if len(words) == triage.MaxSelected {
			return nil, wire.Errorf(wire.InvalidParameterValue, "Select at most %d messages.", triage.MaxSelected)
		}
		words = append(words, word)
	}
	return words, nil
}

// discardPage is the form that deletes selected messages.
type discardPage struct {
	queueHead
	Selection selection
}

func discard(v *visit, h *queueHead) page {
	f := &discardPage{*h, v.selection()}
	p := page{template: "discard", title: h.Name, data: f}
	messages, confirmed, err := f.Selection.resolve(v, h, triage.Peek.PlanDelete)
	if !confirmed {
		p.notice = f.Selection.notice
		return p.withError(err)
	}

	deleted, err := triage.Do(v.do).Delete(h.Name, messages)
	done := "partly-discarded"
	switch deleted {
	case len(messages):
		done = "discarded"
	case 0:
		done = "all-left"
	}
	p.next = h.listAfter(done)
	return p.withError(err)
}
