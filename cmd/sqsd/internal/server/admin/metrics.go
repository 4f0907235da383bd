package admin

import (
	"math"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"sqsd/cmd/internal/version"
	"sqsd/cmd/sqsd/internal/certs"
	"sqsd/cmd/sqsd/internal/server/datadir"
	"sqsd/node/control/membership"
	"sqsd/node/host"
	"sqsd/node/replica"
	"sqsd/node/topology"
)

// nodeCollector reads the node's state on each scrape.
type nodeCollector struct{ Node }

var (
	buildInfo = prometheus.NewDesc("sqsd_build_info", "Always 1; the label is the version of the binary.", nil,
		prometheus.Labels{"version": version.Current().Version()})
	shards       = newDesc("sqsd_shards", "Number of shards in the cluster.")
	shardsLed    = newDesc("sqsd_shards_led", "Shards that this node leads.")
	shardsVoter  = newDesc("sqsd_shards_voter", "Shards in which this node is a voter.")
	shardsOrphan = newDesc("sqsd_shards_without_leader", "Shards with a replica on this node and no known leader.")
	shardLeader  = prometheus.NewDesc("sqsd_shard_has_leader", "1 if this node's replica of the shard knows its leader, otherwise 0.",
		[]string{"shard"}, nil)
	controlOrphan = newDesc("sqsd_control_group_without_leader", "1 if this node is in the control group and knows no leader, otherwise 0.")
	nodesMissing  = newDesc("sqsd_nodes_missing", "Nodes that must join before the shards can be fully replicated.")
	unreachable   = prometheus.NewDesc("sqsd_node_unreachable", "1 if this node cannot reach that node of its cluster, otherwise 0.",
		[]string{"node_id"}, nil)
	pollsWaiting  = newDesc("sqsd_polls_waiting", "Long polls waiting in the shards that this node leads.")
	clockSkew     = newDesc("sqsd_clock_skew_seconds", "Offset of this node's clock from the cluster median; positive if it is ahead.")
	diskFree      = newDesc("sqsd_disk_free_bytes", "Free space on the data directory's file system.")
	diskReserve   = newDesc("sqsd_disk_reserve_bytes", "Free space below which this node is low on disk space.")
	diskShort     = newDesc("sqsd_disk_short", "1 if this node is low on disk space, otherwise 0.")
	diskStall     = newDesc("sqsd_disk_stall_seconds", "How long this node's disk has not responded; 0 unless the disk is stalled.")
	otherClusters = newDesc("sqsd_other_clusters", "Other clusters that this node meets at the addresses of its own.")
	mismatches    = newDesc("sqsd_settings_mismatches", "Settings, including encryption keys, in which this node differs from the cluster.")
	missingKeys   = newDesc("sqsd_encryption_keys_missing", "Keys that this node lacks, although messages in its replicas need them.")
	issuersDown   = newDesc("sqsd_issuers_unreachable", "Issuers of tokens whose keys this node failed to fetch at its latest attempt.")
	diverged      = newDesc("sqsd_diverged_replicas", "Diverged replicas whose files are still in the data directory.")
	lastBackup    = newDesc("sqsd_last_backup_timestamp_seconds", "When a complete backup through this node was last stored; 0 if never.")
	tlsExpires    = newDesc("sqsd_certificate_expires_seconds", "Time until this node's earliest certificate expiry; +Inf if it has none.")
	wouldBeDenied = prometheus.NewDesc("sqsd_would_be_denied_total",
		"Requests and topics' copies that succeeded only because --access is log.",
		[]string{"kind"}, nil)
	logDropped = prometheus.NewDesc("sqsd_log_lines_dropped_total", "Log lines dropped because standard error was blocked or failed.",
		[]string{"kind"}, nil)
	eventsWaiting = newDesc("sqsd_loop_events_waiting", "Events queued for the event loops.")
	inboxDropped  = newDesc("sqsd_loop_frames_dropped_total", "Frames dropped because an event loop's inbox was full.")
	peerQueue     = newDesc("sqsd_peer_queue_bytes", "Bytes queued for sending to peers.")
	peerDropped   = newDesc("sqsd_peer_frames_dropped_total", "Frames dropped because a peer was slow or unreachable.")
	peerRequests  = newDesc("sqsd_peer_requests_dropped_total", "Forwarded requests and responses among the frames dropped for peers.")
)

func newDesc(name, help string) *prometheus.Desc { return prometheus.NewDesc(name, help, nil, nil) }

// Describe implements [prometheus.Collector].
func (c *nodeCollector) Describe(out chan<- *prometheus.Desc) {
	prometheus.DescribeByCollect(c, out)
	// The node may not lead a shard yet.
	for _, d := range []*prometheus.Desc{shardFanOut.published, shardFanOut.copies, copiesPending, copiesStalled, unreachable} {
		out <- d
	}
}

// Collect implements [prometheus.Collector]. It omits the replica metrics if the event loops do not respond.
func (c *nodeCollector) Collect(out chan<- prometheus.Metric) {
	gauge := func(d *prometheus.Desc, v float64) {
		out <- prometheus.MustNewConstMetric(d, prometheus.GaugeValue, v)
	}
	counter := func(d *prometheus.Desc, v uint64) {
		out <- prometheus.MustNewConstMetric(d, prometheus.CounterValue, float64(v))
	}

	load := c.Loops.Load()
	frames := c.Transport.Stats()
	gauge(buildInfo, 1)
	gauge(lastBackup, float64(c.Dir.LastBackup().Unix()))
	gauge(otherClusters, float64(len(c.Peers.OtherClusters())))
	gauge(mismatches, float64(len(c.Settings.View().Mismatches())))
	gauge(missingKeys, float64(len(c.EncryptionKeys.Missing())))
	gauge(issuersDown, float64(len(c.Users.Issuers().Failures())))
	gauge(eventsWaiting, float64(load.Waiting))
	counter(inboxDropped, load.Dropped)
	gauge(peerQueue, float64(frames.QueuedBytes))
	counter(peerDropped, frames.Dropped)
	counter(peerRequests, frames.DroppedRequests)

	for kind, n := range map[string]uint64{"request": c.Audit.UnenforcedRequests.Load(), "delivery": c.Audit.UnenforcedCopies.Load()} {
		out <- prometheus.MustNewConstMetric(wouldBeDenied, prometheus.CounterValue, float64(n), kind)
	}
	c.collectDroppedLines(out)

	gauge(diskFree, float64(c.Space.Free()))
	gauge(diskReserve, float64(c.Space.Reserve()))
	gauge(diskShort, oneIf(c.Space.Level() != replica.SpaceOK))
	gauge(diskStall, c.DiskStall().Seconds())
	isOther := func(name string) bool { return !strings.HasPrefix(name, datadir.DivergedPrefix) }
	gauge(diverged, float64(len(slices.DeleteFunc(c.Kept(), isOther))))

	left := math.Inf(1)
	if first := certs.Expires(c.Certificates...); !first.IsZero() {
		left = time.Until(first).Seconds()
	}
	gauge(tlsExpires, left)
	c.collectSlowNodes(out)

	groups, err := c.Host.GroupStatus()
	if err != nil {
		return
	}
	all, control := host.SplitControl(groups)
	gauge(controlOrphan, oneIf(control != nil && host.IsMember(*control) && control.Leader == 0))

	leaders := reportLeaders(all)
	votes := 0
	polls := 0
	for _, s := range all {
		if slices.Contains(s.Members.Voters, c.ID) && !s.Removed {
			votes++
		}
		polls += s.Polls
		if s.Leading {
			collectFanOut(out, &s)
		}
		if host.IsMember(s) {
			out <- prometheus.MustNewConstMetric(shardLeader, prometheus.GaugeValue, float64(min(s.Leader, 1)), strconv.Itoa(int(s.Shard)))
		}
	}

	gauge(shards, float64(leaders.Shards))
	members := c.Members.LocalStatus(all)
	c.collectUnreachable(out, members.Nodes)
	gauge(nodesMissing, float64(members.MissingNodes))
	gauge(shardsLed, float64(leaders.Led))
	gauge(shardsVoter, float64(votes))
	gauge(shardsOrphan, float64(leaders.WithoutLeader))
	gauge(pollsWaiting, float64(polls))
	gauge(clockSkew, skewOf(all).Seconds())
}

// collectUnreachable includes this node, so that a single-node server also has the series.
func (c *nodeCollector) collectUnreachable(out chan<- prometheus.Metric, nodes []membership.MemberStatus) {
	lost := map[topology.NodeID]float64{c.ID: 0}
	for _, n := range nodes {
		if !n.FormerID { // the series of its successor covers that machine
			lost[n.ID] = oneIf(!n.UnreachableSince.IsZero())
		}
	}
	for id, value := range lost {
		out <- prometheus.MustNewConstMetric(unreachable, prometheus.GaugeValue, value, strconv.Itoa(int(id)))
	}
}

func (c *nodeCollector) collectDroppedLines(out chan<- prometheus.Metric) {
	dropped := c.Logs.Dropped()
	out <- prometheus.MustNewConstMetric(logDropped, prometheus.CounterValue, float64(dropped.Lines), "server")
	out <- prometheus.MustNewConstMetric(logDropped, prometheus.CounterValue, float64(dropped.AuditLines), "audit")
}
