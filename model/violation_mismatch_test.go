package model

import (
	"fmt"
	"strings"
	"testing"
)

func TestCompareFindsTheFirstMismatch(t *testing.T) {
	type message struct {
		Location
		body []byte
	}
	type queues = map[string][]message
	long := strings.Repeat("x", 1000)
	for want, m := range map[string]*Mismatch{
		`<nil>`:                        Compare("s", queues{"q": {{}}}, queues{"q": {{}}}),
		`s["q"][1].Index is 2, want 0`: Compare("s", queues{"q": {{}, {Location: Location{Index: 2, Sub: 1}}}}, queues{"q": {{}, {}}}),
		`body is "\x00\xff", want "a"`: Compare("", &message{body: []byte{0, 0xff}}, &message{body: []byte("a")}),
		`s[1] is absent, want 2`:       Compare("s", []int{1}, []int{1, 2}),
		`s["a"] is 1, want absent`:     Compare("s", map[string]int{"a": 1, "b": 2}, map[string]int{"b": 3}),
		"s is …" + long[:60] + `a", want …` + long[:60] + `b"`: Compare("s", long+"a", long+"b"),
	} {
		if got := fmt.Sprint(m); got != want {
			t.Errorf("got %s, want %s", got, want)
		}
	}
}

func TestNewViolationUnwrapsMismatch(t *testing.T) {
	m := Compare("n", 1, 2)
	if v := NewViolation(ByMonitor, Durable, "", "", "%v", fmt.Errorf("queue q: %w", m)); v.Mismatch != m {
		t.Errorf("got %v", v.Mismatch)
	}
}
