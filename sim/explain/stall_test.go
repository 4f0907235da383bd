package explain

import (
	"fmt"
	"regexp"
	"testing"
	"time"

	"sqsd/sim/internal/follow"
)

func TestStallBeginsAtTheLastNewStep(t *testing.T) {
	r := &Recording{}
	for second := range 60 {
		text := fmt.Sprintf("retries for the %d. time", second)
		if second == 20 {
			text = "adds a learner"
		}
		r.log.Steps = append(r.log.Steps, follow.Step{At: time.Duration(second) * time.Second, Machine: 1, Operation: NoOperation, Text: text})
	}
	want := regexp.MustCompile(`^\[\{Last progress n1 [^}]*adds a learner\} \{Repeated since n1 [^}]*39 times`)
	if began, facts := r.stall(time.Minute); began != 20*time.Second || !want.MatchString(fmt.Sprint(facts)) {
		t.Errorf("the stall began at %v with %v", began, facts)
	}
	if began, facts := r.stall(25 * time.Second); began != 25*time.Second || facts != nil {
		t.Errorf("five seconds after a new step, a stall began at %v with %v", began, facts)
	}
}
