package store

import (
	"errors"
	"slices"

	"sqsd/node/codec"
)

// The state remembers where recent terms began and which process led them, so that the histories of two states can be compared after their
// logs have been truncated. Each of the two facts has a ring of records.
const (
	rememberedTerms = 64

	startRing  = 0
	leaderRing = rememberedTerms
)

// termFact is a record in one of the rings.
type termFact struct{ term, value uint64 }

// Code implements codec.Record.
func (t *termFact) Code(c *codec.Coder) {
	c.Format(byte(codec.FormatTermHistory))
	c.Uints(&t.term, &t.value)
}

func (s *State) termKey(slot uint64) []byte {
	return append(GenerationPrefix(s.shard, s.generation), termKind, byte(slot))
}

func (s *State) setFact(ring uint64, f termFact) {
	s.batch.Set(s.termKey(ring+f.term%rememberedTerms), codec.Append(nil, &f))
}

// facts reads the committed records of a ring. An unused slot is zero.
func (s *State) facts(ring uint64) (all [rememberedTerms]termFact, err error) {
	err = s.disk.Scan(s.termKey(ring), s.termKey(ring+rememberedTerms), func(_, value []byte) bool {
		var f termFact
		if codec.Read(value, &f) == nil {
			all[f.term%rememberedTerms] = f
		}
		return true
	})
	return all, err
}

// BeginTerm records the first entry of a term with the next commit.
func (s *State) BeginTerm(term, index uint64) { s.setFact(startRing, termFact{term, index}) }

// NoteLeader records the EntryHeader.Boot of a term's entries with the next commit.
func (s *State) NoteLeader(term, boot uint64) {
	if f := (termFact{term, boot}); f != s.leader {
		s.leader = f
		s.setFact(leaderRing, f)
	}
}

// History is what a state remembers about its recent terms.
type History struct{ starts, leaders [rememberedTerms]termFact }

// Code implements codec.Record.
func (h *History) Code(c *codec.Coder) {
	for i := range rememberedTerms {
		c.Uints(&h.starts[i].term, &h.starts[i].value, &h.leaders[i].term, &h.leaders[i].value)
	}
}

// History reads the committed records, and the latest leader.
func (s *State) History() (History, error) {
	starts, startsErr := s.facts(startRing)
	leaders, err := s.facts(leaderRing)
	if s.leader.term != 0 {
		leaders[s.leader.term%rememberedTerms] = s.leader
	}
	return History{starts, leaders}, errors.Join(startsErr, err)
}

// Leader returns the EntryHeader.Boot of a term's entries, or 0 if there is no record of it.
func (h *History) Leader(term uint64) uint64 {
	if f := h.leaders[term%rememberedTerms]; f.term == term {
		return f.value
	}
	return 0
}

// Excludes reports whether the records prove that an entry is not part of this history.
func (h *History) Excludes(term, index uint64) bool {
	return slices.ContainsFunc(h.starts[:], func(start termFact) bool { return (start.term > term) != (start.value > index) })
}

// skips reports whether the records begin before a term and have no entry of it.
func (h *History) skips(term uint64) bool {
	isEarlier := func(start termFact) bool { return 0 < start.term && start.term < term }
	return h.starts[term%rememberedTerms].term < term && slices.ContainsFunc(h.starts[:], isEarlier)
}

// DisputedTerm returns the first term in which two histories have the entries of different leaders, or 0. A forgotten vote allows that. A
// leader without commands shows only in where its term starts.
func (h *History) DisputedTerm(other *History) (first uint64) {
	compare := func(a, b termFact) {
		if a.term == b.term && a != b && (first == 0 || a.term < first) {
			first = a.term
		}
	}
	for i := range rememberedTerms {
		compare(h.leaders[i], other.leaders[i])
		compare(h.starts[i], other.starts[i])
	}
	return first
}
