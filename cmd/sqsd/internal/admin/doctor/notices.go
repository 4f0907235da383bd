package doctor

import "sqsd/cmd/sqsd/internal/delivery"

// notices are the checks for conditions that the operator may have chosen. They do not affect the exit code.
var notices = []check{
	{"the format upgrade is not complete, so newer features are off",
		"it follows as soon as all nodes are up and run this version; remove any --max-format once you no longer need a rollback", false,
		upgrading},
	{"a queue is paused, so receives return nothing", "run sqsd queue resume when its consumers should continue", false, pausedQueues(false)},
	{delivery.ChangedFilter, delivery.ChangedFilterAdvice, false, changedFilters},
	{"some access keys work only on some nodes",
		"unless they are meant to be node-local, add them to all --credentials files or remove them from all", false, partialProfiles},
}

func changedFilters(f *Facts) []string {
	return subscriptions(f, func(_ *delivery.Topic, s *delivery.Subscription) []string {
		return []string{when(s.FilterChange != "", "queue %s: %s", s.Queue, s.FilterChange)}
	})
}
