package copies

import (
	"context"
	"errors"
	"strconv"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"sqsd/wire"
)

// slowStore holds one policy, whose writes take a while to arrive.
type slowStore struct {
	mu     sync.Mutex
	policy string
}

func (s *slowStore) Policy(context.Context, string) (string, bool, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.policy, true, nil
}

func (s *slowStore) SetPolicy(_ context.Context, _, policy string) error {
	time.Sleep(10 * time.Millisecond)
	s.mu.Lock()
	defer s.mu.Unlock()
	s.policy = policy
	return nil
}

func TestConcurrentEditorsKeepEachGrant(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const editors = 12
		var store slowStore
		var all sync.WaitGroup
		for i := range editors {
			all.Go(func() { Editor{Store: &store}.Allow(t.Context(), arnOf(strconv.Itoa(i)), "mail") })
		}
		if all.Wait(); len(wire.GrantedTopics(store.policy)) != editors {
			t.Errorf("got %s, want %d topics", store.policy, editors)
		}
	})
}

type overwrittenStore struct{ slowStore }

func (*overwrittenStore) SetPolicy(context.Context, string, string) error { return nil }

func TestEditorReportsContentionIfGrantIsAlwaysOverwritten(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		got := Editor{Store: &overwrittenStore{}}.Allow(t.Context(), arnOf("a"), "mail")
		if len(got) != 1 || !errors.Is(got[0].Err, errContended) {
			t.Errorf("got %v", got)
		}
	})
}

func TestEditorReportsAnEditedGrantThatStillAllowsTheTopic(t *testing.T) {
	policy, _ := wire.GrantTopics("", mailARN, []string{arnOf("a")})
	editor := Editor{Store: &slowStore{policy: strings.Replace(policy, "ArnEquals", "ArnLike", 1)}}
	if got := editor.Disallow(t.Context(), arnOf("a"), "mail"); len(got) != 1 || got[0].Err == nil {
		t.Errorf("for the topic that the statement allows, got %v", got)
	}
	if got := editor.Disallow(t.Context(), arnOf("b"), "mail"); len(got) != 0 {
		t.Errorf("for another topic, got %v", got)
	}
}
