package worker

import (
	"fmt"
	"net/http"
	"testing"

	"pgregory.net/rapid"
)

func TestStatusListsAreParsed(t *testing.T) {
	for list, want := range map[string]string{
		"204": "204", "200-299,404": "200-299,404", " 200 - 204 , 3XX": "200-204,300-399", "2xx": "200-299",
		"": "", "200,": "", "299-200": "", "199": "", "200-500": "", "5xx": "", "200 204": "", "2000": "", "200-": "", "ok": "",
	} {
		var s Statuses
		if err := s.Set(list); (err != nil) != (want == "") || (err == nil && s.String() != want) {
			t.Errorf("%q: got %v and %v, want %q", list, s, err, want)
		}
	}
}

func TestStatusSetMatchesExactlyItsRanges(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		var s Statuses
		status, want := rapid.IntRange(100, 599).Draw(t, "status"), false
		for _, low := range rapid.SliceOfN(rapid.IntRange(200, 499), 1, 4).Draw(t, "lows") {
			high := rapid.IntRange(low, 499).Draw(t, "high")
			if err := s.Set(fmt.Sprintf("%d-%d", low, high)); err != nil {
				t.Fatal(err)
			}
			want = want || (low <= status && status <= high)
		}
		if s.Has(status) != want {
			t.Errorf("%v contains %d: got %t", s, status, !want)
		}
	})
}

func TestSuccessStatusOverridesItsUsualMeaning(t *testing.T) {
	for _, status := range []int{http.StatusNoContent, http.StatusFound, http.StatusNotFound, http.StatusTooManyRequests} {
		withQueue(t, "jobs", func(f *fixture) {
			f.Protocol, f.BatchSize = Beanstalk{Success: Statuses{{status, status}}, Logger: f.Logger}, 1
			f.send("a1", "b1")
			f.start(respond(status, "", "Location", "/elsewhere"))
			f.wantCalls(2)
			f.wantStored("")
		})
	}
}

func TestWebhookSucceedsByDefaultIfItHasDoneTheWork(t *testing.T) {
	for status, stored := range map[int]string{200: "", 201: "", 204: "", 202: "a1:1"} {
		withQueue(t, "jobs", func(f *fixture) {
			f.useURL()
			f.send("a1")
			f.start(respond(status, ""))
			f.wantCalls(1)
			f.wantStored(stored)
		})
	}
}
