package copies

// The texts for a subscription with a FilterChange. They do not quote its policy, because logs and the admin API must not.
const (
	ChangedFilter       = "a stored filter policy matches other messages than in an earlier release"
	ChangedFilterAdvice = "to accept the new meaning, set the policy again with sqsd topic subscribe --filter, once the data has " +
		"format 10; to keep the old one, see \"Changed filters\" in docs/reference/releases.md"
)
