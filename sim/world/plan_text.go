package world

import (
	"cmp"
	"errors"
	"fmt"
	"math"
	"slices"
	"strings"
	"time"
)

// planHeader is the first line of a plan's text.
const planHeader = "sqssim plan 2"

// shortPlanHeader begins a plan in which steps and settings may come in any order, and in which shortPlanDefaults apply.
const shortPlanHeader = "sqssim plan 3"

// shortPlanDefaults are mostly the values that [Simplifications] aim for. They are part of the format, and must never change.
var shortPlanDefaults = map[string]string{
	"profile": "default", "variation": "0", "shards": "1", "fault-free": "false", "settle": "2s", "quiet": "0s", "tick": "100ms",
	"call-timeout": "3s", "batching": "0s", "max-entry": "65536", "max-pending": "1048576", "checkpoint": "2000", "batch-keys": "1000",
	"log-cache": "1048576", "keep": "0", "chunk": "65536", "deleted-queue-window": "0", "purge-window": "0", "max-in-flight": "120000",
	"due-batch": "4096", "hop": "100µs", "link-latency": "1ms", "link-jitter": "100µs", "link-loss": "0", "link-duplicate": "0",
	"link-ordered": "true", "disk-latency": "1ms", "disk-late": "false", "clock-max-skew": "500ms", "clock-skew": "0s", "clock-drift": "0",
}

// settings returns the settings that a scripted run needs.
func (p *Plan) settings() []setting { return append(p.clusterSettings(), p.environmentSettings()...) }

func (p *Plan) clusterSettings() []setting {
	c := &p.cluster
	l := &p.cluster.limits
	return []setting{
		seed("seed", &p.Seed),
		value("profile", &p.Profile, func(p Profile) string { return string(p) }, ParseProfile),
		seed("variation", &p.Variation),
		omitEmpty(seed("timing", &p.Timing)),
		omitEmpty(duration("stop-at", &p.StopAt, 0, longest)),
		omitEmpty(value("scenario", &p.Scenario, strings.Clone, parseScenario)),
		number("nodes", &c.nodes, 1, 9),
		number("shards", &c.shards, 1, 64),
		omitEmpty(number("later-shards", &c.later, 0, 63)),
		omitEmpty(number("spares", &c.spares, 0, mostSpares)),
		omitEmpty(number("fewest", &c.fewest, 0, 9)),
		omitEmpty(number("replicas", &c.placement.replicas, 0, 9)),
		omitEmpty(number("zones", &c.placement.zones, 0, 9)),
		omitEmpty(list("leader-zones", &c.leaderZones, strings.Clone, func(zone string) (string, error) { return zone, nil })),
		omitEmpty(duration("replace-after", &c.placement.replaceAfter, 0, longest)),
		omitEmpty(boolean("large-shards", &c.placement.large)),
		omitEmpty(nodeList("old", &c.old)),
		number("clients", &p.work.clients, 1, 10_000),
		list("queues", &p.work.queues, strings.Clone, parseQueue), // drained at the end of the run
		omitEmpty(list("heavy-queues", &p.load.heavy, strings.Clone, parseQueue)),
		omitEmpty(list("light-queues", &p.load.light, strings.Clone, parseQueue)),
		boolean("fault-free", &p.faultFree),
		duration("chaos", &p.Chaos, 0, longest),
		duration("settle", &p.settle, 0, longest),
		duration("quiet", &p.quiet, 0, longest),
		duration("tick", &c.tick, time.Millisecond, 10*time.Second),
		number("election-ticks", &c.electionTicks, 2, 100),
		duration("call-timeout", &c.callTimeout, time.Millisecond, longest),
		duration("batching", &p.batching, 0, time.Second),
		number("max-entry", &c.maxEntry, 1, math.MaxInt32),
		number("max-pending", &c.maxPending, 1, math.MaxInt32),
		number("checkpoint", &c.checkpoint, 1, math.MaxInt32),
		number("batch-keys", &c.batchKeys, 1, math.MaxInt32),
		number("log-cache", &c.logCache, 0, math.MaxInt32),
		number("keep", &c.keep, 0, math.MaxInt32),
		omitEmpty(number("retain", &c.retain, 0, math.MaxInt32)),
		number("chunk", &c.chunk, 1, math.MaxInt32),
		number("deleted-queue-window", &l.DeletedQueueWindow, 0, math.MaxInt32),
		number("purge-window", &l.PurgeWindow, 0, math.MaxInt32),
		number("max-in-flight", &l.MaxInFlight, 1, math.MaxInt32),
		number("due-batch", &l.DueBatch, 1, math.MaxInt32),
	}
}

// environmentSettings describe the links, disks and clocks, followed by optional settings.
func (p *Plan) environmentSettings() []setting {
	c := &p.cluster
	return []setting{
		omitEmpty(number("balanced", &p.work.balanced, 0, 100)), // the drain draws its requests
		omitEmpty(boolean("unusual-clients", &p.work.unusual)),
		omitEmpty(boolean("same-size", &p.work.sameSize)),
		omitEmpty(boolean("keeps-deleted", &p.work.keeps)),
		omitEmpty(boolean("targeted-clients", &p.work.targeted)),
		duration("hop", &p.work.hop, 0, time.Minute),
		duration("link-latency", &p.link.Latency, 1, time.Minute),
		duration("link-jitter", &p.link.Jitter, 0, time.Minute),
		number("link-loss", &p.link.Loss, 0, 999),
		number("link-duplicate", &p.link.Duplication, 0, 1000),
		boolean("link-ordered", &p.link.Ordered),
		duration("disk-latency", &p.disk.latency, 1, time.Minute),
		boolean("disk-late", &p.disk.late),
		duration("clock-max-skew", &p.clock.maxSkew, time.Millisecond, longest),
		duration("clock-skew", &p.clock.skew, 0, longest),
		number("clock-drift", &p.clock.drift, 0, fastest),
		omitEmpty(list("hooks", &p.hooks, enabledHook.text, parseHook)),
		omitEmpty(nodeList("core", &p.core)),
		omitEmpty(duration("fault-period", &p.faults.burst, 0, longest)),
		omitEmpty(duration("calm-period", &p.faults.calm, 0, longest)),
		omitEmpty(boolean("failover", &p.timesFailover)),
		omitEmpty(boolean("trials", &p.scenarios)), // saved plans have this keyword
		omitEmpty(number("long-delay", &p.longDelay, 0, monthDelay)),
		omitEmpty(number("timed-ends", &p.timedEnds, 0, 1000)),
		omitEmpty(number("access-rounds", &p.accessRounds, 0, 1000)),
		omitEmpty(boolean("edits-profiles", &p.editsProfiles)),
		omitEmpty(number("outage", &p.outage, 0, 8)),
		omitEmpty(number("surveys", &p.surveys, 0, 100)),
		omitEmpty(boolean("uptimes", &p.clock.uptimes)),
		omitEmpty(number("import-window", &p.importWindow, 0, 1<<20)),
		omitEmpty(boolean("drills", &p.adminScenarios)), // saved plans have this keyword
		omitEmpty(number("disk-busy", &p.disk.busy, 0, 1000)),
		omitEmpty(duration("cold-latency", &p.disk.device.Latency, 0, time.Second)),
		omitEmpty(number("cold-iops", &p.disk.device.IOPS, 0, 1_000_000)),
		omitEmpty(number("moving", &c.moving, 0, 100)),
		omitEmpty(number("page", &c.page, 2, math.MaxInt32)),
		omitEmpty(number("link-far", &p.link.Far, 0, 100)),
		omitEmpty(value("far-zones", &p.link.FarZones, strings.Clone, func(letters string) (string, error) { return letters, nil })),
		omitEmpty(duration("link-farther", &p.link.FarLatency, 0, time.Minute)),
		omitEmpty(number("link-tail", &p.link.Tail, 0, 1000)),
		omitEmpty(number("link-bandwidth", &p.link.Bandwidth, 0, math.MaxInt32)),
		omitEmpty(number("link-narrow", &p.link.Narrow, 0, math.MaxInt32)),
		omitEmpty(duration("keys", &p.keys, 0, longest)),
		omitEmpty(duration("slow-split", &c.slowSplit, 0, time.Minute)),
		omitEmpty(duration("slow-transfer", &c.slowTransfer, 0, time.Minute)),
		omitEmpty(number("max-queue-bytes", &c.maxQueue, 0, math.MaxInt32)),
		omitEmpty(number("max-pending-deliveries", &c.maxPendingCopies, 0, math.MaxInt32)),
		omitEmpty(boolean("enforce-policies", &c.enforces)),
		omitEmpty(number("budget", &c.budget, 0, math.MaxInt32)),
		omitEmpty(number("small-queue-bytes", &c.smallQueue, 0, math.MaxInt32)),
	}
}

// Text formats the plan and its script for ParsePlan. The comment may have several lines.
func (p *Plan) Text(comment string) string {
	return planHead(planHeader, comment) + p.settingsText(nil) + "\n" + p.Script.text()
}

// ShortText is like Text, but puts the script first and omits the settings that have their default value.
func (p *Plan) ShortText(comment string) string {
	return planHead(shortPlanHeader, comment) + "\n" + p.Script.text() + "\n" + p.settingsText(shortPlanDefaults)
}

func planHead(header, comment string) string {
	var b strings.Builder
	fmt.Fprintln(&b, header)
	for line := range strings.Lines(comment) {
		fmt.Fprintf(&b, "# %s\n", strings.TrimRight(line, "\n"))
	}
	return b.String()
}

func (p *Plan) settingsText(defaults map[string]string) string {
	var b strings.Builder
	for _, s := range p.settings() {
		if text, ok := defaults[s.name]; s.isLeftOut() || (ok && text == s.text()) {
			continue
		}
		fmt.Fprintf(&b, "%s %s\n", s.name, s.text())
	}
	return b.String()
}

// ParsePlan reads what [Plan.Text] or [Plan.ShortText] has written. Lines that begin with # are comments. The error names the line or
// what is missing.
func ParsePlan(text string) (Plan, error) {
	lines := map[any]int{}
	p, err := parsePlan(text, lines)
	if e, ok := errors.AsType[lineError](err); ok && lines[e.key] != 0 {
		err = fmt.Errorf("line %d: %w", lines[e.key], err)
	}
	return p, err
}

// parsePlan fills lines with the line numbers for the keys of [lineError].
func parsePlan(text string, lines map[any]int) (Plan, error) {
	p := Plan{Script: &Script{}}
	header, rest, _ := strings.Cut(text, "\n")
	header = strings.TrimSpace(header)
	if header != planHeader && header != shortPlanHeader {
		return p, fmt.Errorf("line 1 is %.40q, want %q or %q", header, planHeader, shortPlanHeader)
	}

	var words []string
	number := 1
	inScript := false
	for line := range strings.Lines(rest) {
		number++
		line = strings.TrimSpace(line)
		switch {
		case strings.HasPrefix(line, "#"):
		case line == "":
			inScript = header != shortPlanHeader && len(words) > 0
		case inScript, header == shortPlanHeader && line[0] >= '0' && line[0] <= '9':
			key, err := p.Script.parseLine(line)
			lines[key] = number
			if err != nil {
				return p, lineError{err, key}
			}
		default:
			pair := strings.Fields(strings.ReplaceAll(line, ", ", ","))
			if len(pair) != 2 {
				return p, fmt.Errorf("line %d is %.40q, want a setting and its value", number, line)
			}
			lines[settingAt(len(words))] = number
			words = append(words, pair...)
		}
	}

	settings := p.settings()
	for i, s := range settings {
		if text, ok := shortPlanDefaults[s.name]; ok && header == shortPlanHeader {
			if err := s.parse(text); err != nil {
				return p, err
			}
			settings[i] = omitEmpty(s)
		}
	}

	if err := parseSettings(settings, words); err != nil {
		return p, err
	}

	p.Script.sort()
	return p, p.check()
}

// check rejects plans in which guarantees could be violated without a bug.
func (p *Plan) check() error {
	switch {
	case p.clock.skew > p.clock.maxSkew:
		return fmt.Errorf("clock-skew %v is more than clock-max-skew %v", p.clock.skew, p.clock.maxSkew)
	case len(p.cluster.old) > 0 && int(slices.Max(p.cluster.old)) > p.cluster.nodes:
		return fmt.Errorf("old is %v, but the cluster has %d nodes", p.cluster.old, p.cluster.nodes)
	case p.cluster.placement.replicas > p.cluster.nodes:
		return fmt.Errorf("replicas is %d, but the cluster has %d nodes", p.cluster.placement.replicas, p.cluster.nodes)
	case p.cluster.later >= p.cluster.shards:
		return fmt.Errorf("later-shards is %d, but the cluster has %d", p.cluster.later, p.cluster.shards)
	case p.hasLoad() && p.cluster.budget == 0:
		return fmt.Errorf("heavy-queues requires a budget")
	case p.faultFree && p.outage > 0:
		return fmt.Errorf("an outage is not allowed in a fault-free run")
	case p.cluster.moving > 0 && len(p.core) > 0:
		return fmt.Errorf("moving cannot be combined with core: the core might need the other nodes to find new addresses")
	case p.faultFree && (p.link.Loss > 0 || p.link.Duplication > 0):
		return fmt.Errorf("link-loss and link-duplicate must be 0 in a fault-free run")
	}
	return cmp.Or(p.checkCore(), p.Script.check(p))
}
