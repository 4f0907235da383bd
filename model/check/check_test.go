package check

import (
	"bytes"
	"strings"
	"testing"

	"sqsd/model"
	. "sqsd/model/internal/modeltest"
)

func TestRunReportsViolationsAndOffendingPartition(t *testing.T) {
	p := Case{Calls: Received(Completed(3, 3.1, DeleteMessage("q", "m1#1").OK()), Completed(40, 40.1, Receive("q").Got("m1#2")))}
	r := Run(p.History())
	if r.Partitions != 2 || r.Unknown != 0 || len(r.Offending) != 1 {
		t.Fatalf("got %+v, want two partitions, one of them offending", r)
	}
	for _, v := range r.Violations {
		if v.Guarantee != model.FinalDelete || v.Queue != "q" || v.Message != "m1" {
			t.Errorf("got %v, want the final delete of m1 in q", v)
		}
	}
	var page bytes.Buffer
	if err := r.Offending[0].WriteHTML(&page); err != nil {
		t.Fatal(err)
	}
	for _, text := range []string{"delete m1#1: ok", "receive 2 with handle m1#2", "deleted after delivery 1"} {
		if !strings.Contains(page.String(), text) {
			t.Errorf("the page does not say %q", text)
		}
	}
}
