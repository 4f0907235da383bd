// Package heap is a binary min-heap whose elements store their own index, so any element can be fixed or removed in O(log n).
package heap

// Heap is a min-heap. The zero value can only be read, as an empty heap; [New] returns one that accepts elements.
type Heap[E any] struct {
	items []E
	less  func(a, b E) bool
	slot  func(E) *int
}

// New returns an empty heap. slot returns the field in which the heap keeps an element's index.
func New[E any](less func(a, b E) bool, slot func(E) *int) Heap[E] {
	return Heap[E]{less: less, slot: slot}
}

// Len returns the number of elements.
func (h *Heap[E]) Len() int { return len(h.items) }

// Items returns the elements in no particular order. The caller must not modify the slice, which is valid until the heap changes.
func (h *Heap[E]) Items() []E { return h.items }

// Min returns the smallest element. The heap must not be empty.
func (h *Heap[E]) Min() E { return h.items[0] }

// Prefix returns up to limit elements that satisfy a condition, in no particular order. The condition must hold for a prefix of the order.
func (h *Heap[E]) Prefix(limit int, holds func(E) bool) (found []E) {
	visit := func(i int) {
		if i < len(h.items) && len(found) < limit && holds(h.items[i]) {
			found = append(found, h.items[i])
		}
	}
	visit(0)
	for n := 0; n < len(found); n++ {
		parent := *h.slot(found[n])
		visit(2*parent + 1)
		visit(2*parent + 2)
	}
	return found
}

// Push adds an element.
func (h *Heap[E]) Push(e E) {
	*h.slot(e) = len(h.items)
	h.items = append(h.items, e)
	h.up(len(h.items) - 1)
}

// Remove deletes an element, which must be in the heap.
func (h *Heap[E]) Remove(e E) {
	i := *h.slot(e)
	last := len(h.items) - 1
	h.swap(i, last)
	var none E
	h.items[last] = none
	h.items = h.items[:last]

	if i < last {
		h.settle(i)
	}
}

// Fix restores the order after an element has changed.
func (h *Heap[E]) Fix(e E) { h.settle(*h.slot(e)) }

func (h *Heap[E]) settle(i int) {
	if !h.down(i) {
		h.up(i)
	}
}

func (h *Heap[E]) up(i int) {
	for i > 0 {
		parent := (i - 1) / 2
		if !h.less(h.items[i], h.items[parent]) {
			return
		}
		h.swap(i, parent)
		i = parent
	}
}

// down sifts element i down and reports whether it moved.
func (h *Heap[E]) down(i int) bool {
	start := i
	for {
		child := 2*i + 1
		if child >= len(h.items) {
			break
		}
		if right := child + 1; right < len(h.items) && h.less(h.items[right], h.items[child]) {
			child = right
		}
		if !h.less(h.items[child], h.items[i]) {
			break
		}
		h.swap(i, child)
		i = child
	}
	return i > start
}

func (h *Heap[E]) swap(i, j int) {
	h.items[i], h.items[j] = h.items[j], h.items[i]
	*h.slot(h.items[i]), *h.slot(h.items[j]) = i, j
}
