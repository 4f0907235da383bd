package repository

import (
	"errors"
	"fmt"
	"maps"
	"slices"

	"sqsd/node/backup"
)

// Retention selects the points to keep. The zero value keeps all.
type Retention struct {
	Last   int // the newest points
	Hourly int // the newest point of each of the latest hours that have one
}

// unwanted returns the points that the rules do not select.
func (r Retention) unwanted(points []string) (names []string) {
	hours := map[string]bool{}
	for i, name := range slices.Backward(points) {
		hour := hourOf(name)
		if !hours[hour] && len(hours) < r.Hourly {
			hours[hour] = true
		} else if i < len(points)-r.Last && r != (Retention{}) {
			names = append(names, name)
		}
	}
	return names
}

// expired returns which of some points to delete. The newest point of each server stays: after a server has lost its disk, its empty
// successor continues the schedule. A point that cannot be read may be such a one, so it stays too, unless it is corrupt.
func (l *Listing) expired(r Retention, points []string) []string {
	unwanted := r.unwanted(points)
	if len(unwanted) == 0 {
		return nil
	}

	newest := map[backup.Server]string{}
	var spared []string
	for _, name := range l.Points {
		switch p, err := l.Point(name); {
		case err == nil:
			newest[p.Header.Server()] = name
		case !l.isCorrupt(name, err):
			spared = append(spared, name)
		}
	}
	spared = append(spared, slices.Sorted(maps.Values(newest))...)
	return slices.DeleteFunc(unwanted, func(name string) bool { return slices.Contains(spared, name) })
}

// isCorrupt reports whether an error of [Listing.Point] is due to the file's content, so that no retry and no newer release can read it.
func (l *Listing) isCorrupt(name string, err error) bool {
	return l.sizes[name] < int64(len(Magic)) || errors.Is(err, errNotAPoint) || errors.Is(err, errChecksum)
}

func hourOf(point string) string { return point[len("00000001-"):len("00000001-20060102T15")] }

// IsDue reports whether a backup should apply the retention, which needs [VerifyRetained] and so is too costly to do every minute. It is
// due from the first point of each hour until it succeeds.
func (r Retention) IsDue(l *Listing) bool {
	points := l.Points
	n := len(points)
	for n > 1 && hourOf(points[n-2]) == hourOf(points[n-1]) {
		n--
	}
	return len(l.expired(r, points[:n])) > 0
}

// VerifyRetained reads all data of the points that [Prune] would keep, unless it would keep all.
func VerifyRetained(s Storage, r Retention) error {
	l, err := List(s)
	expired := l.expired(r, l.Points)
	verifier := Verifier{Storage: s}
	if err != nil || len(expired) == 0 {
		return err
	}

	for _, name := range slices.Concat(l.Pinned, l.Points) {
		if slices.Contains(expired, name) {
			continue
		}
		p, err := l.Point(name)
		if err != nil {
			return err
		}
		if err := verifier.Verify(p); err != nil {
			return fmt.Errorf("%s: %w", name, err)
		}
	}
	return nil
}

// Pruned is what [Prune] has deleted.
type Pruned struct {
	Points []string `json:"points"`
	Bytes  int64    `json:"bytes"`
}

// Prune deletes the points that are not retained, and then the packs that no point needs. It deletes nothing if a retained point is
// unreadable, because it cannot tell what that point needs. Call [VerifyRetained] first: an expired point may be the last intact one.
func Prune(s Storage, r Retention) (Pruned, error) {
	l, err := List(s)
	if err != nil {
		return Pruned{}, err
	}

	done := Pruned{Points: l.expired(r, l.Points)}
	needed := map[string]int64{}
	for _, name := range done.Points {
		done.Bytes += l.sizes[name]
		delete(l.sizes, name)
	}

	for _, name := range slices.Concat(l.Pinned, l.matching(pointName)) {
		p, err := l.Point(name)
		if err != nil {
			return Pruned{}, fmt.Errorf("%w; nothing is pruned until that file is readable, or deleted if it is corrupt", err)
		}
		maps.Copy(needed, p.Packs)
	}

	// The points go before their packs, so that an interruption leaves no point without its data.
	if err := s.Delete(done.Points); err != nil {
		return Pruned{}, err
	}

	unused := slices.DeleteFunc(l.matching(packName), func(name string) bool { return needed[name] > 0 })
	for _, name := range unused {
		done.Bytes += l.sizes[name]
	}
	return done, s.Delete(unused)
}
