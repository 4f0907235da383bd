package explain

import (
	"fmt"
	"slices"
	"time"

	"sqsd/model"
)

// recoveryFacts lists the rollbacks before the violation, which are often too old for the recent events.
func (f *failure) recoveryFacts() (facts []Fact) {
	for i := range f.history.Commits {
		if r, ok := f.history.Commits[i].Request.(*model.Rollback); ok && time.Duration(r.At) <= f.brokenAt {
			facts = append(facts, Fact{"Recovery", fmt.Sprintf("at %s, shard %d kept its log up to entry %d", since(time.Duration(r.At)),
				r.Kept.Shard, r.Kept.Index)})
		}
	}
	return facts
}

// isDiscarded reports whether a later rollback has undone a step.
func (f *failure) isDiscarded(s *step) bool {
	return s.commit != nil && slices.ContainsFunc(f.history.Commits[s.Commit+1:], func(c model.Commit) bool {
		r, ok := c.Request.(*model.Rollback)
		return ok && c.At.Shard == s.commit.At.Shard && r.Kept.Entry() < s.commit.At.Entry()
	})
}

// committedAt returns when a command was first applied. After a rollback, a position has a second command.
func (f *failure) committedAt(commit int) time.Duration {
	c := &f.history.Commits[commit]
	if f.violation.Scenario != "" { // it has no events, but its clocks are exact
		return replicated(c.At.Time)
	}

	var eraBegan time.Duration
	for i := 0; c.At.Era > 0 && i <= commit; i++ {
		if r, ok := f.history.Commits[i].Request.(*model.Rollback); ok && r.Kept.Shard == c.At.Shard {
			eraBegan = time.Duration(r.At)
			if i == commit {
				return eraBegan
			}
		}
	}

	for _, e := range f.index.applied[c.At.Location()] {
		if e.At >= eraBegan {
			return e.At
		}
	}
	return eraBegan
}
