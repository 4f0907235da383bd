package admin

import (
	"testing"
	"testing/synctest"
)

func TestHungDiskHasItsPreviousSize(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var size dataSize
		size.get(func() uint64 { return 7 })

		recovered := make(chan uint64)
		defer close(recovered)
		if got := size.get(func() uint64 { return <-recovered }); got != 7 {
			t.Errorf("got %d, want 7", got)
		}
	})
}
