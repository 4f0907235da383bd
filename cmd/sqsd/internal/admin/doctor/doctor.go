// Package doctor knows what can be wrong with a cluster, and what to do about it. The commands "sqsd status" and "sqsd doctor" say what it
// finds, and so does the console.
package doctor

import "sqsd/cmd/sqsd/internal/admin"

// Facts are what the checks look at.
type Facts struct {
	Unanswered error // why no node has said anything
	admin.Status
	QueueList []admin.Queue   // if it is empty, only nodes and shards are looked at
	Idle      map[string]bool // by name: those of which nobody received anything while they were watched

	exists, targets map[string]bool // by name: queues, and those that dead letters go to
}

// Finding is a check that has found something.
type Finding struct {
	Problem string   `json:"problem"`
	Where   []string `json:"where"`
	Advice  string   `json:"advice"`
	Now     bool     `json:"-"` // it makes trouble now, not later
}

// Examine goes through the checks.
func Examine(f *Facts) []Finding {
	f.exists, f.targets = map[string]bool{}, map[string]bool{}
	for _, q := range f.QueueList {
		f.exists[q.Name], f.targets[q.DeadLetterQueue] = true, true
	}
	found := []Finding{}
	for _, c := range checks {
		if where := c.find(f); len(where) > 0 {
			found = append(found, Finding{c.problem, where, c.advice, c.now})
		}
	}
	return found
}

// Urgent are the findings that make trouble now.
func Urgent(all []Finding) []Finding {
	found := []Finding{}
	for _, f := range all {
		if f.Now {
			found = append(found, f)
		}
	}
	return found
}

// MostPlaces is how many places of one finding people are shown.
const MostPlaces = 5

// Places are the first ones, and More is how many there are besides.
func (f *Finding) Places() []string { return f.Where[:min(len(f.Where), MostPlaces)] }
func (f *Finding) More() int        { return len(f.Where) - len(f.Places()) }
