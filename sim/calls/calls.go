// Package calls records which functions of the product a run calls, and how they end. The product has no code for this:
// package instrument adds it to a copy of the source, from which sqssim builds a second binary for replay --calls.
//
// Formatting every call would take minutes. So a first run only sorts the calls into outcomes, and a second one captures the latest
// call of the outcomes that will be shown. Both have the same trace, but not always the same calls: the product loops over maps where the
// order does not affect the trace. Within one event, the order of such calls varies, and so does which of them is the latest.
package calls

import (
	"cmp"
	"slices"
	"time"
)

// Instrumented reports whether the binary was built from instrumented source.
var Instrumented bool

// Function describes an instrumented function.
type Function struct {
	Name   string // with its receiver's type: Daemon.checkReady
	File   string
	Doc    string
	Params []string // ending with a pointer receiver, whose state is shown only for the outermost captured call
	Hash   uint64
	// Muted marks a function that only reports to a tracer. Its calls would suggest that its caller has consulted them.
	Muted bool

	isWanted bool // one of its outcomes is to be captured
	owners   int  // how often its calls have written to Recorder.owners
}

// Place is where a call runs. Machine is 0 and Shard is -1 if they are unknown.
type Place struct{ Machine, Shard int }

// Key identifies the calls of a function in one place that took the same path: the same return statement, boolean results, assigned
// fields, and callees with the same ends.
type Key struct {
	*Function
	Place
	Line        int // 0 if the call had not returned
	flags, path uint64
}

// Outcome summarizes the calls with one key. The fields that it gets from [Function] are shared by all outcomes of that function.
type Outcome struct {
	Key
	Count        int
	First, Last  time.Duration
	Began, Ended uint64 // the events of the latest call
	Callers      [3]*Function
	// Call is the latest call, after [Recorder.Capture].
	Call *Call

	receiver any // the last one that it has written to Recorder.owners
}

// LatestFirst compares outcomes by their latest calls. Within one event it uses their keys, because the order of calls may vary there.
func LatestFirst(a, b *Outcome) int {
	return cmp.Or(cmp.Compare(b.Last, a.Last), cmp.Compare(b.Ended, a.Ended), cmp.Compare(b.Began, a.Began),
		cmp.Compare(a.File, b.File), cmp.Compare(a.Name, b.Name), cmp.Compare(a.Machine, b.Machine), cmp.Compare(a.Shard, b.Shard),
		cmp.Compare(a.Line, b.Line), cmp.Compare(a.flags, b.flags), cmp.Compare(a.path, b.path))
}

// Call is a captured call, or an assignment if it has no Function.
type Call struct {
	Key
	Args, Results string
	Count         int // how often its caller has repeated it
	Callees       []*Call
}

// Recorder collects the outcomes of the calls between From and To. Only one can run at a time, in a run without goroutines.
type Recorder struct {
	From, To time.Duration
	Outcomes map[Key]*Outcome
	// Now is set by the simulator.
	Now func() (at time.Duration, event uint64, place Place)

	top    *Frame
	free   []*Frame
	owners map[any]Place // by receiver, for the calls that checks make
	depth  int           // of the captured callees; 0 in the first run
	began  map[start]bool
}

// start identifies the calls to capture, whose keys are not known until they end.
type start struct {
	function *Function
	event    uint64
}

var active *Recorder

// Record calls run, which must set r.Now, and collects the outcomes.
func (r *Recorder) Record(run func()) {
	r.Outcomes = map[Key]*Outcome{}
	r.run(run)
}

func (r *Recorder) run(run func()) {
	active = r
	r.Now = nil
	r.top = nil
	r.owners = map[any]Place{}
	defer func() { active = nil }()
	run()
}

// Capture repeats the recorded run, and sets Call in the wanted outcomes, with depth levels of calls.
func (r *Recorder) Capture(wanted []*Outcome, depth int, run func()) {
	for _, o := range r.Outcomes {
		o.owners = 0
		o.receiver = nil
	}

	r.depth = depth
	r.began = map[start]bool{}
	for _, o := range wanted {
		o.isWanted = true // marks the function
		o.Call = &Call{Key: o.Key}
		r.began[start{o.Function, o.Began}] = true
	}
	r.run(run)
}

// Switch replaces the stack of calls with that of another coroutine, and returns the previous one. r may be nil.
func (r *Recorder) Switch(to *Frame) (from *Frame) {
	if r != nil {
		from = r.top
		r.top = to
	}
	return from
}

// Frame is a call in progress. Only instrumented code uses its methods.
type Frame struct {
	key      Key
	caller   *Frame
	receiver any
	began    uint64
	muted    bool
	call     *Call
	depth    int // the levels of calls that are still captured, including this one
}

// Enter begins a call. It returns nil if the call is not recorded.
func Enter(f *Function, receiver any) *Frame {
	r := active
	if r == nil || r.Now == nil || (r.top != nil && r.top.muted) {
		return nil
	}
	at, event, place := r.Now()
	if at > r.To {
		return nil
	}

	if len(r.free) == 0 {
		r.free = append(r.free, &Frame{})
	}
	c := r.free[len(r.free)-1]
	r.free = r.free[:len(r.free)-1]
	*c = Frame{key: Key{Function: f, Place: place}, caller: r.top, receiver: receiver, began: event, muted: f.Muted}

	if r.top != nil {
		c.key.Place = r.top.key.Place
		c.depth = r.top.depth - 1
	}

	if c.key.Machine == 0 && receiver != nil {
		if owner, ok := r.owners[receiver]; ok {
			c.key.Place = owner
		}
	}

	if f.isWanted && r.began[start{f, event}] {
		c.depth = r.depth
	}
	if c.depth > 0 {
		c.call = &Call{Count: 1}
	}

	r.top = c
	return c
}

// Captures reports whether the call needs its arguments and results.
func (c *Frame) Captures() bool { return c.call != nil }

// Args captures the arguments.
func (c *Frame) Args(values ...any) {
	if c.receiver != nil && c.depth < active.depth {
		values = values[:len(values)-1]
	}
	c.call.Args = formatAll(c.key.Params, values)
}

// Results captures the results.
func (c *Frame) Results(values ...any) { c.call.Results = formatAll(nil, values) }

// Return records the line of a return statement, once its results are evaluated. c may be nil.
func (c *Frame) Return(line int) {
	if c != nil {
		c.key.Line = line
	}
}

// Assigns records the assignment of a field, and reports whether [Frame.Value] must follow. c may be nil.
func (c *Frame) Assigns(hash uint) bool {
	if c == nil {
		return false
	}

	c.key.path |= 1 << (hash % 64)
	return c.depth > 1
}

// Value captures an assignment.
func (c *Frame) Value(field string, read func() any) {
	c.call.add(&Call{Args: field, Results: formatField(read), Count: 1})
}

// add appends a callee, in place of an earlier one with the same key.
func (c *Call) add(callee *Call) {
	same := func(old *Call) bool { return old.Key == callee.Key && (old.Function != nil || old.Args == callee.Args) }
	if i := slices.IndexFunc(c.Callees, same); i >= 0 {
		callee.Count += c.Callees[i].Count
		c.Callees = slices.Delete(c.Callees, i, i+1)
	}
	c.Callees = append(c.Callees, callee)
}

// Exit ends a call, with its error and its boolean results. Instrumented code defers it only if [Enter] has returned a frame.
func (c *Frame) Exit(err error, flags ...bool) {
	r := active
	if r == nil {
		return
	}
	r.top = c.caller
	r.free = append(r.free, c)
	if c.muted {
		return
	}

	at, event, _ := r.Now()
	for _, flag := range append(flags, err != nil) {
		c.key.flags <<= 1
		if flag {
			c.key.flags++
		}
	}
	if at > r.To {
		at = r.To
		c.key.Line = 0
		c.key.flags = 0
	}

	if c.call != nil {
		c.call.Key = c.key
	}
	if caller := c.caller; caller != nil {
		// The path is a 64-bit Bloom filter: the top six bits of the hash select this callee's bit.
		const mix = 0x9e3779b97f4a7c15
		caller.key.path |= 1 << ((c.key.Hash + uint64(c.key.Line)<<8 + c.key.flags) * mix >> 58)
		if caller.depth > 1 {
			caller.call.add(c.call)
		}
	}

	o := r.Outcomes[c.key]
	if o == nil {
		o = &Outcome{Key: c.key}
		r.Outcomes[c.key] = o
	}

	// Long-lived receivers identify their node. The limit keeps the short-lived ones from filling the memory. It applies
	// to the function, not to the outcome: o.owners is a field of Function.
	const maxOwners = 300
	if c.receiver != o.receiver && c.key.Machine != 0 && o.owners < maxOwners {
		o.receiver = c.receiver
		r.owners[c.receiver] = c.key.Place
		o.owners++
	}

	switch {
	case r.depth > 0:
		if o.Call != nil && c.call != nil && c.began == o.Began {
			o.Call = c.call
		}
	case at >= r.From:
		o.Count++
		if o.Count == 1 {
			o.First = at
		}
		o.Last = at
		o.Began, o.Ended = c.began, event

		o.Callers = [3]*Function{}
		caller := c.caller
		for i := 0; caller != nil && i < len(o.Callers); i++ {
			o.Callers[i] = caller.key.Function
			caller = caller.caller
		}
	}
}
