package backup

import (
	"slices"
	"strings"

	"sqsd/wire"
)

// compareTags returns the tags to set on an existing queue or topic, and all that it has then. It omits those that exceed the limit:
// removing existing tags could not be undone, and failing would withhold the messages.
func (c *comparison) compareTags(of wire.Resource, current, saved wire.Pairs, keep bool) (set, after wire.Pairs) {
	after = current
	if !keep {
		c.excessTags = excessTags(current, saved)
		for _, tag := range wire.RemoveTags(saved, c.excessTags) {
			if !slices.Contains(current, tag) {
				set = append(set, tag)
				after = after.With(tag.Name, tag.Value)
			}
		}
	}

	c.compare(of, "tag ", current, saved, after)
	return set, after
}

// excessTags returns the keys of the added tags that exceed the limit on tags. Tags that configure a queue are kept first.
func excessTags(current, added wire.Pairs) (keys []string) {
	for _, settings := range []bool{true, false} {
		for _, t := range added {
			if strings.HasPrefix(t.Name, "sqsd:") != settings {
				continue
			}
			if merged, tooMany := wire.MergeTags(current, wire.Pairs{t}); tooMany == nil {
				current = merged
			} else {
				keys = append(keys, t.Name)
			}
		}
	}

	slices.Sort(keys)
	return keys
}
