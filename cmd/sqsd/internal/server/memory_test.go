package server

import "testing"

func TestDefaultBudgetIsAQuarterOfTheContainerWithinBounds(t *testing.T) {
	for container, want := range map[uint64]int{0: 256, 64: 32, 512: 128, 1024: 256, 2048: 512, 65536: 1024} {
		if got := defaultBudget(container << 20); got != want<<20 {
			t.Errorf("in %d MiB the budget is %d MiB, want %d", container, got>>20, want)
		}
	}
}

func TestBlockCacheGrowsWithTheContainer(t *testing.T) {
	for container, want := range map[uint64]int64{0: 128, 128: 24, 512: 64, 1024: 128, 4096: 512} {
		if got := cacheBytes(defaultBudget(container << 20)); got != want<<20 {
			t.Errorf("in %d MiB the cache has %d MiB, want %d", container, got>>20, want)
		}
	}
}

func TestSoftLimitFollowsLiveMemoryWithinTheContainer(t *testing.T) {
	for name, c := range map[string]struct{ live, container, want uint64 }{
		"idle":                      {10, 0, 320},
		"full block cache":          {220, 0, 380},
		"busy":                      {700, 0, 1050},
		"idle in a large container": {10, 1000, 320},
		"idle in a small container": {10, 250, 200},
		"busy in a container":       {700, 1000, 800},
		"container nearly full":     {800, 1000, 900},
	} {
		if got := softLimit(c.live<<20, 0, c.container<<20); got != int64(c.want<<20) {
			t.Errorf("%s: %d MiB, want %d", name, got>>20, c.want)
		}
	}
}
