package backupfile

import (
	"context"
	"errors"
	"testing"

	"sqsd/node/backup/repository"
)

func TestSecondWriterWaits(t *testing.T) {
	d := Directory(t.TempDir())
	ctx, giveUp := context.WithCancel(t.Context())
	err := d.Update(ctx, nil, func() error { return d.Update(ctx, giveUp, func() error { return nil }) })
	if !errors.Is(err, context.Canceled) {
		t.Errorf("got %v, want a wait", err)
	}
}

func TestReaderHoldsOffPruning(t *testing.T) {
	d := Directory(t.TempDir())
	prune := func() error {
		return d.Update(t.Context(), nil, func() error {
			_, err := d.Prune(repository.Retention{})
			return err
		})
	}
	if before, during, after := prune(), d.View(t.Context(), prune), prune(); before != nil || during != ErrBeingRead || after != nil {
		t.Errorf("before a read: %v; during it: %v; after it: %v", before, during, after)
	}
}
