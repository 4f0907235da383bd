// Package follow records the steps of every client operation with the code that took them, and all frames. Only replays use it.
package follow

import (
	"fmt"
	"path"
	"regexp"
	"runtime"
	"slices"
	"strconv"
	"strings"
	"time"

	"sqsd/model"
	"sqsd/node/replica"
	"sqsd/node/topology"
	"sqsd/sim/internal/engine"
)

// NoShard is the shard of a step that concerns a whole machine.
const NoShard = -1

// NoOperation is the operation of a step that serves none.
const NoOperation = -1

// Step is a step of an operation, a line of the trace, or a frame.
type Step struct {
	At        time.Duration
	Event     uint64          // the number of the scheduler's event
	Machine   topology.NodeID // 0 for a client
	Shard     int
	Operation int
	Kind      replica.StepKind
	Text      string
	Frame     *Frame
	stack     []uintptr
}

// Frame records a frame's transit. The frame is decoded only if it is shown.
type Frame struct {
	Bytes         []byte
	To            topology.NodeID // a machine; 0 if none has the addressed node ID
	Left, Arrived time.Duration   // 0 if it never left the sender's outbox, or never arrived
}

// Log is the record of one run.
type Log struct {
	Steps []Step
	// Differences has, by queue, the first commands of each repair whose results differed from the original ones.
	Differences map[string][]string
	// History is that of an isolated scenario, if it has one.
	History *model.History
	// Break, if not nil, is called before event BreakAt, and at each of its steps.
	Break   func()
	BreakAt uint64

	engine     *engine.Engine
	operations map[any]int      // by the keys of replica.Tracer
	latest     map[any]string   // each call's latest wait
	frames     map[*byte]*Frame // by their first byte, because heartbeats have equal contents
}

// Start begins to record a run.
func (l *Log) Start(e *engine.Engine) {
	l.engine = e
	l.Differences = map[string][]string{}
	l.operations = map[any]int{}
	l.latest = map[any]string{}
	l.frames = map[*byte]*Frame{}
	e.Trace.OnLine = l.addLine
	e.BeforeEvent = l.mayBreak
}

func (l *Log) mayBreak() {
	if l.Break != nil && l.engine.Events() == l.BreakAt {
		l.Break()
	}
}

// Add records a step, with the current time and stack.
func (l *Log) Add(s Step) {
	s.At = l.engine.Trace.Clock()
	s.Event = l.engine.Events()
	if s.Frame == nil {
		var stack [24]uintptr
		s.stack = slices.Clone(stack[:runtime.Callers(2, stack[:])])
	}
	l.Steps = append(l.Steps, s)
	l.mayBreak()
}

var (
	namesOperation = regexp.MustCompile(`^[^:]*\boperation (\d+)`)
	namesShard     = regexp.MustCompile(`^[^:]*\bshard (\d+)`)
)

// addLine records a line of the trace under the operation and shard that it names.
func (l *Log) addLine(machine uint64, text string) {
	if strings.HasPrefix(text, "applies ") { // the replica reports these for each operation
		return
	}

	s := Step{Machine: topology.NodeID(machine), Shard: NoShard, Operation: NoOperation, Text: text}
	if m := namesOperation.FindStringSubmatch(text); m != nil {
		s.Operation, _ = strconv.Atoi(m[1]) // digits
	}
	if m := namesShard.FindStringSubmatch(text); m != nil {
		s.Shard, _ = strconv.Atoi(m[1])
		s.Text = strings.TrimPrefix(text, "shard "+m[1]+": ")
	}
	l.Add(s)
}

// Bind records that a call serves an operation.
func (l *Log) Bind(c *replica.Call, operation int) { l.operations[c] = operation }

// Tracer returns the tracer of a replica, or nil if l is nil.
func (l *Log) Tracer(machine topology.NodeID, shard int) replica.Tracer {
	if l == nil {
		return nil
	}
	return tracer{l, machine, shard}
}

type tracer struct {
	log     *Log
	machine topology.NodeID
	shard   int
}

func (t tracer) Link(call, next any) {
	if id, ok := t.log.operations[call]; ok {
		t.log.operations[next] = id
	}
}

func (t tracer) Step(call any, kind replica.StepKind, text string) {
	id, ok := t.log.operations[call]
	if !ok {
		id = NoOperation
	}
	if (call != nil && !ok) || (kind == replica.StepWait && t.log.latest[call] == text) {
		return
	}

	t.log.latest[call] = text
	t.log.Add(Step{Machine: t.machine, Shard: t.shard, Operation: id, Kind: kind, Text: text})
}

// Sent records a frame that a replica has passed to its transport.
func (l *Log) Sent(from, to topology.NodeID, shard topology.ShardID, frame []byte) {
	f := &Frame{Bytes: frame, To: to}
	l.frames[&frame[0]] = f
	l.Add(Step{Machine: from, Shard: int(shard), Operation: NoOperation, Frame: f})
}

// Left records that a frame is on its link. l may be nil.
func (l *Log) Left(frame []byte) {
	if l != nil && l.frames[&frame[0]] != nil {
		l.frames[&frame[0]].Left = l.engine.Now()
	}
}

// Arrived records the first arrival of a frame.
func (l *Log) Arrived(frame []byte) {
	if f := l.frames[&frame[0]]; f != nil {
		f.Arrived = l.engine.Now()
		delete(l.frames, &frame[0])
	}
}

// Decode describes a frame, and returns the operations that it carries.
func (l *Log) Decode(f *Frame) (text string, operations []int) {
	text, calls := replica.DescribeFrame(f.Bytes)
	for _, c := range calls {
		if id, ok := l.operations[c]; ok {
			operations = append(operations, id)
		}
	}
	return text, operations
}

var (
	// plumbing matches the functions that only report a step or forward a result.
	plumbing = regexp.MustCompile(`\.(trace[A-Zf]|raftLogger\.|(Sleep|reached|probe|finish|deliver|abandon|each|Fires|debug|Call\.respond)$)`)
	syntax   = regexp.MustCompile(`^.*/|[(*)]|\[\.\.\.\]|(\.func|\.deferwrap|-range)\d.*|-fm$`)
)

// Code names up to depth functions of the product that led to a step, innermost first.
func (s *Step) Code(depth int) string {
	var names []string
	previous := "" // a closure has the name of its function
	frames := runtime.CallersFrames(s.stack)
	for more := true; more && len(names) < depth; {
		var f runtime.Frame
		f, more = frames.Next()
		name := syntax.ReplaceAllString(f.Function, "")
		at := strings.LastIndex(f.File, "/node/")
		if strings.HasPrefix(f.Function, "sqsd/node") && at >= 0 && !plumbing.MatchString(name) && name != previous {
			previous = name
			name = fmt.Sprintf("%s (%s:%d)", strings.TrimPrefix(path.Ext(name), "."), f.File[at+1:], f.Line)
			names = append(names, name)
		}
	}
	return strings.Join(names, " < ")
}
