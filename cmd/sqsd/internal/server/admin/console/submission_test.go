package console

import (
	"context"
	"io/fs"
	"net/http"
	"net/http/httptest"
	"net/url"
	"regexp"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"sqsd/cmd/sqsd/internal/server/auth/users"
)

func TestEveryFormThatChangesSomethingHasAToken(t *testing.T) {
	postForm := regexp.MustCompile(`<form [^>]*method="post"[^>]*>(\{\{template "once"\}\})?`)
	names, _ := fs.Glob(files, "*/*.html")
	for _, name := range names {
		text, _ := files.ReadFile(name)
		for _, form := range postForm.FindAllStringSubmatch(string(text), -1) {
			if form[1] == "" && !strings.Contains(form[0], `action="log`) {
				t.Errorf(`%s: %s must be followed by {{template "once"}}`, name, form[0])
			}
		}
	}
}

// post submits a form to a handler.
func post(c *Console, form string, render func(*visit) page) page {
	v := &visit{Console: c, caller: caller{Rights: ReadWrite}}
	v.Request = httptest.NewRequest(http.MethodPost, "/console/send", strings.NewReader(form))
	v.Header.Set("Content-Type", "application/x-www-form-urlencoded")
	v.ParseForm()
	return v.submit(render)
}

func TestOnlyAPreviewEndsWithItsConnection(t *testing.T) {
	closed, cancel := context.WithCancel(t.Context())
	cancel()
	for button, want := range map[string]error{"preview": context.Canceled, "dry-run": context.Canceled, "what": nil} {
		v := &visit{Console: &Console{}, caller: caller{Rights: ReadWrite}}
		v.Request = httptest.NewRequestWithContext(closed, http.MethodPost, "/console/redrive", nil)
		v.PostForm = url.Values{onceField: {"1"}, button: {""}}

		var got error
		v.submit(func(v *visit) page { got = v.Context().Err(); return page{} })
		if got != want {
			t.Errorf("%s: got %v, want %v", button, got, want)
		}
	}
}

func TestOnlyTheSameSuccessfulSubmissionIsNotRepeated(t *testing.T) {
	for _, c := range []struct {
		second, next string
		want         int
	}{
		{"once=1&body=a", "queue", 1}, {"once=2&body=a", "queue", 2}, {"once=1&body=b", "queue", 2}, {"once=1&body=a", "", 2},
	} {
		console := &Console{}
		var effects int
		for _, form := range []string{"once=1&body=a", c.second} {
			post(console, form, func(*visit) page { effects++; return page{next: c.next} })
		}
		if effects != c.want {
			t.Errorf("%+v: %d effects", c, effects)
		}
	}
}

func TestSubmissionWithAnUnknownOutcomeIsNotRepeated(t *testing.T) {
	console := &Console{}
	var statuses []int
	for range 2 {
		statuses = append(statuses, post(console, "once=1", func(*visit) page { return page{status: http.StatusServiceUnavailable} }).status)
	}
	if statuses[0] != http.StatusServiceUnavailable || statuses[1] != http.StatusConflict {
		t.Errorf("got the statuses %d, want 503 and 409", statuses)
	}
}

func TestSubmissionSharesTheResultOfOneInProgress(t *testing.T) {
	console := &Console{}
	var second page
	var running sync.WaitGroup
	post(console, "once=1", func(*visit) page {
		running.Go(func() { second = post(console, "once=1", func(*visit) page { return page{next: "other"} }) })
		return page{next: "queue"}
	})
	running.Wait()
	if second.next != "queue?done=repeated" {
		t.Errorf("the second submission leads to %q", second.next)
	}
}

func TestRecentEntriesAreBoundedInNumberAndAge(t *testing.T) {
	var r recent[int]
	start := time.Unix(0, 0)
	for i := range maxRecent + 1 {
		r.loadOrStore(strconv.Itoa(i), i, start.Add(time.Duration(i)))
	}
	_, hasOldest := r.take("0", start)
	_, hasSecond := r.take("1", start)
	_, hasExpired := r.take("2", start.Add(2*recentLifetime))
	if hasOldest || !hasSecond || hasExpired {
		t.Errorf("found the oldest: %t, the second: %t, an expired one: %t", hasOldest, hasSecond, hasExpired)
	}
}

func TestUneditedTextKeepsItsLineBreaks(t *testing.T) {
	for _, text := range []string{"a", "\na\n", "a\r\nb\r\n", "a\rb\nc\r\nd\n\re"} {
		submitted := regexp.MustCompile(`\r\n|\r|\n`).ReplaceAllString(text, "\r\n")
		if got := restoreLineBreaks(submitted, lineBreaksOf(text)); got != text {
			t.Errorf("got %q, want %q", got, text)
		}
	}
}

// afterRedirect returns the visit of the page that shows a report.
func afterRedirect(r report) *visit {
	v := &visit{Console: &Console{}}
	v.Request = httptest.NewRequest(http.MethodGet, "/console/"+v.redirectWith("users", r).next, nil)
	return v
}

func TestNewKeyOutlivesAnErrorPage(t *testing.T) {
	made := report{Key: &users.Key{}}
	v := afterRedirect(made)
	v.takeReport(failed(http.StatusServiceUnavailable, "There is no leader."))
	if got := v.takeReport(page{template: "users"}); got != made {
		t.Errorf("the reload shows %+v", got)
	}
}

func TestReloadAdvisesRevocationOnlyAfterANewKey(t *testing.T) {
	for r, want := range map[report]bool{{Key: &users.Key{}}: true, {Warning: "A shard is behind."}: false} {
		v := afterRedirect(r)
		v.takeReport(page{template: "users"})
		if got := v.takeReport(page{template: "users"}); strings.Contains(got.Warning, "revoke") != want {
			t.Errorf("after %+v, the reload shows %+v", r, got)
		}
	}
}

func TestErrorPageShowsOnlyTypedInput(t *testing.T) {
	const form = "once=1&previewed=x&messages=1:a&id=a&rate=5&was-rate=5"
	p := post(&Console{}, form, func(*visit) page { return failed(http.StatusNotFound, "The queue does not exist.") })
	if want := (namedValue{Name: "id", Value: "a"}); len(p.unsaved) != 1 || p.unsaved[0] != want {
		t.Errorf("got %+v, want only %+v", p.unsaved, want)
	}
}
