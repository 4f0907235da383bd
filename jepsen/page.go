package jepsen

import (
	"cmp"
	_ "embed"
	"fmt"
	"html/template"
	"io"
	"slices"
	"strings"
	"time"

	"github.com/go-json-experiment/json"

	"sqsd/model"
	"sqsd/model/spec"
	"sqsd/wire"
)

// Page is the HTML report of a run of many waves: the faults, the load, and the requests for each message with a violation.
type Page struct {
	Title      string
	Lasted     time.Duration
	Faults     []Fault
	Succeeded  int
	Violations []Violation

	start  time.Time
	waves  []bar
	counts []count // by second
}

// Fault is an injected fault. Its times are relative to the start of the run.
type Fault struct {
	Kind, What string
	From, To   time.Duration
}

// Violation is a guarantee violation with the requests that led to it.
type Violation struct {
	Wave, Text string
	Steps      []Step
}

// Step is a request that concerns the message of a violation.
type Step struct {
	Time, Client, Request, Response, Faults string
	IsEvidence                              bool // of the violation
}

// count is the number of calls that completed in one second.
type count struct{ answered, failed int }

// NewPage returns the report for a run that starts now.
func NewPage(title string) *Page { return &Page{Title: title, start: time.Now()} }

// Add adds a wave and its violations. Faults must be up to date.
func (p *Page) Add(w *Wave, j *Verdict) {
	offset := w.History.start.Sub(p.start)
	attempts := w.History.Attempts()
	last := offset

	for _, a := range attempts {
		at := offset + time.Duration(a.Return)
		last = max(last, at)
		for int(at/time.Second) >= len(p.counts) {
			p.counts = append(p.counts, count{})
		}
		if c := &p.counts[at/time.Second]; a.Outcome == Succeeded {
			c.answered++
			p.Succeeded++
		} else {
			c.failed++
		}
	}

	p.Lasted = max(p.Lasted, last).Round(time.Second)
	class := "wave"
	if len(j.Failures) > 0 {
		class = "broken"
	}
	p.waves = append(p.waves, newBar(class, offset, last, fmt.Sprintf("%s: %d requests, %d failures", w.Name, len(attempts), len(j.Failures))))

	for _, wrong := range j.Failures {
		breach := Violation{Wave: w.Name, Text: wrong.Error()}
		if v, ok := wrong.(*model.Violation); ok {
			breach.Steps = p.life(attempts, v, offset)
		}
		p.Violations = append(p.Violations, breach)
	}
}

// maxSteps limits the steps that the page shows for one message.
const maxSteps = 60

// life returns the calls that concern a message or are evidence of the violation, in chronological order.
func (p *Page) life(attempts []*Attempt, v *model.Violation, offset time.Duration) (steps []Step) {
	names := []string{cmp.Or(v.Message, "no message")}
	for _, a := range attempts {
		if r, ok := a.Response.(*wire.ReceiveMessageResponse); ok {
			for i := range r.Messages {
				if r.Messages[i].MessageID == v.Message {
					names = append(names, r.Messages[i].ReceiptHandle)
				}
			}
		}
	}

	var about []*Attempt
	for _, a := range attempts {
		text, _ := json.Marshal([]any{a.Request, a.Response})
		if slices.Contains(v.Operations, a.ID) || slices.ContainsFunc(names, func(n string) bool { return strings.Contains(string(text), n) }) {
			about = append(about, a)
		}
	}
	slices.SortFunc(about, func(a, b *Attempt) int { return cmp.Compare(a.Call, b.Call) })

	for _, a := range about[max(0, len(about)-maxSteps):] {
		from, to := offset+time.Duration(a.Call), offset+time.Duration(a.Return)
		said := spec.StepOf(&model.History{Operations: []model.Operation{a.Operation}}, 0)
		step := Step{
			Time: seconds(from) + " to " + seconds(to), Client: fmt.Sprintf("client %d, node %d", a.Client, a.Node),
			Request: said.RequestText, Response: said.ResponseText, IsEvidence: slices.Contains(v.Operations, a.ID),
		}

		if a.Outcome != Succeeded {
			step.Response = a.Outcome.String()
		}
		for _, f := range p.Faults {
			if f.From <= to && f.To >= from {
				step.Faults += f.What + ". "
			}
		}
		steps = append(steps, step)
	}
	return steps
}

func seconds(t time.Duration) string { return fmt.Sprintf("%.3f s", t.Seconds()) }

//go:embed page.html
var pageText string

var pageTemplate = template.Must(template.New("page").Funcs(template.FuncMap{"seconds": seconds}).Parse(pageText))

// Write writes the page as one HTML file.
func (p *Page) Write(w io.Writer) error { return pageTemplate.Execute(w, p) }
