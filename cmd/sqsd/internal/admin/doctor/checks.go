package doctor

import (
	"cmp"
	"fmt"
	"time"

	"sqsd/cmd/sqsd/internal/admin"
	"sqsd/cmd/sqsd/internal/certs"
	"sqsd/node"
)

// check is something that can be wrong.
type check struct {
	problem string
	advice  string // what to do about it
	now     bool   // it makes trouble now, not later
	find    func(f *Facts) []string
}

const (
	// maxSkew is how far a clock may be off for its node to lead, and goodSkew how far those are that NTP sets.
	maxSkew, goodSkew = 500 * time.Millisecond, 100 * time.Millisecond
	// slowSync is a log write that clients feel.
	slowSync = 100 * time.Millisecond
	// otherFiles are those that a node has open besides its clients' connections.
	otherFiles = 1000
	// renewal is how long before its end a certificate should have a successor.
	renewal = 30 * 24 * time.Hour
	// LongWait is how long messages wait that nobody seems to receive.
	LongWait = 10 * time.Minute
)

// checks are in the order in which to see to them: one may be the cause of those below.
var checks = []check{
	{"the cluster cannot be seen", "start the node, or ask another one", true, func(f *Facts) []string {
		if f.Unanswered == nil {
			return nil
		}
		return []string{f.Unanswered.Error()}
	}},
	{"the node that was asked has left the cluster", "stop it, and ask another one", true,
		func(f *Facts) []string {
			if f.Removed == 0 {
				return nil
			}
			return []string{fmt.Sprintf("node %d", f.Node)}
		}},
	{"a certificate has expired, and whoever sees it refuses it", certs.Renewal, true, func(f *Facts) (found []string) {
		for _, n := range f.Nodes {
			end := n.CertificateExpired
			if n.Report != nil {
				end = n.Report.CertificateExpires
			}
			if !end.IsZero() && time.Now().After(end) {
				found = append(found, fmt.Sprintf("node %d: %s", n.ID, end.Format(time.DateTime)))
			}
		}
		return found
	}},
	{"nodes are away", "start them, or replace those that are lost: sqsd members", true, func(f *Facts) (found []string) {
		for _, n := range f.Nodes {
			text := ""
			switch {
			case !n.CertificateExpired.IsZero(): // it may well run
				continue
			case !n.Away.IsZero():
				text = fmt.Sprintf("node %d for %v", n.ID, time.Since(n.Away).Round(time.Second))
			case n.Report == nil:
				text = fmt.Sprintf("node %d does not answer", n.ID)
			default:
				continue
			}
			if n.Problem != "" {
				text += " (" + n.Problem + ")"
			}
			found = append(found, text)
		}
		return found
	}},
	{"nothing is known of some shards, and their queues are missing here", "start the nodes that have them", true,
		func(f *Facts) []string { return shards(f.Unknown) }},
	{"shards have no leader", "most of the nodes must run and reach each other", true,
		func(f *Facts) []string { return shards(f.Leaderless) }},
	{"messages are refused, because too few disks have room", moreRoom, true, func(f *Facts) []string {
		if len(f.Full) == 0 {
			return nil
		}
		return diskShort(f)
	}},
	{"a disk is nearly full, and other nodes do the work of its node", moreRoom, true, func(f *Facts) []string {
		if len(f.Full) > 0 {
			return nil
		}
		return diskShort(f)
	}},
	{"a clock is wrong, so that its node leads nothing", "run a time daemon there (NTP)", true,
		nodes(func(r *admin.Report) string { return when(skew(r) > maxSkew, "%+.3f s", r.ClockAhead) })},
	{"the cluster has two nodes, and stops when either of them does", "add a third one: sqsd --join", false, func(f *Facts) (voters []string) {
		for _, n := range f.Nodes {
			if n.Votes > 0 {
				voters = append(voters, fmt.Sprintf("node %d", n.ID))
			}
		}
		if len(voters) != 2 {
			return nil
		}
		return voters
	}},
	{"damaged messages were set aside when a node started", "a backup may have them: the node's log and /damage name the queues", false,
		nodes(func(r *admin.Report) string { return when(r.SetAside > 0, "%d", r.SetAside) })},
	{"a clock is not exact", "run a time daemon there (NTP): more than 0.5 s off a node leads nothing", false,
		nodes(func(r *admin.Report) string {
			return when(skew(r) > goodSkew && skew(r) <= maxSkew, "%+.3f s", r.ClockAhead)
		})},
	{"a disk will soon be too full for messages", "let consumers catch up, or give the disk more room", false,
		nodes(func(r *admin.Report) string {
			return when(!r.DiskShort && r.DiskFree < 2*r.DiskReserve, "%s free, %s are needed", Size(r.DiskFree), Size(r.DiskReserve))
		})},
	{"a disk is slow, and every send waits for it", "use a disk of its own, best an SSD, for --data-dir", false,
		nodes(func(r *admin.Report) string {
			return when(r.SlowSync >= slowSync.Seconds(), "one write in a hundred takes %.1f s or more", r.SlowSync)
		})},
	{"clients may have more connections than the system allows", "raise the limit of open files (LimitNOFILE), or lower --max-connections",
		false, nodes(func(r *admin.Report) string {
			return when(r.Files > 0 && r.Files < uint64(r.Connections+otherFiles), "%d files for %d connections", r.Files, r.Connections)
		})},
	{"a certificate ends within a month", certs.Renewal, false,
		nodes(func(r *admin.Report) string {
			end := r.CertificateExpires
			return when(time.Now().Before(end) && time.Until(end) < renewal, "%s", end.Format(time.DateTime))
		})},
	{"a node is drained", "undrain it when its maintenance is over: sqsd members", false,
		nodes(func(r *admin.Report) string { return when(r.Drained, "others lead in its place") })},
	{"nodes run different versions", "finish the upgrade: new formats are used when all nodes know them", false,
		differences(func(r *admin.Report) string { return fmt.Sprintf("%s, format %d", r.Version, r.Format) })},
	{"nodes have different keys of messages",
		"give all the same file as --seal-keys: some may store messages in plain, or cannot open them", false,
		differences(func(r *admin.Report) string { return cmp.Or(r.SealKeys, "none") })},
	{"nodes differ in who may call",
		"give all the same --access, or --credentials: by a node that serves everybody, everybody reaches all queues", false,
		differences(func(r *admin.Report) string {
			if r.Signed {
				return fmt.Sprintf("requests must be signed, --access is %s", r.Access)
			}
			return when(r.Access != "", "it serves everybody")
		})},
	{"a policy of a user does not do what it seems to", "write what is named as it should be: sqsd user policy, or the file of the policy", false,
		nodes(func(r *admin.Report) string { return r.PolicyFaults })},
	{"the policy of a queue does not do what it seems to", "set it again with what is named as it should be", false,
		queues(func(_ *Facts, q *admin.Queue) string { return q.PolicyFault })},
	{"a dead-letter queue does not exist", "create it, or change the redrive policy: messages are received for ever meanwhile", false,
		queues(func(f *Facts, q *admin.Queue) string {
			missing := q.DeadLetterQueue != "" && !f.exists[q.DeadLetterQueue] && len(f.QueueList) == f.Queues
			return when(missing, "its dead letters should go to %s", q.DeadLetterQueue)
		})},
	{"dead letters wait", "look at them (sqsd queue peek), then send them back (sqsd queue redrive) or purge them", false,
		queues(func(f *Facts, q *admin.Queue) string {
			return when(f.targets[q.Name] && q.Visible > 0, "%d messages", q.Visible)
		})},
	{"messages wait, and nobody receives them", "start consumers", false,
		queues(func(f *Facts, q *admin.Queue) string {
			return when(f.Idle[q.Name] && !f.targets[q.Name], "%d messages, the oldest for %v", q.Visible, age(q))
		})},
	{"messages are older than half their retention, and will be deleted", "start more consumers, or raise MessageRetentionPeriod", false,
		queues(func(_ *Facts, q *admin.Queue) string {
			return when(q.Age > q.Retention/2, "the oldest is %v old, of %v", age(q), seconds(q.Retention))
		})},
}

// moreRoom is what helps at once.
const moreRoom = "remove other files from the disk, give it more room, or let consumers catch up"

var diskShort = nodes(func(r *admin.Report) string {
	return when(r.DiskShort, "%s free, %s are needed", Size(r.DiskFree), Size(r.DiskReserve))
})

func shards(all []node.ShardID) (found []string) {
	for _, shard := range all {
		found = append(found, fmt.Sprintf("shard %d", shard))
	}
	return found
}

// nodes finds what a function says of the report of any node.
func nodes(wrong func(*admin.Report) string) func(*Facts) []string {
	return func(f *Facts) (found []string) {
		for _, n := range f.Nodes {
			if n.Report != nil {
				if text := wrong(n.Report); text != "" {
					found = append(found, fmt.Sprintf("node %d: %s", n.ID, text))
				}
			}
		}
		return found
	}
}

// queues finds what a function says of any queue.
func queues(wrong func(*Facts, *admin.Queue) string) func(*Facts) []string {
	return func(f *Facts) (found []string) {
		for i := range f.QueueList {
			if text := wrong(f, &f.QueueList[i]); text != "" {
				found = append(found, f.QueueList[i].Name+": "+text)
			}
		}
		return found
	}
}

// differences finds all nodes that say something if they are not alike in it.
func differences(describe func(*admin.Report) string) func(*Facts) []string {
	return func(f *Facts) []string {
		different := map[string]bool{}
		found := nodes(func(r *admin.Report) string {
			text := describe(r)
			if text != "" {
				different[text] = true
			}
			return text
		})(f)
		if len(different) < 2 {
			return nil
		}
		return found
	}
}

func when(wrong bool, format string, args ...any) string {
	if !wrong {
		return ""
	}
	return fmt.Sprintf(format, args...)
}

func skew(r *admin.Report) time.Duration { return seconds(r.ClockAhead).Abs() }

func seconds(s float64) time.Duration { return time.Duration(s * float64(time.Second)) }

func age(q *admin.Queue) time.Duration { return seconds(q.Age).Round(time.Second) }

// Size is for people to read.
func Size(n uint64) string {
	if n < 1<<30 {
		return fmt.Sprintf("%d MB", n>>20)
	}
	return fmt.Sprintf("%.1f GB", float64(n)/(1<<30))
}
