package doctor

import (
	"cmp"
	"fmt"

	"github.com/dustin/go-humanize/english"

	"sqsd/cmd/sqsd/internal/server/admin"
)

// DescribeBlocked describes a queue that does not deliver, with the time that its oldest message has left.
func DescribeBlocked(q *admin.Queue) string {
	text := fmt.Sprintf("%s, %s", cmp.Or(q.Pause.String(), q.BlockedBy.Text()), english.Plural(q.Visible+q.InFlight+q.Delayed, "message", ""))
	return text + when(q.Age > 0, ", the oldest expires in %v", max(0, seconds(q.Retention)-age(q)))
}

// pausedQueues finds the paused queues whose messages are about to expire, or else the other paused queues.
func pausedQueues(expiring bool) func(*Facts) []string {
	return queues(func(_ *Facts, q *admin.Queue) string {
		if !q.Paused || q.RisksExpiry(seconds(q.Age), seconds(q.Retention)) != expiring {
			return ""
		}
		return DescribeBlocked(q)
	})
}
