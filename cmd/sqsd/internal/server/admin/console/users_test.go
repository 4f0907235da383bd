package console

import (
	"context"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"sync"
	"testing"

	"sqsd/cmd/sqsd/internal/server/admin"
	"sqsd/cmd/sqsd/internal/server/auth/audit"
	"sqsd/cmd/sqsd/internal/server/auth/users"
	"sqsd/node/access/iam"
	"sqsd/node/queue"
	"sqsd/node/topology"
	"sqsd/wire"
)

func TestSavingAUserKeepsAllPoliciesWithTheSameName(t *testing.T) {
	had := []users.Policy{{Name: "p.json", Text: "allow"}, {Name: "p.json", Text: "deny"}}
	got := chosen(had, []string{"p.json", "p.json", "producer"}, nil)
	if want := append(had, users.Policy{Name: "producer"}); !slices.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
}

// usersShard stores the user database.
type usersShard struct {
	mu    sync.Mutex
	users queue.Users
	rival queue.Users // commits just ahead of the next change
}

func (*usersShard) Shards() int { return 1 }

func (*usersShard) FindShards(context.Context) {}

func (s *usersShard) Do(_ context.Context, req wire.Request) (wire.Response, *wire.Error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if put, ok := req.(*queue.PutUsersCommand); ok && put.Version > s.users.Version {
		s.users = put.Users
		if s.rival.Version == put.Version {
			s.users = s.rival
		}
	}
	return new(s.users), nil
}

func (s *usersShard) DoWithRetry(ctx context.Context, _ topology.ShardID, req wire.Request) (wire.Response, *wire.Error) {
	return s.Do(ctx, req)
}

func TestSavingAUserDoesNotUndoAConcurrentRevocation(t *testing.T) {
	logger := slog.New(slog.DiscardHandler)
	registry := users.New(iam.Account{ID: wire.DefaultAccount}, logger)
	shard := &usersShard{}
	shard.users = queue.Users{Version: 1, Document: `{"users":[{"name":"shop","policies":[{"name":"admin"}]}]}`}
	shard.rival = queue.Users{Version: 2, Document: `{"users":[{"name":"shop"}]}`}
	registry.Database().Open(t.Context(), shard)

	form := "do=SetPolicies&user=shop&had-policy=admin&policy=admin&policy=producer"
	v := &visit{Console: &Console{cfg: Config{Node: admin.Node{Users: registry, Audit: audit.New(logger)}}}}
	v.Request = httptest.NewRequest(http.MethodPost, "/console/users", strings.NewReader(form))
	v.Header.Set("Content-Type", "application/x-www-form-urlencoded")
	_, err := v.changeUsers()

	if got := registry.Database().Latest(); got != shard.rival || err == nil {
		t.Errorf("got %s, %v, want the revocation and an error", got.Document, err)
	}
}
