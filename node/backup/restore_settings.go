package backup

import (
	"slices"

	"sqsd/node/topology"
	"sqsd/wire"
)

// The settings of an existing queue or topic are at least as new as the backup's. Almost any older value can do harm: a retention period
// deletes messages, and a policy or a subscription grants access. An import therefore does not judge single settings:
//
//	the queue or topic                          its settings
//	is missing                                  are the backup's
//	exists                                      stay, and the differences are reported
//	exists, with Selection.OverwriteSettings    become the backup's; those that the backup lacks stay
//	exists in a shard that waits for an import  likewise, because only an import can have created it

// Difference is a setting in which an existing queue or topic differs from the backup.
type Difference struct {
	Resource string  `json:"resource"` // such as "queue jobs"
	Setting  string  `json:"setting"`  // an attribute, "tag KEY", "subscription QUEUE" or "subscription QUEUE ATTRIBUTE"
	Current  *string `json:"current"`  // the value before the import; nil if it is not set
	Backup   *string `json:"backup"`   // nil if it is not set
	Applied  bool    `json:"applied"`  // the import replaces the current value
}

// overwrites reports whether the existing queues and topics of a shard get the backup's settings. The new shard of an unfinished split may
// hold surviving queues although it waits.
func (r *restorer) overwrites(shard topology.ShardID) bool {
	isEmptied := int(shard) < r.Settled && r.waits(shard)
	return r.selection.OverwriteSettings || isEmptied
}

// comparison is how one queue or topic differs from the backup.
type comparison struct {
	differences []Difference
	excessTags  []string // the keys of the backup's tags that exceed the limit on tags
}

// compare adds the settings that differ between the cluster and the backup. after has their values after the import.
func (c *comparison) compare(of wire.Resource, prefix string, current, saved, after wire.Pairs) {
	var names []string
	for _, p := range slices.Concat(current, saved) {
		names = append(names, p.Name)
	}
	slices.Sort(names)

	for _, name := range slices.Compact(names) {
		if !agree(current, saved, name) {
			c.differences = append(c.differences,
				Difference{of.String(), prefix + name, lookUp(current, name), lookUp(saved, name), !agree(current, after, name)})
		}
	}
}

func agree(a, b wire.Pairs, name string) bool {
	x, inA := a.Get(name)
	y, inB := b.Get(name)
	if inA != inB {
		return false
	}

	if x == y {
		return true
	}
	return name == wire.AttrPolicy && wire.SamePolicyText(x, y)
}

func lookUp(settings wire.Pairs, name string) *string {
	if value, found := settings.Get(name); found {
		return &value
	}
	return nil
}

func (r *restorer) reportComparison(of wire.Resource, c *comparison) {
	r.report.Differences = append(r.report.Differences, c.differences...)
	if len(c.excessTags) > 0 {
		r.omit("%s does not get the backup's tags %q, because it can have at most %d: remove others, and set these again",
			of, c.excessTags, wire.MaxTags)
	}
}
