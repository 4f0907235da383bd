package load

import (
	"encoding/json"
	"testing"
)

func TestGeneratedBodiesAreUniqueOver16MiB(t *testing.T) {
	for _, size := range []int{1024, 250_000, 1 << 20} {
		b, seen := newBodies(&Config{Body: size}), map[string]bool{}
		for range 16 << 20 / size {
			body := b.next()
			if len(body) != size || seen[body] {
				t.Fatalf("body %d has %d bytes, want %d new ones", len(seen), len(body), size)
			}
			seen[body] = true
		}
	}
}

func TestDocumentsAreJSONOfTheRequestedSize(t *testing.T) {
	for _, size := range []int{1024, 250_000} {
		b := newBodies(&Config{Body: size, Documents: true})
		for range 10 {
			if body := b.next(); len(body) != size || !json.Valid([]byte(body)) {
				t.Fatalf("want a document of %d bytes, got %d: %.2000s", size, len(body), body)
			}
		}
	}
}
