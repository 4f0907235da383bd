package store

import (
	"errors"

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

// Excludes reports whether the committed records prove that an entry is not part of this state's history.
func (s *State) Excludes(term, index uint64) (excluded bool, err error) {
	starts, err := s.facts(startRing)
	for _, start := range starts {
		excluded = excluded || (start.term > term) != (start.value > index)
	}
	return excluded, err
}

// HasOtherLeader reports whether two states have applied the entries of different leaders in one term, which a forgotten vote allows.
func (s *State) HasOtherLeader(other *State) (differs bool, err error) {
	own, ownErr := s.leaders()
	theirs, err := other.leaders()
	for i, f := range own {
		differs = differs || f.term == theirs[i].term && f != theirs[i]
	}
	return differs, errors.Join(ownErr, err)
}

func (s *State) leaders() ([rememberedTerms]termFact, error) {
	all, err := s.facts(leaderRing)
	if s.leader.term != 0 {
		all[s.leader.term%rememberedTerms] = s.leader
	}
	return all, err
}
