package explain

import (
	"bytes"
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"sqsd/model"
	"sqsd/sim/world"
)

// The excerpt of the trace has the lines around the violation, and those that name the message, the failing request or the failing entry.
const linesBefore, linesAfter, linesSubject = 120, 20, 200

// maxRepeats is how often the excerpt has a line that differs only in its time.
const maxRepeats = 3

// routine matches the lines of requests and commands. While a request is pending, the excerpt has all other lines: the nodes' logs.
var routine = regexp.MustCompile(`^ *\S+ \S+ +(applies |responds to |client \d+ )`)

// excerpt selects the most relevant lines of a trace.
func (f *failure) excerpt(trace []byte) []TraceLine {
	lines := bytes.Split(bytes.TrimSuffix(trace, []byte("\n")), []byte("\n"))
	broke := len(lines)
	for i, line := range slices.Backward(lines) { // a scenario may have restarted the time
		if at, ok := timeOfLine(line); ok && at <= f.brokenAt+time.Microsecond { // the trace rounds
			break
		} else if ok {
			broke = i
		}
	}

	names := f.names()
	var subject []int
	for i := range lines {
		if slices.ContainsFunc(names, func(name []byte) bool { return bytes.Contains(lines[i], name) }) {
			subject = append(subject, i)
		}
	}

	last, _ := slices.BinarySearch(subject, broke+linesAfter) // the number of subject lines up to the end of the excerpt
	subject = subject[max(0, last-linesSubject):last]

	var picked []TraceLine
	began := f.began()
	shown := map[string]int{}
	previous := -1
	for i := range lines {
		_, isSubject := slices.BinarySearch(subject, i)
		near := i >= broke-linesBefore && i < broke+linesAfter
		at, _ := timeOfLine(lines[i])
		logged := at >= began && i < broke && !routine.Match(lines[i])
		if !near && !logged && !isSubject {
			continue
		}

		_, text, _ := strings.Cut(strings.TrimSpace(string(lines[i])), " ")
		shown[text]++
		if shown[text] > maxRepeats && !isSubject {
			continue
		}

		picked = append(picked, TraceLine{Text: clip(string(lines[i]), 300), Subject: isSubject, Gap: i != previous+1})
		previous = i
	}
	return picked
}

// names returns the strings by which the trace refers to the violation's subjects.
func (f *failure) names() [][]byte {
	v := f.violation
	names := [][]byte{fmt.Appendf(nil, " %s violated", v.Guarantee)}
	if v.Message != "" {
		names = append(names, []byte(v.Message))
	}
	for handle := range f.words.deliveries {
		names = append(names, []byte(handle))
	}

	if at := v.Location; at != nil && at.Index > 0 && !at.Read {
		names = append(names, fmt.Appendf(nil, "applies %d/%d.%d ", at.Shard, at.Index, at.Sub))
	}
	for _, id := range v.Operations {
		if v.Check != model.BySearch { // porcupine names all operations of its partition
			id = world.ClientOperation(id)
			names = append(names, fmt.Appendf(nil, "operation %d:", id), fmt.Appendf(nil, "operation %d at ", id))
		}
	}
	return names
}

// timeOfLine parses the time at the start of a line. Continuation lines have none.
func timeOfLine(line []byte) (time.Duration, bool) {
	fields := strings.Fields(string(line[:min(len(line), 20)]))
	if len(fields) == 0 {
		return 0, false
	}
	at, err := strconv.ParseFloat(fields[0], 64)
	return time.Duration(at*1e6+0.5) * time.Microsecond, err == nil
}
