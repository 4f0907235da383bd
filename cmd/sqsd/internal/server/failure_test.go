package server

import (
	"errors"
	"fmt"
	"strings"
	"testing"
	"testing/synctest"

	"sqsd/node/queue"
)

func TestStoreFailureAbortsBlockedCall(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		v, failure := &Server{failed: make(chan error, 1)}, errors.New("corrupt block")
		err := v.useStores(func() error {
			v.fail(failure)
			<-t.Context().Done()
			return nil
		})
		if err != failure {
			t.Errorf("got %v, want the store's failure", err)
		}
	})
}

func TestStoreFailureStaysPendingIfCallCompletes(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		v := &Server{failed: make(chan error, 1)}
		err := v.useStores(func() error {
			v.fail(errors.New("corrupt block"))
			synctest.Wait()
			return nil
		})
		if err != nil || len(v.failed) != 1 {
			t.Errorf("got %v and %d pending failures, want no error and one", err, len(v.failed))
		}
	})
}

func TestInvariantViolationNamesTheExport(t *testing.T) {
	v := &Server{cfg: Config{DataDir: "my data"}}
	err := v.handleFailure(t.Context(), fmt.Errorf("shard 3: %w", queue.ErrInvariant))
	if !strings.Contains(err.Error(), "sqsd export 'my data' FILE") {
		t.Errorf("got %v, want the command that saves the messages", err)
	}
}
