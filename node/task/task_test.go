package task_test

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"sqsd/node/task"
	"sqsd/node/task/goroutine"
)

var rt goroutine.Runtime

func TestMailboxOrderAndTimeout(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		box, late := task.NewMailbox[int](rt), errors.New("late")
		ctx, cancel := rt.WithTimeout(t.Context(), time.Second, late)
		defer cancel()
		rt.Go(func() { box.Put(1); box.Put(2) })
		for want := 1; want <= 2; want++ {
			if got, err := box.Take(ctx); got != want || err != nil {
				t.Fatalf("Take() = %d, %v; want %d", got, err, want)
			}
		}
		if _, err := box.Take(ctx); err != late {
			t.Errorf("Take() of an empty mailbox returned %v, want %v", err, late)
		}
	})
}

func TestEventWakesAllWaitingTasks(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var event task.Event
		group, errs := task.NewGroup(rt), make([]error, 3)
		for i := range errs {
			errs[i] = context.Canceled
			group.Go(func() { errs[i] = event.Wait(t.Context(), rt) })
		}
		synctest.Wait()
		event.Set()
		group.Wait()
		if err := errors.Join(append(errs, event.Wait(t.Context(), rt))...); err != nil {
			t.Error(err)
		}
	})
}

func TestSleepEndsWithItsContext(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx, cancel := rt.WithTimeout(t.Context(), time.Minute, nil)
		defer cancel()
		begin := time.Now()
		first, second := task.Sleep(ctx, rt, time.Second), task.Sleep(ctx, rt, time.Hour)
		if first != nil || second != context.DeadlineExceeded || time.Since(begin) != time.Minute {
			t.Errorf("Sleep returned %v and %v after %v", first, second, time.Since(begin))
		}
	})
}

func TestPauseAlignsToPeriod(t *testing.T) {
	const ms = time.Millisecond
	for _, c := range []struct{ from, to time.Duration }{{0, 1000 * ms}, {400 * ms, 1000 * ms}, {999 * ms, 2000 * ms}} {
		synctest.Test(t, func(t *testing.T) {
			midnight := time.Now()
			<-time.After(c.from)
			if !task.Pause(t.Context(), rt, time.Second) || time.Since(midnight) != c.to {
				t.Errorf("a pause from %v ends at %v, want %v", c.from, time.Since(midnight), c.to)
			}
		})
	}
}

func TestPauseEndsWithItsContext(t *testing.T) {
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	if task.Pause(ctx, rt, time.Hour) {
		t.Error("Pause reports that its context is still running")
	}
}
