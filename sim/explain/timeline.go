package explain

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"sqsd/model"
	"sqsd/model/lists"
	"sqsd/model/spec"
	"sqsd/sim/world"
)

// timeline draws the whole run. At first it shows the last steps before the violation.
func (f *failure) timeline() Timeline {
	t := Timeline{Broken: seconds(f.brokenAt), Phases: f.periods(world.EventPhase, "phase", "").Bars}

	first, last := f.brokenAt, f.brokenAt
	if len(f.steps) > 0 {
		first, last = min(first, f.steps[0].at), max(last, f.steps[len(f.steps)-1].at)
	}
	t.Lifecycle = [2]float64{seconds(first), seconds(last)}

	span := f.focus()
	t.From = max(0, t.Broken-span)
	t.To = t.Broken + span/3
	t.End = max(seconds(f.end), t.Broken+span/20)
	t.To = min(t.End, t.To)

	network := Lane{Label: "network", Kind: "network", Rows: []Band{f.periods(world.EventLinks, "partition", "blocked: ")}}
	hasBars := func(l Lane) bool { return len(l.Rows[0].Bars) > 0 }
	t.Lanes = slices.Concat(lists.Filter([]Lane{f.subjectLane(), network}, hasBars), f.nodeLanes(), f.clientLanes())
	return t
}

func seconds(d time.Duration) float64 { return float64(d.Microseconds()) / 1e6 }

// focus returns how many seconds before the violation the initial view shows.
func (f *failure) focus() float64 {
	const steps = 6
	const least, most = 0.12, 12.0 // seconds
	if f.isStall() {
		return seconds(f.brokenAt - f.began() + before)
	}

	from := f.brokenAt - 3*time.Second
	if last := f.lastStep(); last >= 0 {
		from = f.steps[max(0, last-steps)].at
	}
	if pending, suspect := f.pendingLoad(); suspect && len(pending) > 0 {
		from = min(from, time.Duration(pending[len(pending)/2].operation.Call))
	}
	for _, o := range f.namedOperations() {
		if actionClass(o.Request.Action()) != "receive" { // a long poll may have started much earlier
			from = min(from, time.Duration(o.Call))
		}
		if o.Unknown && f.isAvailability() {
			return 1.1 * seconds(f.brokenAt-time.Duration(o.Call)) // its whole wait
		}
	}

	return min(most, max(least, 1.15*seconds(f.brokenAt-from)))
}

// begin adds a bar that lasts until the end of the run, unless [Band.end] ends it.
func (f *failure) begin(b *Band, e *world.Event, class, label, title string) {
	b.Bars = append(b.Bars, Bar{From: seconds(e.At), To: seconds(f.end), Class: class, Label: label, Title: cmp.Or(title, label)})
}

// end ends the bars of some classes at the latest at an instant.
func (b *Band) end(at time.Duration, classes ...string) {
	for i := range b.Bars {
		if bar := &b.Bars[i]; slices.Contains(classes, bar.Class) {
			bar.To = min(bar.To, seconds(at))
		}
	}
}

// periods draws the events of a kind, each of which ends the previous one. An event without a text begins nothing.
func (f *failure) periods(kind world.EventKind, class, prefix string) (band Band) {
	for i := range f.events {
		if e := &f.events[i]; e.Kind == kind {
			band.end(e.At, class)
			if e.Text != "" {
				f.begin(&band, e, class, prefix+e.Text, "")
			}
		}
	}
	return band
}

// subjectLane shows the specification's state of the message or queue over time.
func (f *failure) subjectLane() Lane {
	lane := Lane{Label: f.subject(), Note: "visible / in flight / delayed", Kind: "message", Rows: make([]Band, 1)}
	if f.violation.Message != "" {
		lane.Label = "message " + short(f.violation.Message)
		lane.Note = "per the specification"
	}

	band := &lane.Rows[0]
	for i := range f.steps {
		s := &f.steps[i]
		if i == f.broken {
			band.Markers = append(band.Markers, Marker{At: seconds(f.brokenAt), Class: "broken", Label: f.violation.Guarantee.Name(),
				Title: f.words.phrase(f.violation.Text)})
		}

		if !s.After.Known {
			continue
		}

		end := f.end
		for _, next := range f.steps[i+1:] {
			if next.position() != nil && (next.After.Known || f.topicTexts[next.Commit] == "") { // other steps leave the state as it is
				end = next.at
				break
			}
		}
		if i+1 == f.broken && s.After.Fate == spec.InFlight {
			end = max(end, replicated(s.After.Until)) // the expected end
		}

		band.Bars = append(band.Bars, f.stateBars(s, i+1, end)...)
	}
	return lane
}

// stateBars shows the subject's states from one step to the next. A hidden message may become visible in between.
func (f *failure) stateBars(s *step, row int, end time.Duration) []Bar {
	label := f.state(s.After)
	class := "counts"
	switch s.After.Fate {
	case spec.InFlight, spec.Delayed, spec.Visible:
		class = s.After.Fate
	case "": // a queue
	default:
		class = "gone"
	}

	bar := Bar{From: seconds(s.at), To: seconds(end), Class: class, Label: label, Title: label, Row: row}
	until := replicated(s.After.Until)
	if (class != spec.InFlight && class != spec.Delayed) || until >= end {
		return []Bar{bar}
	}

	bar.To = seconds(until)
	again := "visible"
	if class == spec.InFlight {
		again = "visible again"
	}
	return []Bar{bar, {From: bar.To, To: seconds(end), Class: spec.Visible, Label: again, Title: again}}
}

// clientLanes shows the operations of the clients involved.
func (f *failure) clientLanes() []Lane {
	rows := map[int]int{} // lifecycle row IDs, by index of the operation
	for i := range f.steps {
		rows[f.steps[i].Operation] = i + 1
	}

	lanes := make([]Lane, len(f.clients))
	for i, id := range f.clients {
		lanes[i] = Lane{Label: f.client(id), Kind: "client", Rows: make([]Band, 1)}
		band := &lanes[i].Rows[0]
		for j := range f.history.Operations {
			o := &f.history.Operations[j]
			if o.Client == id {
				band.Bars = append(band.Bars, f.operationBar(o, rows[j]))
			}
		}
	}
	return lanes
}

// operationBar spans an operation from its call to its response or timeout.
func (f *failure) operationBar(o *model.Operation, row int) Bar {
	bar := Bar{From: seconds(time.Duration(o.Call)), Class: actionClass(o.Request.Action()), Label: o.Request.Action(), Row: row}

	end := f.end
	c := f.index.call(o)
	switch {
	case !o.Unknown:
		end = time.Duration(o.Return)
	case c.ended > 0:
		end = c.ended
	}
	bar.To = seconds(end)

	bar.Title = f.describe(o)
	if row > 0 {
		bar.Title += "\n" + f.what(&f.steps[row-1])
		bar.Class += " story"
	} else if f.violation.Queue != "" {
		bar.Class += " faint"
	}

	if o.Unknown {
		bar.Class += " unknown"
	}
	if o.Err != nil {
		bar.Class += " rejected"
	}
	if f.isEvidence(o) {
		bar.Class += " evidence"
	}
	return bar
}

// actionClass groups actions by colour.
func actionClass(action string) string {
	switch action {
	case "SendMessage", "SendMessageBatch", "Publish", "PublishBatch":
		return "send"
	case "ReceiveMessage":
		return "receive"
	case "DeleteMessage", "DeleteMessageBatch":
		return "delete"
	case "ChangeMessageVisibility", "ChangeMessageVisibilityBatch":
		return "change"
	}
	return "other"
}

// nodeName returns a node's display name.
func nodeName(id int) string { return fmt.Sprintf("n%d", id) }
