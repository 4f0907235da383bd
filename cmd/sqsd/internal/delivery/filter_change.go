package delivery

import (
	"sqsd/node/codec"
	"sqsd/node/queue"
	"sqsd/wire/filter"
)

// The texts for a subscription with a [FilterChange]. They do not quote its policy, because logs and the admin API must not.
const (
	ChangedFilter       = "from data format 5, a stored filter policy matches other messages than in release 0.3.0"
	ChangedFilterAdvice = "to keep the old meaning, add " + filter.LegacyMember + " to the policy (sqsd topic show prints the result); " +
		"to accept the new one, set the policy again with sqsd topic subscribe --filter; both take effect in data format 6"
)

// FilterChange returns a subscription's FilterChange. Older releases do not report it, so it is derived from the policy if possible.
func FilterChange(t *queue.TopicStatus, s *queue.SubscriptionStatus) string {
	if s.FilterChange == "" && s.FilterPolicy != "" && t.Format < codec.FormatSelectedFilterRules {
		return filter.Change(s.FilterPolicy, s.FiltersBody)
	}
	return s.FilterChange
}
