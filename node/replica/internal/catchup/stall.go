package catchup

// Stall measures how long a leader has failed to commit. Heartbeats do not show this: a voter whose disk hangs still responds to them.
type Stall struct {
	commit uint64
	ticks  int
}

// Tick records the leader's commit index and last index.
func (s *Stall) Tick(commit, last uint64) {
	s.ticks++
	if commit > s.commit || commit >= last {
		*s = Stall{commit: commit}
	}
}

// Ticks returns for how many ticks entries have waited without any being committed.
func (s *Stall) Ticks() int { return s.ticks }
