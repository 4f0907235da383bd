package invariants_test

import (
	"fmt"
	"testing"

	"sqsd/model"
	. "sqsd/model/internal/modeltest"
	"sqsd/model/invariants"
	"sqsd/wire"
)

func TestTenantsShareConsumers(t *testing.T) {
	one := func(handle string) Exchange { return ReceiveMax("q", 1).Got(handle) }
	done := func(handle string) Exchange { return DeleteMessage("q", handle).OK() }
	share := func(value string) Exchange { return Tagged(wire.FairShareTag, value).OK() }
	equal := share("deliveries")
	for _, c := range []struct {
		name     string
		then     []Exchange // tenant S holds three messages, and tenant Q none
		violates model.Guarantee
	}{
		{"quiet tenant goes first", []Exchange{one("q1#1"), one("q2#1")}, ""},
		{"slow tenant goes first", []Exchange{one("s4#1")}, model.Linearizable},
		{"delete ends the wait", []Exchange{done("s1#1"), one("s4#1")}, ""},
		{"wait outlasts the delete", []Exchange{done("s1#1"), one("q1#1"), one("q2#1")}, model.Linearizable},
		{"shared deliveries alternate", []Exchange{equal, one("q1#1"), one("s4#1"), one("q2#1")}, ""},
		{"shared deliveries excuse a missing wait", []Exchange{equal, one("s4#1")}, ""},
		{"wait outlasts the setting", []Exchange{equal, one("q1#1"), one("q2#1")}, model.Linearizable},
		{"consumers are shared again", []Exchange{equal, share("consumers"), one("q1#1"), one("q2#1")}, ""},
	} {
		t.Run(c.name, func(t *testing.T) {
			all := []Exchange{Created("q")}
			for i := 1; i <= 4; i++ {
				all = append(all, SendFor("S", "q", fmt.Sprint(i)).Sent(fmt.Sprint("s", i)))
			}
			all = append(all, one("s1#1"), one("s2#1"), one("s3#1"), SendFor("Q", "q", "a").Sent("q1"), SendFor("Q", "q", "b").Sent("q2"))
			var story Case
			for i, e := range append(all, c.then...) {
				story.Calls = append(story.Calls, briefly(float64(i), e))
			}
			WantViolation(t, invariants.Check(story.History()), c.violates)
		})
	}
}
