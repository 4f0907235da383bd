package httpapi

import (
	"crypto/sha256"
	"encoding/hex"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	v4 "github.com/aws/aws-sdk-go-v2/aws/signer/v4"
	"github.com/go-json-experiment/json"

	"sqsd/wire"
)

var readTags = BundledCall{jsonTargetPrefix + "ListQueueTags", `{"QueueUrl":"q"}`}

func postBundle(t *testing.T, h http.Handler, isSigned bool, calls ...BundledCall) (status int, _ []BundledResult) {
	body, _ := json.Marshal(&BundleRequest{Calls: calls})
	r := jsonCall("", string(body))
	r.Header.Set(jsonTargetHeader, ExtensionPrefix+BundleAction)
	if sum := sha256.Sum256(body); isSigned {
		if err := v4.NewSigner().SignHTTP(t.Context(), example, r, hex.EncodeToString(sum[:]), "sqs", "eu-west-1", time.Now()); err != nil {
			t.Fatal(err)
		}
	}

	w := httptest.NewRecorder()
	h.ServeHTTP(w, r)
	var resp BundleResponse
	if err := json.Unmarshal(w.Body.Bytes(), &resp); err != nil {
		t.Fatal(err)
	}
	return w.Code, resp.Results
}

func TestBundledCallGetsTheResponseOfALoneOne(t *testing.T) {
	h := newTestHandler(t, &fakeBackend{}, Config{})
	calls := []BundledCall{
		{jsonTargetPrefix + "GetQueueUrl", `{"QueueName":"q"}`},
		{jsonTargetPrefix + "GetQueueUrl", `{"QueueName":"missing"}`},
		{jsonTargetPrefix + "CreateQueue", `{"QueueName":"not valid"}`},
		{jsonTargetPrefix + "CreateQueue", `{`},
		{jsonTargetPrefix + "Unknown", `{}`},
		{"", "Action=GetQueueUrl&QueueName=q"},
		{"", "Action=GetTopicAttributes&Version=2010-03-31&TopicArn=invalid"},
	}

	_, results := postBundle(t, h, false, calls...)
	for i, c := range calls {
		alone := postForm(h, "/", c.Body)
		if c.Target != "" {
			alone = post(h, strings.TrimPrefix(c.Target, jsonTargetPrefix), c.Body)
		}
		if want := (BundledResult{alone.Code, alone.Header().Get(QueryErrorHeader), alone.Body.String()}); results[i] != want {
			t.Errorf("%v:\ngot  %v\nwant %v", c, results[i], want)
		}
	}
}

func TestBundledCallsHaveTheSignerAsTheirCaller(t *testing.T) {
	var mu sync.Mutex
	var audited []string
	backend := &fakeBackend{}
	h := newTestHandler(t, backend, Config{Verifier: newTestVerifier(t), Policies: true, Observe: func(_ *http.Request, o *Observed) {
		mu.Lock()
		defer mu.Unlock()
		if o.Audited {
			audited = append(audited, o.Caller+" "+o.Action+" "+o.Queue)
		}
	}})

	postBundle(t, h, true, readTags, BundledCall{jsonTargetPrefix + "CreateQueue", `{"QueueName":"new"}`})
	if !slices.Equal(audited, []string{example.AccessKeyID + " CreateQueue new"}) || len(backend.got) != 2 {
		t.Fatalf("audited %q, executed %v", audited, backend.got)
	}
	first, second := backend.got[0].By(), backend.got[1].By()
	if first.Identity != example.AccessKeyID || second.Identity != first.Identity || first.Access == nil || first.Access == second.Access {
		t.Errorf("the callers are %+v and %+v, want the signer with an Access each", first, second)
	}
}

func TestUnsignedBundleIsRejectedWithAuthentication(t *testing.T) {
	backend := &fakeBackend{}
	h := newTestHandler(t, backend, Config{Verifier: newTestVerifier(t), Policies: true})
	if status, _ := postBundle(t, h, false, readTags); status != http.StatusForbidden || len(backend.got) > 0 {
		t.Errorf("status %d, executed %v", status, backend.got)
	}
}

func TestBundleExecutesNoOtherAction(t *testing.T) {
	backend := &fakeBackend{}
	_, results := postBundle(t, newTestHandler(t, backend, Config{}), false,
		BundledCall{jsonTargetPrefix + "ReceiveMessage", `{"QueueUrl":"q"}`}, BundledCall{ExtensionPrefix + "Peek", `{"QueueUrl":"q"}`},
		BundledCall{ExtensionPrefix + BundleAction, `{}`}, BundledCall{"", "Action=PurgeQueue&QueueUrl=q"})
	if len(results) != 4 || slices.ContainsFunc(results, func(r BundledResult) bool { return r.Status/100 != 4 }) || len(backend.got) > 0 {
		t.Errorf("results %v, executed %v", results, backend.got)
	}
}

func TestBundleHasBoundedCallsAndResults(t *testing.T) {
	large := &wire.ListQueueTagsResponse{Tags: wire.Pairs{{Name: "tag", Value: text(maxBundleBytes/10 - 100)}}}
	h := newTestHandler(t, &fakeBackend{response: large}, Config{})
	if status, _ := postBundle(t, h, false, slices.Repeat([]BundledCall{readTags}, MaxBundledCalls+1)...); status != http.StatusBadRequest {
		t.Errorf("status %d for too many calls", status)
	}

	_, results := postBundle(t, h, false, slices.Repeat([]BundledCall{readTags}, MaxBundledCalls)...)
	if served := slices.DeleteFunc(results, func(r BundledResult) bool { return r == BundledResult{} }); len(served) != 10 {
		t.Errorf("%d large results were returned, want 10", len(served))
	}
}

func TestPanicOfABundledCallReachesTheRequest(t *testing.T) {
	h := newTestHandler(t, backendFunc(func(wire.Request) (wire.Response, *wire.Error) { panic("bug") }), Config{})
	defer func() {
		if p := recover(); p != "bug" || len(h.helpers) > 0 {
			t.Errorf("recovered %v, and %d helpers are taken", p, len(h.helpers))
		}
	}()
	postBundle(t, h, false, readTags, readTags, readTags)
}

func TestBundleBeginsNoCallAfterItsTime(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var executed atomic.Int64
		const callTimeout = 5 * time.Second
		h := newTestHandler(t, backendFunc(func(wire.Request) (wire.Response, *wire.Error) {
			executed.Add(1)
			time.Sleep(callTimeout)
			return nil, wire.Errorf(wire.ServiceUnavailable, "no quorum")
		}), Config{})

		start := time.Now()
		_, results := postBundle(t, h, false, slices.Repeat([]BundledCall{readTags}, MaxBundledCalls)...)
		served := slices.DeleteFunc(results, func(r BundledResult) bool { return r == BundledResult{} })
		if took := time.Since(start); took != callTimeout || len(served) != int(executed.Load()) {
			t.Errorf("%d calls took %v, and %d have a result", executed.Load(), took, len(served))
		}
	})
}
