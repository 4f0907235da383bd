package doctor

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/dustin/go-humanize"

	"sqsd/cmd/sqsd/internal/server/admin"
	"sqsd/cmd/sqsd/internal/server/datadir"
	"sqsd/node/control/health"
	"sqsd/node/topology"
)

// freeSpaceAdvice is the advice for all findings about low disk space. [Examine] adds the largest queues to it.
const freeSpaceAdvice = "delete other files from the disk, enlarge the disk, or let consumers catch up"

// sizeLimitAdvice is the advice for queues at or near their size limit.
const sizeLimitAdvice = "find its producers and consumers with sqsd queue clients QUEUE; add consumers, redrive or purge dead letters, " +
	"or raise the limit with sqsd queue set QUEUE --max-bytes SIZE"

var lowDisk = present(health.LowDisk, func(f *Facts, p health.Problem) string {
	if r := f.node(p.Nodes[0]).Report; r != nil {
		required := datadir.RequiredToResume(r.DiskReserve)
		required += required / 20 // the amount must suffice, although it is rounded to two digits
		p.Detail = fmt.Sprintf("%s free, %s required", humanize.IBytes(r.DiskFree), humanize.IBytes(required))
	}
	return describe(f, p)
})

func isSoonLow(r *admin.Report) bool { return !r.LowDisk && r.DiskFree < 2*r.DiskReserve }

// shortNodes returns the nodes that are low on disk space, or soon will be.
func (f *Facts) shortNodes() (ids []topology.NodeID) {
	for _, n := range f.Nodes {
		if r := n.Report; r != nil && (r.LowDisk || r.Crowded || isSoonLow(r)) {
			ids = append(ids, n.ID)
		}
	}
	return ids
}

// IsShortOfSpace reports whether the findings would name the largest queues, if the facts had their sizes.
func (f *Facts) IsShortOfSpace() bool { return len(f.shortNodes()) > 0 }

// sizes returns the queues whose sizes are known.
func (f *Facts) sizes() []admin.Queue {
	if len(f.QueueList) > 0 {
		return f.QueueList
	}
	return f.Sizes
}

// largestQueues continues freeSpaceAdvice. It omits the shards that no short node stores, because emptying their queues would not help.
func (f *Facts) largestQueues() string {
	short := f.shortNodes()
	elsewhere := map[topology.ShardID]bool{}
	isShort := func(id topology.NodeID) bool { return slices.Contains(short, id) }
	for _, s := range f.ShardList {
		elsewhere[s.ID] = len(short) > 0 && !slices.ContainsFunc(slices.Concat(s.Voters, s.Learners), isShort)
	}

	names := admin.NameLargest(slices.DeleteFunc(slices.Clone(f.sizes()), func(q admin.Queue) bool { return elsewhere[q.Shard] }))
	return when(names != "", "; find the clients of the largest queues%s with sqsd queue clients: %s",
		when(f.NamesHidden, " that you may see"), names)
}

// limitedQueues returns a check that lists the matching queues with their sizes and limits. forSources describes the effect on the
// source queues of a dead-letter queue.
func limitedQueues(matches func(*admin.Queue) bool, forSources string) func(*Facts) []string {
	return func(f *Facts) (found []string) {
		all := f.sizes()
		sources := map[string][]string{}
		for i := range all {
			if q := &all[i]; q.LimitedBy() != "" {
				sources[q.LimitedBy()] = append(sources[q.LimitedBy()], q.Name)
			}
		}

		for i := range all {
			if q := &all[i]; matches(q) {
				resume := when(q.Paused, ", and paused: run sqsd queue resume %s", q.Name)
				found = append(found, strings.Join([]string{
					fmt.Sprintf("%s: %s of %s", q.Name, humanize.IBytes(q.Bytes), humanize.IBytes(q.MaxBytes)),
					when(len(sources[q.Name]) > 0, ", %s%s", forSources, firstOf(sources[q.Name])), cmp.Or(resume, blocker(q)),
				}, ""))
			}
		}
		return found
	}
}
