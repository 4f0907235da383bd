// Package doctor presents a cluster's health verdict, checks its settings, resources and queues for known problems, and recommends a fix
// for each. "sqsd status", "sqsd doctor" and the console display its findings. The checks are in checks.go and notices.go.
package doctor

import (
	"cmp"

	"sqsd/cmd/sqsd/internal/copies"
	"sqsd/cmd/sqsd/internal/server/admin"
	"sqsd/node/control/health"
)

// Facts is the input of the checks.
type Facts struct {
	Err error // why the status is unavailable
	admin.Status
	QueueList []admin.Queue // if empty, only nodes and shards are checked
	Sizes     []admin.Queue // results of [admin.SizeOf], for the checks of sizes if QueueList is empty
	TopicList []copies.Topic
	QuotaList []admin.Quota
	Idle      map[string]bool // queues with a backlog and no receives while they were observed

	verdict         *health.Verdict
	presented       map[subject]bool
	exists, targets map[string]bool // all queues, and the dead-letter queues
	complete        bool            // QueueList has all queues
}

// NodeCount counts the nodes, but not their former IDs.
func (f *Facts) NodeCount() (count int) {
	for _, n := range f.Nodes {
		if !n.FormerID {
			count++
		}
	}
	return count
}

// Finding is a problem that a check detected, with the affected nodes, shards or queues.
type Finding struct {
	Problem string   `json:"problem"`
	Where   []string `json:"where"`
	Advice  string   `json:"advice"`
	Urgent  bool     `json:"-"`               // it affects service now
	Notice  bool     `json:"notice,omitzero"` // it may be intended
}

// DroppedCopies is the problem that the console replaces by an explanation for each subscription.
const DroppedCopies = "topics have dropped copies of messages within the last hour"

// Examine runs all checks.
func Examine(f *Facts) []Finding {
	f.verdict = cmp.Or(f.Health, &health.Verdict{}) // there is none if the status is unavailable
	f.presented = map[subject]bool{}

	f.exists = map[string]bool{}
	f.targets = map[string]bool{}
	for _, q := range f.QueueList {
		f.exists[q.Name] = true
		if q.DeadLetterQueue != q.Name { // else the policy has no effect
			f.targets[q.DeadLetterQueue] = true
		}
	}
	for _, t := range f.TopicList {
		for _, s := range t.Subscriptions {
			f.targets[s.DeadLetterQueue] = true
		}
	}
	f.complete = len(f.QueueList) == f.Queues && len(f.Unknown) == 0 && len(f.AwaitingImport()) == 0

	noted := f.run(notices, true) // first, because the last check reports whatever has not been presented
	return append(f.run(checks, false), noted...)
}

func (f *Facts) run(all []check, areNotices bool) []Finding {
	found := []Finding{}
	for _, c := range all {
		if where := c.find(f); len(where) > 0 {
			if c.advice == freeSpaceAdvice {
				c.advice += f.largestQueues()
			}
			found = append(found, Finding{c.problem, where, c.advice, c.now, areNotices})
		}
	}
	return found
}

// Urgent returns the findings that affect service now.
func Urgent(all []Finding) []Finding {
	found := []Finding{}
	for _, f := range all {
		if f.Urgent {
			found = append(found, f)
		}
	}
	return found
}

// These limit the locations that are displayed for one finding. JSON output has all of them.
const maxShown, maxShownUrgent = 5, 20

// Shown returns the locations to display, and More the number of locations that it omits.
func (f *Finding) Shown() []string {
	if f.Urgent {
		return f.Where[:min(len(f.Where), maxShownUrgent)]
	}
	return f.Where[:min(len(f.Where), maxShown)]
}
func (f *Finding) More() int { return len(f.Where) - len(f.Shown()) }
