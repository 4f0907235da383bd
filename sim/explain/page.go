// Package explain renders the failure page: one self-contained HTML file that shows why a simulated run failed.
//
// [New] builds a [Page] from a run's report and its [Recording], and [Page.Write] renders it. The package does no file I/O. All
// times on a page are seconds since the start of the run.
package explain

import (
	_ "embed"
	"html"
	"html/template"
	"io"
)

// Page is the content of a failure page.
type Page struct {
	Title string
	// Guarantee is the number of the violated guarantee, followed by its name and statement.
	Guarantee, GuaranteeName, Statement string
	// Sentence summarizes the failure; Details, if any, is a longer text such as a stack.
	Sentence, Details string
	// Scenario names the isolated scenario that has failed, if any. Its faults show only among the steps.
	Scenario string
	// Also lists the other violations in the run.
	Also []string
	// Lead describes what the failing request waited for, and where it failed.
	Lead []Fact
	// Steps are those of the failing request, or the latest ones of the shard. With FollowFlags, replay prints them.
	Steps       []TraceLine
	FollowFlags string
	// With CallFlags, replay prints the latest calls of a function before the violation.
	CallFlags string
	// Facts state where and when the violation occurred, and which requests were involved.
	Facts []Fact
	// Commands replay the run that the page shows and then, if it was shrunk, the original one.
	Commands []string
	// Lifecycle is the history of the affected message or queue.
	Lifecycle Lifecycle
	// Cluster describes the nodes and shards at the time of the violation.
	Cluster []ClusterRow
	// Background lists the faults, admin commands and changes of the cluster before the violation.
	Background []ClusterEvent
	Timeline   Timeline
	// Porcupine is porcupine's complete page for the offending part of the history, and PorcupineNote describes it.
	Porcupine     string
	PorcupineNote string
	// Plan is the text of the (shrunk) plan, empty if there is none.
	Plan string
	// Trace is an excerpt of the trace around the violation.
	Trace []TraceLine
}

// Fact is a line of the page header.
type Fact struct{ Name, Text string }

// Lifecycle is the table of steps that affected a message or a queue.
type Lifecycle struct {
	Title string
	// Note explains the table, and Omitted counts the steps before the first row.
	Note    string
	Omitted int
	Rows    []Row
}

// Row is one step of a lifecycle.
type Row struct {
	ID               int // shared with the timeline bars of the same step
	Time, Who, What  string
	Response, State  string
	Position         string // the log position
	Full             string // the full request and response
	Broken, Evidence bool
	Expected         string // what the specification requires, in the violating row
}

// ClusterRow is the state of a node, a shard or the network.
type ClusterRow struct {
	Name, State, Detail string
	Subject             bool // the violation concerns it
}

// ClusterEvent is a fault, an admin command or a change of the cluster.
type ClusterEvent struct{ Time, Who, What string }

// TraceLine is a line of the trace.
type TraceLine struct {
	Text string
	// Subject is set if the line names the message, the failing request or the failing entry. Gap is set if lines were omitted before it.
	Subject, Gap bool
}

// Timeline is the data that the page's script draws. Times are in seconds.
type Timeline struct {
	End       float64    `json:"end"`    // the end of the run
	From      float64    `json:"from"`   // the start of the initial view
	To        float64    `json:"to"`     //
	Lifecycle [2]float64 `json:"life"`   // from the first to the last step of the lifecycle
	Broken    float64    `json:"broken"` // the time of the violation
	Phases    []Bar      `json:"phases"`
	Lanes     []Lane     `json:"lanes"`
}

// Lane is a row of the timeline.
type Lane struct {
	Label string `json:"label"`
	Note  string `json:"note"` // smaller, below the label
	Kind  string `json:"kind"` // message, network, node or client
	Rows  []Band `json:"rows"`
}

// Band is a row in a lane.
type Band struct {
	Bars    []Bar    `json:"bars"`
	Markers []Marker `json:"markers"`
}

// Bar is an interval on the timeline.
type Bar struct {
	From  float64 `json:"from"`
	To    float64 `json:"to"`
	Class string  `json:"class"`
	Label string  `json:"label"`
	Title string  `json:"title"`
	Row   int     `json:"row"` // ID of its lifecycle entry; 0 for none
}

// Marker is an instant on the timeline.
type Marker struct {
	At    float64 `json:"at"`
	Class string  `json:"class"`
	Label string  `json:"label"`
	Title string  `json:"title"`
}

//go:embed page.html
var pageText string

//go:embed page.css
var style string

//go:embed timeline.js
var script string

var pageTemplate = template.Must(template.New("page").Parse(pageText))

// Write renders the page.
func (p *Page) Write(w io.Writer) error {
	return pageTemplate.Execute(w, struct {
		*Page
		Style  template.CSS
		Script template.JS
		Inner  template.HTMLAttr // the template's own escaping would strip tags from an attribute
	}{p, template.CSS(style), template.JS(script), template.HTMLAttr(`srcdoc="` + html.EscapeString(p.Porcupine) + `"`)})
}
