package bodies

import (
	"sqsd/node/codec"
	"sqsd/node/disk"
)

// Apply writes b without syncing. The changes of the index are part of the same atomic batch.
func (s *Store) Apply(b *disk.Batch) error {
	s.applying.RLock()
	defer s.applying.RUnlock()
	if !b.HasOrigins() && !s.touchesIndex(b) {
		return s.opts.Backend.Apply(b)
	}

	var raw disk.Batch
	b.EachWithOrigin(func(kind disk.OpKind, key, value []byte, origin *disk.Origin) {
		if kind == disk.OpDeleteRange {
			s.releaseRange(&raw, key, value)
		} else {
			s.release(&raw, key)
		}

		if origin == nil || !s.refer(&raw, key, value, origin) {
			raw.Add(kind, key, value)
		}
	})

	return s.opts.Backend.Apply(&raw)
}

// touchesIndex reports whether b overwrites or deletes a key that has a reference.
func (s *Store) touchesIndex(b *disk.Batch) (touches bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.index.Len() == 0 {
		return false
	}

	b.Each(func(kind disk.OpKind, key, value []byte) {
		if kind == disk.OpDeleteRange {
			s.eachIn(key, value, func(string, reference) bool {
				touches = true
				return false
			})
		} else if _, found := s.index.Get(string(key)); found {
			touches = true
		}
	})
	return touches
}

// release deletes the reference of a key, if it has one.
func (s *Store) release(raw *disk.Batch, key []byte) {
	s.mu.Lock()
	defer s.mu.Unlock()

	r, existed := s.remove(string(key))
	if existed {
		raw.Delete(keyIn(indexSpace, key))
	}
	if r.isMoved {
		raw.Delete(keyIn(movedSpace, key))
	}
}

// releaseRange is like release for the keys in [lo, hi).
func (s *Store) releaseRange(raw *disk.Batch, lo, hi []byte) {
	s.mu.Lock()
	defer s.mu.Unlock()

	var keys []string
	anyMoved := false
	s.eachIn(lo, hi, func(key string, r reference) bool {
		keys = append(keys, key)
		anyMoved = anyMoved || r.isMoved
		return true
	})
	for _, key := range keys {
		s.remove(key)
	}

	if len(keys) > 0 {
		raw.DeleteRange(keyIn(indexSpace, lo), keyIn(indexSpace, hi))
	}
	if anyMoved {
		raw.DeleteRange(MovedRange(lo, hi))
	}
}

// refer sets a key to a reference, and reports whether that was possible.
func (s *Store) refer(raw *disk.Batch, key, value []byte, origin *disk.Origin) bool {
	head, body := value[:len(value)-origin.Bytes], value[len(value)-origin.Bytes:]
	r, ok := s.locate(origin)
	if !ok {
		return false
	}
	r.checksum = checksum(body)

	encoded := codec.Append(nil, &record{reference: r})
	raw.Set(key, []byte(marker), encoded, head)
	raw.Set(keyIn(indexSpace, key), encoded)

	s.mu.Lock()
	defer s.mu.Unlock()
	s.add(string(key), r)
	return true
}

// locate returns a reference without its checksum, if the body is in a linked segment and the store has space for it.
func (s *Store) locate(origin *disk.Origin) (r reference, ok bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.opts.Log == nil || s.isCrowded || s.index.Len() >= s.opts.MaxReferences {
		return r, false
	}

	s.opts.Log.RequestLinks()
	entry, ok := s.opts.Log.Find(origin.LogKey)
	preceding := entry.Length - origin.Following - origin.Bytes
	f, isLinked := s.files.Get(entry.Salt)
	if !ok || preceding < 0 || !isLinked || !f.takesReferences() {
		return r, false
	}
	return reference{salt: f.salt, offset: uint32(entry.Offset + preceding), length: uint32(origin.Bytes)}, true
}

// linker implements seglog.Linker.
type linker struct{ store *Store }

func (l linker) LinkPath(salt uint64) string { return l.store.pathOf(salt) }

func (l linker) Dropped() { l.store.opts.Wake() }

func (l linker) Linked(salt uint64) {
	s := l.store
	s.mu.Lock()
	defer s.mu.Unlock()
	s.files.Set(salt, &file{salt: salt, born: s.epoch})
}
