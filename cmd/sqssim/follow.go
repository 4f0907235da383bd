package main

import (
	"cmp"
	"errors"
	"flag"
	"fmt"
	"io"
	"regexp"
	"runtime"
	"strconv"
	"strings"
	"time"

	"sqsd/sim/explain"
	"sqsd/sim/world"
)

// following holds the flags with which replay prints a part of a run instead of writing files.
type following struct {
	explain.Selection
	breakAt  uint64
	lists    bool
	calls    string
	machines []int
}

func (f *following) flagsFor(flags *flag.FlagSet) {
	f.Operation = explain.NoOperation
	selects := func(name, usage string, set func(string) error) {
		flags.Func(name, usage, func(text string) error { f.lists = true; return set(text) })
	}

	selects("follow", "print the steps of this `operation` on every node", func(text string) error {
		id, err := strconv.Atoi(strings.TrimPrefix(text, "#"))
		f.Operation = world.ClientOperation(id)
		if err != nil || id < 0 {
			return errors.New("want the number of an operation, such as 12")
		}
		return nil
	})
	selects("shard", "print the events of this `shard`; may be repeated", func(text string) error {
		shard, err := strconv.Atoi(text)
		f.Shards = append(f.Shards, shard)
		if err != nil || shard < 0 {
			return errors.New("want the number of a shard, such as 0")
		}
		return nil
	})
	selects("from", "print the events from this `time` of the run, such as 3.25s", setInstant(&f.From))
	selects("to", "print the events up to this `time` of the run", setInstant(&f.To))

	flags.Func("calls", "print the latest calls of the functions whose name or file matches this `regexp`", func(text string) error {
		_, err := regexp.Compile(text)
		f.calls = text
		return err
	})
	flags.Func("node", "with --calls, print only those on this `machine`; may be repeated", func(text string) error {
		machine, err := strconv.Atoi(strings.TrimPrefix(text, "n"))
		f.machines = append(f.machines, machine)
		if err != nil || machine < 1 {
			return errors.New("want the number of a machine, such as 2 for n2")
		}
		return nil
	})

	flags.BoolVar(&f.Frames, "frames", false, "also print the raft messages and other frames of the selected shards")
	flags.Uint64Var(&f.breakAt, "break", 0, "stop in the debugger before the `event` with this number, and at each of its steps")
}

// setInstant accepts a duration, or seconds as the trace and the page print them.
func setInstant(at *time.Duration) func(string) error {
	return func(text string) (err error) {
		if _, err := strconv.ParseFloat(text, 64); err == nil {
			text += "s"
		}
		if *at, err = time.ParseDuration(strings.ReplaceAll(text, " ", "")); err != nil || *at < 0 {
			return errors.New("want a time since the start of the run, such as 3.25s")
		}
		return nil
	}
}

// check rejects flags that conflict with each other, or with --trace.
func (f *following) check(trace bool) error {
	switch {
	case f.To != 0 && f.To < f.From:
		return fmt.Errorf("--to %v is before --from %v", f.To, f.From)
	case f.calls == "" && f.machines != nil:
		return errors.New("--node needs --calls")
	case f.calls != "" && (f.Operation != explain.NoOperation || f.Frames || f.breakAt != 0):
		return errors.New("--calls cannot be combined with --follow, --frames or --break: select a time with --from and --to")
	case f.calls != "" && trace:
		return errors.New("--calls cannot be combined with --trace: it writes no files")
	}
	return nil
}

// watch returns the recording that the flags need, or nil if they need none.
func (f *following) watch(options *world.Options) *explain.Recording {
	f.lists = f.lists || f.Frames
	if !f.lists && f.breakAt == 0 {
		return nil
	}

	recording := &explain.Recording{}
	recording.Watch(options)
	if f.breakAt != 0 {
		fmt.Printf("stopping at event %d; without a debugger, that ends the process\n", f.breakAt)
		recording.BreakAt(f.breakAt, runtime.Breakpoint)
	}
	return recording
}

func (f *following) callQuery(report *world.Report) explain.CallQuery {
	return explain.CallQuery{Pattern: f.calls, From: f.From, To: cmp.Or(f.To, report.Virtual), Machines: f.machines, Shards: f.Shards}
}

func (f *following) print(out io.Writer, report *world.Report, recording *explain.Recording) error {
	if f.breakAt > uint64(report.Events) {
		return fmt.Errorf("--break %d: the run has only %d events", f.breakAt, report.Events)
	}
	if !f.lists {
		return nil
	}

	for _, s := range report.Skipped {
		if s.Name == fmt.Sprintf("#%d", f.Operation) {
			return fmt.Errorf("step %s did not run: %s", s.Name, s.Reason)
		}
	}

	lines, err := recording.Follow(f.Selection)
	if f.Operation != explain.NoOperation {
		printFacts(out, recording.Waits(f.Operation))
	}
	printLines(out, lines)
	return err
}

func printFacts(out io.Writer, facts []explain.Fact) {
	for _, fact := range facts {
		fmt.Fprintf(out, "%s: %s\n", strings.ToLower(fact.Name), strings.ReplaceAll(fact.Text, "\n", "\n     "))
	}
}
