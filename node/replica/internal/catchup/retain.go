// Package catchup decides how much of a raft log to retain for members that lag, and measures their progress.
package catchup

// Size is the size of a part of the log.
type Size struct{ Entries, Bytes uint64 }

func (s Size) fits(limit Size) bool { return s.Entries <= limit.Entries && s.Bytes <= limit.Bytes }

// Member is a member that the log could still bring up to date.
type Member struct {
	Has    uint64 // the last entry that it has, or will have from its snapshot
	Missed Size   // the entries after that
	// SentSnapshot is set until the member has caught up after a snapshot. Another one would leave it just as far behind.
	SentSnapshot bool
}

// Limits bound the retained log.
type Limits struct {
	// Worthwhile is the largest log that is worth keeping to avoid a snapshot.
	Worthwhile Size
	// Affordable is the largest log for which the node has memory and disk space.
	Affordable Size
}

// TruncateTo returns the index, at most the wanted one, up to which the log may be truncated. A member gets all that it has missed or
// nothing, because a part would not spare it a snapshot.
func (l Limits) TruncateTo(wanted uint64, members []Member) uint64 {
	for _, m := range members {
		if m.Missed.fits(l.Affordable) && (m.SentSnapshot || m.Missed.fits(l.Worthwhile)) {
			wanted = min(wanted, m.Has)
		}
	}
	return wanted
}

// AtRisk reports whether so much was written during a snapshot that the log may be truncated before the receiver has caught up.
func (l Limits) AtRisk(missed Size) bool {
	return !missed.fits(Size{l.Affordable.Entries / 4, l.Affordable.Bytes / 4})
}
