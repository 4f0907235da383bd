package httpapi

import (
	"net/http"
	"strings"
	"testing"

	"sqsd/wire"
)

// tagStatuses sets one tag with each action, on a queue whose ListQueueTags has the given outcome.
func tagStatuses(t *testing.T, tag string, stored wire.Pairs, failure *wire.Error, want int) {
	t.Helper()
	h := newTestHandler(t, backendFunc(func(req wire.Request) (wire.Response, *wire.Error) {
		if _, lists := req.(*wire.ListQueueTagsRequest); lists {
			return &wire.ListQueueTagsResponse{Tags: stored}, failure
		}
		return emptyResponse(req), nil
	}), Config{})

	for action, body := range map[string]string{
		"CreateQueue": create(`"tags":{` + tag + `}`),
		"TagQueue":    `{"QueueUrl":"http://localhost/000000000000/q","Tags":{` + tag + `}}`,
	} {
		w := post(h, action, body)
		if w.Code != want || (want == http.StatusBadRequest && !strings.Contains(w.Body.String(), "sqsd:max-")) {
			t.Errorf("%s with %s: got %d %s, want %d", action, tag, w.Code, w.Body, want)
		}
	}
}

var faultyTags = wire.Pairs{
	{Name: "sqsd:max-inflight", Value: "1"}, {Name: "SQSD:max-bytes", Value: "1MB"},
	{Name: wire.SizeLimitTag, Value: "1 kbyt"}, {Name: wire.MaxDelayTag, Value: "1.500h"},
}

func TestUnknownTagsAndInvalidSettingsAreRejected(t *testing.T) {
	for _, tag := range faultyTags {
		member := `"` + tag.Name + `":"` + tag.Value + `"`
		tagStatuses(t, member, nil, wire.NoSuchQueue(), http.StatusBadRequest)
		tagStatuses(t, member, wire.Pairs{{Name: tag.Name, Value: "2"}}, nil, http.StatusBadRequest)
	}
}

func TestStoredTagCanBeSetAgain(t *testing.T) {
	for _, tag := range faultyTags {
		tagStatuses(t, `"`+tag.Name+`":"`+tag.Value+`"`, faultyTags, nil, http.StatusOK)
	}
}

func TestTagIsNotRejectedWhileTheStoredOnesAreUnavailable(t *testing.T) {
	tagStatuses(t, `"sqsd:max-inflight":"1"`, nil, wire.Errorf(wire.ServiceUnavailable, "No leader."), http.StatusServiceUnavailable)
}
