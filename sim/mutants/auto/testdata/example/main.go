// Command example has a site of every operator, and code that must have none.
package main

import (
	"fmt"
	"log/slog"
)

var atStart = next(1)

func next(n int) int { return n + 1 }

func clamp(n int) int { return min(n, 3) * 2 }

func small(p *int) bool { return p != nil && *p < 5 }

func either(a, b bool) bool { return a || b }

func same(a, b int) bool { return a == b }

func store(n int) (stored int) {
	stored = 0
	stored += n
	if n > 9 {
		stored = 9
	}
	if n > 99 {
		slog.Warn("too large", "by", n-99)
	}
	return stored
}

func mask(n int) uint8 { return 1<<n - 1 }

func main() {
	_, _ = fmt.Print(atStart, clamp(4), small(nil), small(new(5)), either(true, true), same(1, 1), store(4), mask(3))
}
