package fanout

import (
	"sqsd/node/codec"
	"sqsd/wire"
	"sqsd/wire/filter"
)

// The format of a topic's shard decides what its filters mean, so that a node agrees with the releases that may still be running.

// RulesIn returns the rules for filters in a format.
func RulesIn(format codec.Format) filter.Rules {
	switch {
	case format < codec.FormatRulerFilters:
		return filter.LegacyRules
	case format < codec.FormatSelectedFilterRules:
		return filter.CurrentRules
	}
	return filter.SelectedRules
}

func (b *Backend) format(req wire.Request) (codec.Format, *wire.Error) {
	if b.Format == nil {
		return codec.FormatSelectedFilterRules, nil
	}
	format, err := b.Format(req)
	if err != nil {
		return 0, wire.ReasonUnknownFormat.Err(err)
	}
	return format, nil
}

// cachedFilters returns the filters that a request may use, or nil. Only the upgrade to FormatSelectedFilterRules changes their digest, so
// legacy filters need a check of the format.
func (b *Backend) cachedFilters(req *wire.PublishRequest) *filterSet {
	filters := b.cache.granted(req)
	if filters != nil && len(filters.policies) > 0 && filters.rules == filter.LegacyRules {
		if format, err := b.format(req); err != nil || RulesIn(format) != filters.rules {
			return nil
		}
	}
	return filters
}

// adoptFilters parses and caches the filters that the shard has returned. It returns nil if this node has yet to learn the shard's format.
func (b *Backend) adoptFilters(req *wire.PublishRequest, current *wire.FiltersResponse) (_ *filterSet, err *wire.Error) {
	rules := filter.SelectedRules
	if !current.SelectRules && len(current.Filters) > 0 {
		format, err := b.format(req)
		if err != nil || format < codec.FormatTopics {
			return nil, err
		}
		rules = RulesIn(format)
	}

	filters := b.cache.filters(req.Name)
	if filters == nil || filters.digest != current.Digest || filters.rules != rules {
		if filters, err = parse(current, rules); err != nil {
			return nil, err
		}
	}

	b.cache.grant(req, filters, b.now())
	return filters, nil
}

// checkLegacyMember rejects a policy that older nodes cannot parse, which would fail each Publish through them.
func (b *Backend) checkLegacyMember(req wire.Request, p *filter.Policy) *wire.Error {
	if !p.IsLegacy() || p.HasSpareKey() {
		return nil
	}
	format, err := b.format(req)
	if err == nil && format < codec.FormatSelectedFilterRules {
		return wire.Invalid("Attributes", "%s: %s counts toward the limit of 5 keys until the upgrade to data format %d is complete.",
			wire.AttrFilterPolicy, filter.LegacyMember, codec.FormatSelectedFilterRules)
	}
	return err
}
