package backup

import (
	"slices"
	"strings"

	"sqsd/wire"
)

// addTags adds the backup's tags to those of a queue or topic, and returns the keys that exceed the limit. Removing existing tags could not
// be undone, and failing would withhold the messages.
func (r *restorer) addTags(tags wire.Pairs, list wire.Request, tag func(wire.Pairs) wire.Request) (omitted []string, _ error) {
	err := r.change(tag(tags))
	mayExceed := hasCode(err, wire.InvalidParameterValue) || hasCode(err, wire.TagLimitExceeded) || r.selection.DryRun
	if !mayExceed || len(tags) == 0 || wire.ValidateStored(tag(tags)) != nil {
		return nil, err
	}
	res, err := r.call(list)
	if err != nil && !hasCode(err, wire.ResourceNotFound) && !hasCode(err, wire.QueueDoesNotExist) { // a dry run has not created it
		return nil, err
	}
	var current wire.Pairs
	switch got := res.Response.(type) {
	case *wire.ListQueueTagsResponse:
		current = got.Tags
	case *wire.PairsResponse:
		current = got.Pairs
	}
	if r.assumesEmpty(res.At.Shard) {
		current = nil
	}
	if omitted = excessTags(current, tags); len(omitted) == len(tags) {
		return omitted, nil
	}
	return omitted, r.change(tag(wire.RemoveTags(tags, omitted)))
}

// excessTags returns the keys of the added tags for which there is no room. Tags that configure a queue get room first.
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

func (r *restorer) warnOfOmittedTags(of wire.Resource, keys []string) {
	if len(keys) > 0 {
		r.warn("%s does not get the backup's tags %q, because it can have at most %d: remove others, and set these again", of, keys, wire.MaxTags)
	}
}
