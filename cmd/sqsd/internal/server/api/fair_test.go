package api

import (
	"context"
	"log/slog"
	"strings"
	"testing"
	"testing/synctest"

	"sqsd/cmd/sqsd/internal/server/api/limit"
	"sqsd/wire"
)

// poll is a backend whose calls wait until their contexts end.
type poll struct{}

func (poll) Do(ctx context.Context, _ wire.Request) (wire.Response, *wire.Error) {
	<-ctx.Done()
	return &wire.ReceiveMessageResponse{}, nil
}

func TestOneClientCannotTakeAllSlots(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		log := new(strings.Builder)
		counter := limit.NewLoggedCounter(slog.New(slog.NewTextHandler(log, nil)), "refused")
		e := &Endpoint{requests: limit.NewShares(12), overShare: counter}
		e.front.Store(&front{})
		do := func(ctx context.Context, req wire.Request) (wire.Response, *wire.Error) {
			c := &connection{e: e, header: newFlow(0, 0).NewClient(nil)}
			defer c.release()
			return fair{poll{}}.Do(context.WithValue(ctx, connectionKey{}, c), req)
		}
		refused := map[string]int{}
		ctx, stop := context.WithCancel(t.Context())
		for _, client := range []string{"greedy", "greedy as well", "modest"} {
			for range 10 {
				go func() {
					req := &wire.ReceiveMessageRequest{}
					req.By().Identity = client
					if _, err := do(ctx, req); err != nil {
						refused[client]++
						if err.Code != wire.ServiceUnavailable || !strings.Contains(err.Text, client) {
							t.Errorf("refused with %v", err)
						}
					}
				}()
				synctest.Wait()
			}
		}
		if refused["greedy"] != 4 || refused["greedy as well"] != 7 || refused["modest"] != 8 {
			t.Errorf("refused %v: each can have as much as is left", refused)
		}
		if n := strings.Count(log.String(), "msg=refused client=greedy"); n != 1 || counter.Count() != 19 {
			t.Errorf("counted %d, logged %d times: %s", counter.Count(), n, log)
		}
		stop()
		synctest.Wait()
		if _, err := do(ctx, &wire.ReceiveMessageRequest{}); err != nil {
			t.Errorf("when all others have gone: %v", err)
		}
	})
}
