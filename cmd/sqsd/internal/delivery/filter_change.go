package delivery

import "sqsd/wire/filter"

// The texts for a subscription with a FilterChange. They do not quote its policy, because logs and the admin API must not.
const (
	ChangedFilter       = "a stored filter policy matches other messages than in release 0.3.0"
	ChangedFilterAdvice = "to keep the old meaning, add " + filter.LegacyMember + " to the policy (sqsd topic show prints the result); " +
		"to accept the new one, set the policy again with sqsd topic subscribe --filter"
)
