package doctor

import (
	"fmt"

	"sqsd/cmd/sqsd/internal/server/admin"
)

const quotaAdvice = "find the clients with sqsd queue clients and that prefix; consume or purge messages to reduce the size, delete " +
	"queues to reduce their number, or have an administrator raise the quota with sqsd quota set"

// quotas returns a check that lists the matching quotas with their use.
func quotas(matches func(*admin.Quota) bool) func(*Facts) []string {
	return func(f *Facts) (found []string) {
		for i := range f.QuotaList {
			if q := &f.QuotaList[i]; matches(q) {
				largest := when(q.Largest != "", ", largest: %s", q.Largest)
				found = append(found, fmt.Sprintf("%s (size: %s, queues: %s%s)", q.Pattern(), q.SizeText(), q.QueuesText(), largest))
			}
		}
		return found
	}
}
