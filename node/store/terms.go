package store

import "sqsd/node/codec"

// rememberedTerms is the size of the ring of records in which the state remembers where recent terms began. They let the receiver of a
// snapshot compare histories after the log has been truncated.
const rememberedTerms = 64

// termStart is the first entry of a term.
type termStart struct{ term, index uint64 }

// Code implements codec.Record.
func (t *termStart) Code(c *codec.Coder) {
	c.Format(byte(codec.FormatTermHistory))
	c.Uints(&t.term, &t.index)
}

func (s *State) termKey(slot uint64) []byte {
	return append(GenerationPrefix(s.shard, s.generation), termKind, byte(slot))
}

// BeginTerm records the first entry of a term with the next commit.
func (s *State) BeginTerm(term, index uint64) {
	s.batch.Set(s.termKey(term%rememberedTerms), codec.Append(nil, &termStart{term, index}))
}

// Excludes reports whether the committed records prove that an entry is not part of this state's history.
func (s *State) Excludes(term, index uint64) (excluded bool, err error) {
	err = s.disk.Scan(s.termKey(0), s.termKey(rememberedTerms), func(_, value []byte) bool {
		var start termStart
		excluded = codec.Read(value, &start) == nil && (start.term > term) != (start.index > index)
		return !excluded
	})
	return excluded, err
}
