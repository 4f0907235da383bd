package worker

import (
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"
)

var epoch = time.Unix(1e9, 0)

func resultOf(o outcome) result {
	if o == succeeded {
		return result{errs: []error{nil}}
	}
	return result{outcome: o, errs: []error{errors.New("failed")}}
}

// play makes one call a second. "500:ab" fails a and then b. The result has a character for each call: "." for a success, "C" if the
// receive counts, and "-" if it does not.
func play(b *breaker, script string) string {
	outcomes := map[string]outcome{"200": succeeded, "422": rejected, "refused": unsent, "429": throttled, "503": unavailable, "500": faulted}
	now, got := epoch, ""
	for word := range strings.FieldsSeq(script) {
		name, ids, _ := strings.Cut(word, ":")
		if name == "idle" {
			b.idle()
			continue
		}
		for _, id := range ids {
			now = now.Add(time.Second)
			switch counts := b.record(now, b.failures, []string{string(id)}, resultOf(outcomes[name])); {
			case name == "200":
				got += "."
			case counts:
				got += "C"
			default:
				got += "-"
			}
		}
		got += " "
	}
	return strings.TrimSpace(got)
}

func TestBreakerRules(t *testing.T) {
	const open, closed = true, false
	for _, test := range []struct {
		name, script, want string
		isOpen             bool
	}{
		{"rejections never open it", "422:abcdefg", "CCCCCCC", closed},
		{"a rejection counts while it is open", "429:a 422:b", "- C", open},
		{"a rejection keeps the strikes", "500:abcd 422:x 500:e", "CCCC C -", open},
		{"no connection never counts", "refused:aaaaaaaaaaaa", "------------", closed},
		{"a message that crashes the target counts", "500:a refused:a 500:a", "C - C", closed},
		{"throttling opens it at once", "429:a", "-", open},
		{"throttling never counts", "429:a 200:x 429:aaaaaaaaaaaa", "- . ------------", open},
		{"five gateway errors open it", "200:x 503:aaaaa", ". -----", open},
		{"a gateway error counts for a suspect", "503:a 200:x 503:aaaaaa", "- . CCCCCC", closed},
		{"one failing message does not open it", "500:aaaaaaa", "CCCCCCC", closed},
		{"five failing messages open it", "500:abcdaefa", "CCCCC---", open},
		{"a success resets the strikes", "500:abcd 200:x 500:efgh", "CCCC . CCCC", closed},
		{"suspects do not open it", "500:abcde 200:x 500:abcdeabc", "CCCC- . CCCCCCCC", closed},
		{"a failed probe makes no suspect", "429:x 503:abcdef 200:y 503:abcdef", "- ------ . ------", open},
		{"successes do not restart maxHold", "503:ab 200:bxxxxxxx 503:a", "-- ........ C", closed},
		{"an open breaker protects suspects", "500:a 200:x 503:bcdef 500:a", "C . ----- -", open},
		{"a successful retry clears the suspects", "503:ab 200:xa 503:b", "-- .. -", closed},
		{"failures count after maxHold", "503:aaaaaaaaaaaa", "----------CC", open},
		{"an empty queue restarts maxHold", "503:aaaaaaaaaa idle 500:aa", "---------- --", open},
	} {
		b := newBreaker(10 * time.Second)
		if got := play(b, test.script); got != test.want || b.isOpen() != test.isOpen {
			t.Errorf("%s: got %q and open=%t, want %q and %t", test.name, got, b.isOpen(), test.want, test.isOpen)
		}
	}
}

// During a deployment, the old instance finishes its calls while new ones already fail.
func TestSuccessOfEarlierCallMakesNoSuspect(t *testing.T) {
	b := newBreaker(time.Hour)
	started := b.failures
	play(b, "503:a")
	if b.record(epoch, started, []string{"x"}, resultOf(succeeded)); play(b, "503:a") != "-" {
		t.Error("the receive counts")
	}
}

func TestPauseDoublesOncePerProbe(t *testing.T) {
	b, now := newBreaker(time.Hour), epoch
	var pauses []time.Duration
	for range 6 {
		b.record(now, 0, []string{"a"}, resultOf(throttled))
		b.record(now, 0, []string{"b"}, resultOf(throttled))
		pauses, now = append(pauses, b.notBefore.Sub(now)), b.notBefore
	}
	if fmt.Sprint(pauses) != "[100ms 200ms 400ms 800ms 1s 1s]" {
		t.Error(pauses)
	}
}

func TestConcurrentCallsDoNotShortenRetryAfter(t *testing.T) {
	b := newBreaker(time.Hour)
	b.record(epoch, 0, []string{"a"}, result{outcome: throttled, retryAfter: time.Minute})
	if play(b, "200:b 429:c"); b.notBefore.Sub(epoch) != time.Minute {
		t.Error(b.notBefore.Sub(epoch))
	}
}

func TestMemoryOfFailuresIsBounded(t *testing.T) {
	b := newBreaker(time.Hour)
	for i := range maxRemembered + 1 {
		b.record(epoch, 0, []string{fmt.Sprint(i)}, resultOf(faulted))
	}
	if len(b.failed) > maxRemembered || len(b.strikes) > maxStrikes {
		t.Errorf("%d failures and %d strikes", len(b.failed), len(b.strikes))
	}
}
