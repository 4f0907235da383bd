package instrument

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
)

const program = `package main

import "errors"

type door struct{ isOpen bool }

func (d *door) open(code int) (_ bool, err error) {
	if !fits(code) {
		return false, errors.New("wrong code")
	}
	d.isOpen = true
	return true, nil
}

func fits(code int) bool { return code%2 == 0 }

func run() {
	for code := range 5 {
		new(door).open(code)
	}
}
`

const driver = `package main

import (
	"fmt"
	"time"

	"sqsd/sim/calls"
)

func main() {
	r := &calls.Recorder{}
	once := func() {
		r.Now = func() (time.Duration, uint64, calls.Place) { return 0, 1, calls.Place{} }
		run()
	}
	r.Record(once)
	var wanted []*calls.Outcome
	for _, o := range r.Outcomes {
		if o.Name == "door.open" {
			wanted = append(wanted, o)
		}
	}
	r.Capture(wanted, 2, once)
	for _, o := range wanted {
		fmt.Printf("%d times from %s, line %d: %s -> %s", o.Count, o.Callers[0].Name, o.Line, o.Call.Args, o.Call.Results)
		for _, c := range o.Call.Callees {
			fmt.Printf("; %s -> %s", c.Args, c.Results)
		}
		fmt.Println()
	}
}
`

func TestInstrumentedCodeReportsTheLatestCallOfEachPath(t *testing.T) {
	text, err := File("door.go", program)
	if err != nil {
		t.Fatal(err)
	}
	dir, args := t.TempDir(), []string{"run"}
	for name, text := range map[string]string{"door.go": text, "main.go": driver} {
		if args = append(args, filepath.Join(dir, name)); os.WriteFile(args[len(args)-1], []byte(text), 0o644) != nil {
			t.Fatalf("cannot write %s", name)
		}
	}
	out, err := exec.Command("go", args...).CombinedOutput()
	for _, want := range []string{
		"2 times from run, line 9: code: 3 -> false, \"wrong code\"; code: 3 -> false\n",
		"3 times from run, line 12: code: 4 -> true, nil; code: 4 -> true; d.isOpen -> true\n",
	} {
		if !strings.Contains(string(out), want) {
			t.Errorf("got %v and\n%s\nwant %s", err, out, want)
		}
	}
}
