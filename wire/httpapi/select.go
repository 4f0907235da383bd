package httpapi

import (
	"slices"
	"strings"

	"sqsd/wire"
)

// The backend returns all attributes. The functions in this file select those that the client requested, without modifying their input.

// selectPairs returns the pairs that are named in any of the lists. "All" selects every pair.
func selectPairs(all wire.Pairs, names ...wire.Names) wire.Pairs {
	var kept wire.Pairs
	for _, list := range names {
		if slices.Contains(list, wire.AllNames) {
			return all
		}
	}

	for _, p := range all {
		if slices.ContainsFunc(names, func(list wire.Names) bool { return slices.Contains(list, p.Name) }) {
			kept = append(kept, p)
		}
	}
	return kept
}

// selectQueueAttributes is selectPairs for a queue. "All" covers only the attributes that SQS has.
func selectQueueAttributes(all wire.Pairs, names wire.Names) wire.Pairs {
	return slices.DeleteFunc(slices.Clone(selectPairs(all, names)), func(p wire.Pair) bool {
		return wire.IsExtension(p.Name) && !slices.Contains(names, p.Name)
	})
}

// selectSystemAttributes is selectPairs for a message. "All" covers only the attributes that SQS has.
func selectSystemAttributes(all wire.Pairs, req *wire.ReceiveMessageRequest) wire.Pairs {
	const extension = wire.AttrRetentionStart
	if !slices.Contains(req.AttributeNames, extension) && !slices.Contains(req.MessageSystemAttributeNames, extension) {
		all = all.Without(extension)
	}
	return selectPairs(all, req.AttributeNames, req.MessageSystemAttributeNames)
}

// selectAttributes returns the message attributes that match any of the given names or patterns.
func selectAttributes(all wire.MessageAttributes, names wire.Names) wire.MessageAttributes {
	if slices.Contains(names, wire.AllNames) {
		return all
	}

	var kept wire.MessageAttributes
	for i := range all {
		if slices.ContainsFunc(names, func(name string) bool { return matchesAttribute(all[i].Name, name) }) {
			kept = append(kept, all[i])
		}
	}
	return kept
}

// matchesAttribute reports whether a requested name selects an attribute (sqs-semantics 3.5). "All", "*" and ".*" match every attribute,
// "PREFIX.*" matches names that start with PREFIX, and anything else must match exactly.
func matchesAttribute(have, requested string) bool {
	if prefix, ok := strings.CutSuffix(requested, ".*"); ok {
		return strings.HasPrefix(have, prefix)
	}
	return requested == have || requested == wire.AllNames || requested == "*"
}
