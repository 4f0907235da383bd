package console

import (
	"context"
	"crypto/rand"
	"crypto/sha256"
	"fmt"
	"maps"
	"net/http"
	"regexp"
	"slices"
	"strings"
	"sync"
	"time"

	"sqsd/cmd/sqsd/internal/server/auth/users"
)

// A form that changes something has a random token, from the template "once". A submission that repeats an earlier one, with the same token
// and the same input, gets the earlier result and has no effect. Every success ends in a redirect, so that a reload submits nothing.

const (
	onceField   = "once"
	reportParam = "report"
	keyReport   = "key-" // starts the ID of a report that has a new key

	// submissionTimeout limits a submission, which does not end with its connection.
	submissionTimeout = 2 * scanTimeout
	// A console remembers up to maxRecent submissions and as many reports, each for recentLifetime.
	maxRecent      = 4096
	recentLifetime = time.Hour
)

// recent is a bounded map whose entries expire. The zero value is empty, and safe for concurrent use.
type recent[T any] struct {
	mu      sync.Mutex
	entries map[string]recentEntry[T]
}

type recentEntry[T any] struct {
	value T
	added time.Time
}

// loadOrStore returns the value of a key. If there is none, it stores and returns the given one.
func (r *recent[T]) loadOrStore(key string, value T, now time.Time) (_ T, loaded bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.entries == nil {
		r.entries = map[string]recentEntry[T]{}
	}
	maps.DeleteFunc(r.entries, func(_ string, e recentEntry[T]) bool { return now.Sub(e.added) >= recentLifetime })
	if e, found := r.entries[key]; found {
		return e.value, true
	}

	if len(r.entries) == maxRecent {
		byAge := func(a, b string) int { return r.entries[a].added.Compare(r.entries[b].added) }
		delete(r.entries, slices.MinFunc(slices.Collect(maps.Keys(r.entries)), byAge))
	}
	r.entries[key] = recentEntry[T]{value, now}
	return value, false
}

// load returns the value of a key.
func (r *recent[T]) load(key string, now time.Time) (value T, found bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	e, found := r.entries[key]
	return e.value, found && now.Sub(e.added) < recentLifetime
}

// take removes a key and returns its value.
func (r *recent[T]) take(key string, now time.Time) (value T, found bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	e, found := r.entries[key]
	delete(r.entries, key)
	if !found || now.Sub(e.added) >= recentLifetime {
		return value, false
	}
	return e.value, true
}

// submit renders the response to a request, unless the request repeats a submission.
func (v *visit) submit(render func(*visit) page) page {
	if v.Method != http.MethodPost || v.caller.Rights < ReadWrite || v.isPreview() {
		return v.respond(render)
	}

	// On a double click, the browser abandons the first request. The result of an interrupted change would be unknown.
	ctx, cancel := context.WithTimeout(context.WithoutCancel(v.Context()), submissionTimeout)
	defer cancel()
	defer func(original *http.Request) { v.Request = original }(v.Request)
	v.Request = v.WithContext(ctx)
	if v.PostFormValue(onceField) == "" {
		return v.respond(render)
	}

	digest := sha256.New()
	fmt.Fprintf(digest, "%q %q", v.caller.Identity, v.URL)
	for _, name := range slices.Sorted(maps.Keys(v.PostForm)) {
		for _, value := range v.PostForm[name] {
			fmt.Fprintf(digest, "%q %x", name, sha256.Sum256([]byte(value)))
		}
	}
	key := string(digest.Sum(nil))
	var own page
	result, isRepeated := v.submissions.loadOrStore(key, sync.OnceValue(func() page {
		own = v.respond(render)
		switch { // a remembered result retains none of the input
		case own.next != "":
			return page{next: withParam(own.next, "done", "repeated")}
		case own.status >= http.StatusInternalServerError:
			return failed(http.StatusConflict, uncertainText)
		}
		v.submissions.take(key, time.Now()) // it has had no effect, and a later attempt may succeed
		return own
	}), time.Now())

	p := result()
	if !isRepeated {
		return own
	}
	if p.template == "problem" {
		p.unsaved = v.typedInput()
	}
	return p
}

const uncertainText = "This submission has already failed with a server error, and may have taken effect, so it was not repeated. " +
	"Check the result, and open the form again if you need to."

// isPreview reports whether a form only asks what its action would do. That takes a scan, which must end when the user leaves the page.
func (v *visit) isPreview() bool { return v.PostForm.Has("preview") || v.PostForm.Has("dry-run") }

// respond renders a page, or the request for the confirmation that its action lacks.
func (v *visit) respond(render func(*visit) page) page {
	p := render(v)
	switch {
	case v.missingConfirmation != nil:
		return v.askToConfirm()
	case v.isCanceled() && p.template == "problem": // there is no form to return to
		return page{next: withParam(v.address(), "done", "declined")}
	case v.isCanceled():
		p.status = http.StatusOK
		p.problem = ""
		p.notice = notices["declined"]
	case p.template == "problem":
		p.unsaved = v.typedInput()
	}
	return p
}

// withParam adds a parameter to a relative URL.
func withParam(address, name, value string) string {
	if strings.Contains(address, "?") {
		return address + "&" + name + "=" + value
	}
	return address + "?" + name + "=" + value
}

// untypedField matches the names of buttons, tokens, and the hidden fields that record what a page has shown.
var untypedField = regexp.MustCompile(`^(once|typed|what|do|handle|messages)$|^(was-|had-|previewed)|-breaks$`)

// typedInput returns the texts that the user has written or edited in a form, for a page that cannot show the form again.
func (v *visit) typedInput() (all []namedValue) {
	for _, name := range slices.Sorted(maps.Keys(v.PostForm)) {
		if untypedField.MatchString(name) {
			continue
		}
		for _, value := range v.PostForm[name] {
			if value != "" && value != v.PostFormValue("was-"+name) {
				all = append(all, namedValue{Name: name, Value: value})
			}
		}
	}
	return all
}

// report is the part of a result that does not belong in a URL. The page after the redirect shows it once, to the same caller.
type report struct {
	Key     *users.Key // a key that was just created, with its secret
	User    string     // the owner of Key
	Warning string
}

// redirectWith returns a redirect to a page that shows a report.
func (v *visit) redirectWith(address string, r report) page {
	if r.Key == nil && r.Warning == "" {
		return page{next: address}
	}

	id := rand.Text()
	if r.Key != nil {
		id = keyReport + id
	}
	v.reports.loadOrStore(id+" "+v.caller.Identity, r, time.Now())
	return page{next: withParam(address, reportParam, id)}
}

// takeReport returns the report that a request names, if any. An error page leaves the report for a reload.
func (v *visit) takeReport(p page) report {
	if p.template == "problem" {
		return report{}
	}

	id := v.URL.Query().Get(reportParam)
	r, found := v.reports.take(id+" "+v.caller.Identity, time.Now())
	if !found && strings.HasPrefix(id, keyReport) {
		r.Warning = "The secret of a new access key is shown only once. If you have missed it, revoke the key."
	}
	return r
}
