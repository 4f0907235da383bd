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

// Page shows what happened in a run of many waves: the faults, the load, and the life of each message that a broken promise is about.
type Page struct {
	Title    string
	Lasted   time.Duration
	Faults   []Fault
	Answered int
	Broken   []Breach

	start  time.Time
	waves  []bar
	counts []count // by second
}

// Fault is something that went wrong. The times are since the start of the run.
type Fault struct {
	Kind, What string
	From, To   time.Duration
}

// Breach is a broken promise.
type Breach struct {
	Wave, Text string
	Steps      []Step
}

// Step is a call about the message of a broken promise.
type Step struct {
	Time, Who, Asked, Answered, Around string
	Shows                              bool // the breach
}

// count is how many calls ended within a second.
type count struct{ answered, failed int }

// NewPage begins the page of a run that starts now.
func NewPage(title string) *Page { return &Page{Title: title, start: time.Now()} }

// Add adds a wave with what is wrong in it. Faults must be up to date.
func (p *Page) Add(w *Wave, j *Judgement) {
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
			p.Answered++
		} else {
			c.failed++
		}
	}
	p.Lasted = max(p.Lasted, last).Round(time.Second)
	class := "wave"
	if len(j.Complaints) > 0 {
		class = "broken"
	}
	p.waves = append(p.waves, newBar(class, offset, last, fmt.Sprintf("%s: %d calls, %d complaints", w.Name, len(attempts), len(j.Complaints))))
	for _, wrong := range j.Complaints {
		breach := Breach{Wave: w.Name, Text: wrong.Error()}
		if v, ok := wrong.(*model.Violation); ok {
			breach.Steps = p.life(attempts, v, offset)
		}
		p.Broken = append(p.Broken, breach)
	}
}

// maxSteps bounds the life of a message on the page.
const maxSteps = 60

// life are the calls that are about a message, in order of time, and those that show the breach.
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
			Time: seconds(from) + " to " + seconds(to), Who: fmt.Sprintf("client %d, node %d", a.Client, a.Node),
			Asked: said.Asked, Answered: said.Answered, Shows: slices.Contains(v.Operations, a.ID),
		}
		if a.Outcome != Succeeded {
			step.Answered = a.Outcome.String()
		}
		for _, f := range p.Faults {
			if f.From <= to && f.To >= from {
				step.Around += f.What + ". "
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
